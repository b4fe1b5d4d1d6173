// packed-map.ts: a map in the order of its keys that takes little more memory than its data. As
// objects, each key would take a hundred bytes of its own. Here they stand in pages of a few dozen.
import { commonStart, nameOf, type Packed, Page, type Place } from './packed-page.js'

/** Limits of a page: it is read from its start to find a key, and moved behind a key that grows. */
const countMax = 64
const bytesMax = 32_768

/** At most a megabyte or two is kept twice. */
const recentMax = 1000
const recentLengthMax = 1000

export class PackedMap<T> {
  /** In order. There is always one. */
  readonly #pages = [new Page<T>()]
  /** For each page a name not above its first key, and above all keys of the page before. */
  readonly #firsts = ['']
  /** What was read lately, as it was given out: programs ask for the same few keys all the time. */
  readonly #recent = new Map<string, T>()
  #missCount = 0
  #size = 0
  /** No key was ever above it: one that is goes to the end. */
  #greatest = ''
  #changeCount = 0

  get size(): number {
    return this.#size
  }

  get(key: string): T | undefined {
    const recent = this.#recent.get(key)
    if (recent !== undefined) return recent
    const value = this.#find(key)?.value
    if (value === undefined || (typeof value === 'string' && value.length > recentLengthMax)) {
      return value
    }
    // Not each: a program that reads all keys once would fill it in vain.
    if (++this.#missCount % 16 === 0) {
      if (this.#recent.size === recentMax) this.#recent.clear()
      this.#recent.set(key, value)
    }
    return value
  }

  /** 0: there is no such key. */
  revisionOf(key: string): number {
    return this.#find(key)?.revision ?? 0
  }

  set(key: string, revision: number, value: Packed<T>): void {
    const name = nameOf(key)
    const index = this.#indexOf(name)
    let page = this.#page(index)
    if (!name.startsWith(page.start)) {
      page = page.part(0, page.count, commonStart(page.start, name))
      this.#pages[index] = page
    }
    const { count } = page
    const isLast = name > this.#greatest
    const place = isLast ? page.end() : (page.find(name) ?? page.seek(name))
    place.write(name, revision, value)
    this.#changed(key)
    this.#size += page.count - count
    if (isLast) this.#greatest = name
    if (page.count === 1 || (page.count <= countMax && page.usedBytes <= bytesMax)) return
    // Keys that come in order leave full pages behind.
    const middle = isLast ? count : page.count >>> 1
    this.#pages.splice(index, 1, page.part(0, middle), page.part(middle, page.count))
    this.#firsts.splice(index + 1, 0, page.at(middle).name)
  }

  delete(key: string): void {
    const name = nameOf(key)
    const index = this.#indexOf(name)
    const page = this.#page(index)
    const place = page.find(name)
    if (place === undefined) return
    place.remove()
    this.#changed(key)
    this.#size--
    this.#joinNext(index)
    // Pages that are emptied from the first key on have only a full one behind them.
    this.#joinNext(index - 1)
  }

  /** Makes one page of two that have little in them. */
  #joinNext(index: number): void {
    const [page, next] = [this.#pages[index], this.#pages[index + 1]]
    if (page === undefined || next === undefined) return
    if (page.count + next.count > countMax / 2) return
    if (page.usedBytes + next.usedBytes > bytesMax / 2) return
    const joined = page.part(0, page.count, commonStart(page.start, next.start))
    for (const place = next.at(0); !place.isEnd; place.next()) {
      joined.end().write(place.name, place.revision, place.packed)
    }
    this.#pages.splice(index, 2, joined)
    this.#firsts.splice(index + 1, 1)
  }

  /** Of how many keys the last change came after this revision. */
  newerThan(revision: number): number {
    let count = 0
    for (const page of this.#pages) {
      for (const place = page.seek(''); !place.isEnd; place.next()) {
        if (place.revision > revision) count++
      }
    }
    return count
  }

  /**
   * Each key with its place, which is good until the next change. Goes on through changes, as that
   * of a Map does.
   */
  *[Symbol.iterator](): IterableIterator<[key: string, place: Place<T>]> {
    let place = this.#page(0).seek('')
    for (let index = 0; ; ) {
      if (place.isEnd) {
        if (++index === this.#pages.length) return
        place = this.#page(index).seek('')
        continue
      }
      const { key } = place
      const changeCount = this.#changeCount
      yield [key, place]
      if (changeCount === this.#changeCount) place.next()
      else {
        const following = `${nameOf(key)}\0`
        index = this.#indexOf(following)
        place = this.#page(index).seek(following)
      }
    }
  }

  #changed(key: string): void {
    this.#recent.delete(key)
    this.#changeCount++
  }

  #find(key: string): Place<T> | undefined {
    const name = nameOf(key)
    return this.#page(this.#indexOf(name)).find(name)
  }

  /** Of the page to which a key belongs. */
  #indexOf(name: string): number {
    const firsts = this.#firsts
    let [from, to] = [0, firsts.length - 1]
    while (from < to) {
      const middle = (from + to + 1) >>> 1
      if ((firsts[middle] ?? '') <= name) from = middle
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
