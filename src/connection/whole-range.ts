// whole-range.ts: all of a range of any size as undecoded answers. The first one is small, so that
// its lines are there at once; most ranges have no more. The rest comes as a stream where the
// server has one (from 3.7 on), which finds the next pairs while the last ones are worked on. Else
// it comes in pages. A stream that breaks goes on behind the last key.

import type { Clock } from '../platform/clock.js'
import { Pair } from '../protocol/etcd/pair.js'
import { type RangeRest, withoutPairs } from '../protocol/etcd/range-rest.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { CallOptions } from './calls.js'
import type { Connection } from './connection.js'
import type { KeyRange } from './key-range.js'

type Ranges = Pick<Connection, 'rangeRaw' | 'rangeStream'>

/** All calls must be of one revision: that is the business of the connection that is given. */
export async function* wholeRange(
  connection: Ranges,
  range: KeyRange,
  options: PagesOptions,
): AsyncGenerator<Pick<RangePage, 'message'>, void, undefined> {
  let isFirst = true
  for await (const page of rangePages(connection, range, options)) {
    yield page
    if (isFirst && page.rest.more) {
      const isDone = yield* streamed(connection, behind(range, page), options)
      if (isDone) return
    }
    // Without streams the pages go on: each says how large the next one may be.
    isFirst = false
  }
}

/** Gives false if the server has no streams. */
async function* streamed(
  connection: Ranges,
  range: KeyRange,
  options: PagesOptions,
): AsyncGenerator<Pick<RangePage, 'message'>, boolean, undefined> {
  const { keysOnly: keys_only, call } = options
  for (let left = range; ; ) {
    let last: Buffer | undefined
    try {
      for await (const message of connection.rangeStream({ ...left, keys_only }, call)) {
        yield { message }
        last = message
      }
      return true
    } catch (error) {
      if (error instanceof RpcError && error.code === Status.unimplemented) {
        if (left === range) return false
        // An older member has taken over.
        yield* rangePages(connection, left, options)
        return true
      }
      // Its time is that of one page, and all of the range may take longer.
      if (last === undefined) throw error
      left = behind(left, { message: last, ...withoutPairs(last) })
    }
  }
}

function behind(range: KeyRange, { message, count, lastFrom, lastTo }: RangePage): KeyRange {
  if (count === 0) return range
  const { key } = new Pair(message, lastFrom, lastTo)
  return { ...range, key: Buffer.concat([key, Buffer.of(0)]) }
}

interface PagesOptions {
  keysOnly: boolean
  /** Of the first page. Who needs one page only never pays for a second. */
  keysMax: number
  clock: Clock
  /** Bounds the time of each page. */
  call: CallOptions
}

interface RangePage extends RangeRest {
  message: Buffer
}

// Servers before 3.7 count every key of the interval for each answer, so a million keys must come
// in few pages; yet the first lines should be there at once, and pages of large values must fit
// into memory. So the first page is small, and each page says how large the next one may be: by the
// size of its pairs, and by the time that it took beyond that of the first. A page with values that
// are larger than expected is refused at its first bytes and asked for with fewer keys.

const pageBytes = 16 * 1024 * 1024
/** Twice a page as planned, and room for the largest value that servers take by default. */
const receiveMaxBytes = 2 * pageBytes + 2 * 1024 * 1024
const growthMax = 16
/** The next page is made so large that it takes about this much longer than the first. */
const pageMs = 500

/** Each page is read while the one before it is worked on, from the third on. */
export async function* rangePages(
  connection: Pick<Connection, 'rangeRaw'>,
  range: KeyRange,
  options: PagesOptions,
): AsyncGenerator<RangePage, void, undefined> {
  const ending = new AbortController()
  const signals = [ending.signal, options.call.signal].filter((one) => one !== undefined)
  const signal = AbortSignal.any(signals)
  const reading = new Reading(connection, range, { ...options, signal })
  let next: Promise<RangePage> | undefined = reading.page()
  try {
    for (let pages = 1; next !== undefined; pages++) {
      const page: RangePage = await next
      const isReadAhead = pages > 1 && page.rest.more
      next = isReadAhead ? reading.page() : undefined
      // Seen when its turn comes, if it comes.
      next?.catch(() => {})
      yield page
      if (page.rest.more) next ??= reading.page()
    }
  } finally {
    ending.abort()
  }
}

class Reading {
  readonly #connection: Pick<Connection, 'rangeRaw'>
  readonly #options: PagesOptions & { signal: AbortSignal }
  #range: KeyRange
  #keysMax: number
  #firstMs: number | undefined

  constructor(
    connection: Pick<Connection, 'rangeRaw'>,
    range: KeyRange,
    options: PagesOptions & { signal: AbortSignal },
  ) {
    this.#connection = connection
    this.#options = options
    this.#range = range
    this.#keysMax = options.keysMax
  }

  async page(): Promise<RangePage> {
    const { clock } = this.#options
    const start = clock.now()
    const message = await this.#message()
    const page = { ...withoutPairs(message), message }
    const { rest, lastFrom, lastTo, count } = page
    if (count === 0) return { ...page, rest: { ...rest, more: false } }
    const { key } = new Pair(message, lastFrom, lastTo)
    this.#range = { ...this.#range, key: Buffer.concat([key, Buffer.of(0)]) }
    const tookMs = clock.now() - start
    this.#firstMs ??= tookMs
    const byTime = pageMs / Math.max(1, tookMs - this.#firstMs)
    const bySize = pageBytes / message.length
    const growth = Math.min(growthMax, byTime, bySize)
    this.#keysMax = Math.max(1, Math.floor(count * growth))
    return page
  }

  async #message(): Promise<Buffer> {
    for (;;) {
      // Kine, the etcd of k3s, refuses a limit for a single key.
      const isOne = (this.#range.range_end?.length ?? 0) === 0
      const limit = isOne ? '0' : String(this.#keysMax)
      const { keysOnly: keys_only, call, signal } = this.#options
      const request = { ...this.#range, limit, keys_only }
      // One pair has to be taken as it is.
      const limited = this.#keysMax > 1 ? { receiveMaxBytes } : {}
      try {
        return await this.#connection.rangeRaw(request, { ...call, signal, ...limited })
      } catch (error) {
        const isTooLarge = error instanceof RpcError && error.code === Status.resourceExhausted
        if (!isTooLarge || this.#keysMax === 1) throw error
        this.#keysMax = Math.ceil(this.#keysMax / 8)
      }
    }
  }
}
