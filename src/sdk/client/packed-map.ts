// packed-map.ts: a map in the order of its keys that takes little more memory than its data. As
// objects, each key would take a hundred bytes of its own. Here they stand in pages of a few dozen.
import { commonPrefix, type PackedValue, Page, type PageCursor, toByteKey } from './packed-page.js'

/** Limits of a page: it is read from its start to find a key, and moved behind a key that grows. */
const maxPageEntries = 64
const maxPageBytes = 32_768

/** At most a megabyte or two is kept twice. */
const maxRecentEntries = 1000
const maxRecentValueLength = 1000

export class PackedMap<T> {
  /** In order. There is always one. */
  readonly #pages = [new Page<T>()]
  /** For each page a name not above its first key, and above all keys of the page before. */
  readonly #lowerBounds = ['']
  /** What was read lately, as it was given out: programs ask for the same few keys all the time. */
  readonly #recent = new Map<string, T>()
  #missCount = 0
  #size = 0
  /** No key was ever above it: one that is goes to the end. */
  #greatestKey = ''
  #changeCount = 0

  get size(): number {
    return this.#size
  }

  get(key: string): T | undefined {
    const recent = this.#recent.get(key)
    if (recent !== undefined) return recent
    const value = this.#find(key)?.value
    if (value === undefined || (typeof value === 'string' && value.length > maxRecentValueLength)) {
      return value
    }
    // Not each: a program that reads all keys once would fill it in vain.
    if (++this.#missCount % 16 === 0) {
      if (this.#recent.size === maxRecentEntries) this.#recent.clear()
      this.#recent.set(key, value)
    }
    return value
  }

  /** 0: there is no such key. */
  revisionOf(key: string): number {
    return this.#find(key)?.revision ?? 0
  }

  set(key: string, revision: number, value: PackedValue<T>): void {
    const byteKey = toByteKey(key)
    const index = this.#pageIndexOf(byteKey)
    let page = this.#page(index)
    if (!byteKey.startsWith(page.prefix)) {
      page = page.slice(0, page.count, commonPrefix(page.prefix, byteKey))
      this.#pages[index] = page
    }
    const { count } = page
    const isLast = byteKey > this.#greatestKey
    const cursor = isLast ? page.end() : (page.find(byteKey) ?? page.seek(byteKey))
    cursor.write(byteKey, revision, value)
    this.#invalidate(key)
    this.#size += page.count - count
    if (isLast) this.#greatestKey = byteKey
    if (page.count === 1 || (page.count <= maxPageEntries && page.usedBytes <= maxPageBytes)) return
    // Keys that come in order leave full pages behind.
    const middle = isLast ? count : page.count >>> 1
    this.#pages.splice(index, 1, page.slice(0, middle), page.slice(middle, page.count))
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
    // Pages that are emptied from the first key on have only a full one behind them.
    this.#mergeWithNext(index - 1)
  }

  /** Makes one page of two that have little in them. */
  #mergeWithNext(index: number): void {
    const [page, next] = [this.#pages[index], this.#pages[index + 1]]
    if (page === undefined || next === undefined) return
    if (page.count + next.count > maxPageEntries / 2) return
    if (page.usedBytes + next.usedBytes > maxPageBytes / 2) return
    const merged = page.slice(0, page.count, commonPrefix(page.prefix, next.prefix))
    for (const cursor = next.at(0); !cursor.isEnd; cursor.next()) {
      merged.end().write(cursor.byteKey, cursor.revision, cursor.packed)
    }
    this.#pages.splice(index, 2, merged)
    this.#lowerBounds.splice(index + 1, 1)
  }

  /** Of how many keys the last change came after this revision. */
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
   * Each key with its place, which is good until the next change. Goes on through changes, as that
   * of a Map does.
   */
  *[Symbol.iterator](): IterableIterator<[key: string, place: PageCursor<T>]> {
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
    this.#recent.delete(key)
    this.#changeCount++
  }

  #find(key: string): PageCursor<T> | undefined {
    const byteKey = toByteKey(key)
    return this.#page(this.#pageIndexOf(byteKey)).find(byteKey)
  }

  /** Of the page to which a key belongs. */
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
    if (page === undefined) throw new RangeError(`no page ${index} of ${this.#pages.length}`)
    return page
  }
}
