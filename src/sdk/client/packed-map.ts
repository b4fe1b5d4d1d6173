// `PackedMap` is a sorted map from keys to values and their modification revisions, which holds the
// contents of a `Cache` in little more memory than its data. Separate objects would cost about 100
// bytes per key, so the entries are packed into pages of a few dozen. Internally a key is a byte
// string: a string with one character per UTF-8 byte, which sorts in etcd's order.
import { commonPrefix, type PackedValue, Page, type PageCursor, toByteKey } from './packed-page.js'

/**
 * `maxPageEntries` and `maxPageBytes` keep pages small, because a lookup scans a page from its
 * start, and enlarging an entry moves all bytes after it.
 */
const maxPageEntries = 64
const maxPageBytes = 32_768

/**
 * `maxRecentEntries` and `maxRecentValueLength` limit `#recentValues`, a second copy of recently
 * read values, to a megabyte or two.
 */
const maxRecentEntries = 1000
const maxRecentValueLength = 1000

export class PackedMap<T> {
  /** The pages in key order. There is always at least one. */
  readonly #pages = [new Page<T>()]
  /**
   * For each page, a byte string that is at most its first key and greater than all keys of the
   * previous page.
   */
  readonly #lowerBounds = ['']
  /**
   * Recently read values in decoded form, because programs tend to read the same few keys
   * repeatedly.
   */
  readonly #recentValues = new Map<string, T>()
  #missCount = 0
  #size = 0
  /** The greatest key ever stored. A greater key can be appended without a search. */
  #greatestKey = ''
  #changeCount = 0

  get size(): number {
    return this.#size
  }

  get(key: string): T | undefined {
    const recent = this.#recentValues.get(key)
    if (recent !== undefined) return recent
    const value = this.#find(key)?.value
    if (value === undefined || (typeof value === 'string' && value.length > maxRecentValueLength)) {
      return value
    }
    // Remember the value only on every 16th miss, so that reading all keys once does not fill
    // `#recentValues` needlessly.
    if (++this.#missCount % 16 === 0) {
      if (this.#recentValues.size === maxRecentEntries) this.#recentValues.clear()
      this.#recentValues.set(key, value)
    }
    return value
  }

  /** Returns the modification revision of a key, or 0 if it does not exist. */
  revisionOf(key: string): number {
    return this.#find(key)?.revision ?? 0
  }

  set(key: string, revision: number, value: PackedValue<T>): void {
    const byteKey = toByteKey(key)
    const index = this.#pageIndexOf(byteKey)
    let page = this.#page(index)
    if (!byteKey.startsWith(page.prefix)) {
      page = page.slice(0, page.entryCount, commonPrefix(page.prefix, byteKey))
      this.#pages[index] = page
    }
    const { entryCount } = page
    const isLast = byteKey > this.#greatestKey
    const cursor = isLast ? page.end() : (page.find(byteKey) ?? page.seek(byteKey))
    cursor.write(byteKey, revision, value)
    this.#invalidate(key)
    this.#size += page.entryCount - entryCount
    if (isLast) this.#greatestKey = byteKey
    if (
      page.entryCount === 1 ||
      (page.entryCount <= maxPageEntries && page.usedBytes <= maxPageBytes)
    )
      return
    // Split off only the new key when appending, so that keys inserted in order leave full pages.
    const middle = isLast ? entryCount : page.entryCount >>> 1
    this.#pages.splice(index, 1, page.slice(0, middle), page.slice(middle, page.entryCount))
    this.#lowerBounds.splice(index + 1, 0, page.at(middle).byteKey)
  }

  delete(key: string): void {
    const byteKey = toByteKey(key)
    const index = this.#pageIndexOf(byteKey)
    const page = this.#page(index)
    const cursor = page.find(byteKey)
    if (cursor === undefined) return
    cursor.remove()
    this.#invalidate(key)
    this.#size--
    this.#mergeWithNext(index)
    // Also try the previous page, because when keys are deleted in order the next page is still
    // full.
    this.#mergeWithNext(index - 1)
  }

  /** Merges a page with the next one if together they fill at most half a page. */
  #mergeWithNext(index: number): void {
    const [page, next] = [this.#pages[index], this.#pages[index + 1]]
    if (page === undefined || next === undefined) return
    if (page.entryCount + next.entryCount > maxPageEntries / 2) return
    if (page.usedBytes + next.usedBytes > maxPageBytes / 2) return
    const merged = page.slice(0, page.entryCount, commonPrefix(page.prefix, next.prefix))
    for (const cursor = next.at(0); !cursor.isEnd; cursor.next()) {
      merged.end().write(cursor.byteKey, cursor.revision, cursor.packedValue)
    }
    this.#pages.splice(index, 2, merged)
    this.#lowerBounds.splice(index + 1, 1)
  }

  /** Returns the number of keys that were last modified after `revision`. */
  countNewerThan(revision: number): number {
    let count = 0
    for (const page of this.#pages) {
      for (const cursor = page.seek(''); !cursor.isEnd; cursor.next()) {
        if (cursor.revision > revision) count++
      }
    }
    return count
  }

  /**
   * Yields each key with a cursor that is valid until the next modification. As with a Map, the map
   * may be modified during iteration.
   */
  *[Symbol.iterator](): IterableIterator<[key: string, cursor: PageCursor<T>]> {
    let cursor = this.#page(0).seek('')
    for (let index = 0; ; ) {
      if (cursor.isEnd) {
        if (++index === this.#pages.length) return
        cursor = this.#page(index).seek('')
        continue
      }
      const { key } = cursor
      const changeCount = this.#changeCount
      yield [key, cursor]
      if (changeCount === this.#changeCount) cursor.next()
      else {
        const successor = `${toByteKey(key)}\0`
        index = this.#pageIndexOf(successor)
        cursor = this.#page(index).seek(successor)
      }
    }
  }

  #invalidate(key: string): void {
    this.#recentValues.delete(key)
    this.#changeCount++
  }

  #find(key: string): PageCursor<T> | undefined {
    const byteKey = toByteKey(key)
    return this.#page(this.#pageIndexOf(byteKey)).find(byteKey)
  }

  /** Returns the index of the page to which a key belongs. */
  #pageIndexOf(byteKey: string): number {
    const lowerBounds = this.#lowerBounds
    let [from, to] = [0, lowerBounds.length - 1]
    while (from < to) {
      const middle = (from + to + 1) >>> 1
      if ((lowerBounds[middle] ?? '') <= byteKey) from = middle
      else to = middle - 1
    }
    return from
  }

  #page(index: number): Page<T> {
    const page = this.#pages[index]
    if (page === undefined)
      throw new Error(`internal error: no page ${index} of ${this.#pages.length}`)
    return page
  }
}
