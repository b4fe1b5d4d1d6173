// whole-range.ts: all of a range of any size as undecoded answers. The first one is small, so that
// its lines are there at once; most ranges have no more. The rest comes as a stream where the
// server has one (from 3.7 on), which finds the next pairs while the last ones are worked on. Else
// it comes in pages. A stream that breaks goes on behind the last key.

import type { Clock } from '../platform/clock.js'
import { KeyValueView } from '../protocol/etcd/key-value-view.js'
import { type RangeSummary, summarizeRange } from '../protocol/etcd/range-summary.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { CallOptions } from './calls.js'
import type { Connection } from './connection.js'
import type { KeyRange } from './key-range.js'

type RangeConnection = Pick<Connection, 'rangeRaw' | 'rangeStream'>

/** All calls must be of one revision: that is the business of the connection that is given. */
export async function* readWholeRange(
  connection: RangeConnection,
  range: KeyRange,
  options: PagesOptions,
): AsyncGenerator<Pick<RangePage, 'message'>, void, undefined> {
  let isFirst = true
  for await (const page of rangePages(connection, range, options)) {
    yield page
    if (isFirst && page.metadata.more) {
      const isDone = yield* streamRemainder(connection, rangeAfterPage(range, page), options)
      if (isDone) return
    }
    // Without streams the pages go on: each says how large the next one may be.
    isFirst = false
  }
}

/** Gives false if the server has no streams. */
async function* streamRemainder(
  connection: RangeConnection,
  range: KeyRange,
  options: PagesOptions,
): AsyncGenerator<Pick<RangePage, 'message'>, boolean, undefined> {
  const { keysOnly: keys_only, call } = options
  for (let remaining = range; ; ) {
    let lastMessage: Buffer | undefined
    try {
      for await (const message of connection.rangeStream({ ...remaining, keys_only }, call)) {
        yield { message }
        lastMessage = message
      }
      return true
    } catch (error) {
      if (error instanceof RpcError && error.code === Status.unimplemented) {
        if (remaining === range) return false
        // An older member has taken over.
        yield* rangePages(connection, remaining, options)
        return true
      }
      // Its time is that of one page, and all of the range may take longer.
      if (lastMessage === undefined) throw error
      remaining = rangeAfterPage(remaining, {
        message: lastMessage,
        ...summarizeRange(lastMessage),
      })
    }
  }
}

function rangeAfterPage(
  range: KeyRange,
  { message, count, lastFrom, lastTo }: RangePage,
): KeyRange {
  if (count === 0) return range
  const { key } = new KeyValueView(message, lastFrom, lastTo)
  return { ...range, key: Buffer.concat([key, Buffer.of(0)]) }
}

interface PagesOptions {
  keysOnly: boolean
  /** Of the first page. Who needs one page only never pays for a second. */
  maxKeys: number
  clock: Clock
  /** Bounds the time of each page. */
  call: CallOptions
}

interface RangePage extends RangeSummary {
  message: Buffer
}

// Servers before 3.7 count every key of the interval for each answer, so a million keys must come
// in few pages; yet the first lines should be there at once, and pages of large values must fit
// into memory. So the first page is small, and each page says how large the next one may be: by the
// size of its pairs, and by the time that it took beyond that of the first. A page with values that
// are larger than expected is refused at its first bytes and asked for with fewer keys.

const targetPageBytes = 16 * 1024 * 1024
/** Twice a page as planned, and room for the largest value that servers take by default. */
const receiveMaxBytes = 2 * targetPageBytes + 2 * 1024 * 1024
const maxGrowth = 16
/** The next page is made so large that it takes about this much longer than the first. */
const targetPageMs = 500

/** Each page is read while the one before it is worked on, from the third on. */
export async function* rangePages(
  connection: Pick<Connection, 'rangeRaw'>,
  range: KeyRange,
  options: PagesOptions,
): AsyncGenerator<RangePage, void, undefined> {
  const abortController = new AbortController()
  const signals = [abortController.signal, options.call.signal].filter(
    (candidate) => candidate !== undefined,
  )
  const signal = AbortSignal.any(signals)
  const reader = new PageReader(connection, range, { ...options, signal })
  let next: Promise<RangePage> | undefined = reader.nextPage()
  try {
    for (let pageCount = 1; next !== undefined; pageCount++) {
      const page: RangePage = await next
      const isReadAhead = pageCount > 1 && page.metadata.more
      next = isReadAhead ? reader.nextPage() : undefined
      // Seen when its turn comes, if it comes.
      next?.catch(() => {})
      yield page
      if (page.metadata.more) next ??= reader.nextPage()
    }
  } finally {
    abortController.abort()
  }
}

class PageReader {
  readonly #connection: Pick<Connection, 'rangeRaw'>
  readonly #options: PagesOptions & { signal: AbortSignal }
  #range: KeyRange
  #maxKeys: number
  #firstPageMs: number | undefined

  constructor(
    connection: Pick<Connection, 'rangeRaw'>,
    range: KeyRange,
    options: PagesOptions & { signal: AbortSignal },
  ) {
    this.#connection = connection
    this.#options = options
    this.#range = range
    this.#maxKeys = options.maxKeys
  }

  async nextPage(): Promise<RangePage> {
    const { clock } = this.#options
    const start = clock.now()
    const message = await this.#fetchMessage()
    const page = { ...summarizeRange(message), message }
    const { metadata, lastFrom, lastTo, count } = page
    if (count === 0) return { ...page, metadata: { ...metadata, more: false } }
    const { key } = new KeyValueView(message, lastFrom, lastTo)
    this.#range = { ...this.#range, key: Buffer.concat([key, Buffer.of(0)]) }
    const durationMs = clock.now() - start
    this.#firstPageMs ??= durationMs
    const byTime = targetPageMs / Math.max(1, durationMs - this.#firstPageMs)
    const bySize = targetPageBytes / message.length
    const growth = Math.min(maxGrowth, byTime, bySize)
    this.#maxKeys = Math.max(1, Math.floor(count * growth))
    return page
  }

  async #fetchMessage(): Promise<Buffer> {
    for (;;) {
      // Kine, the etcd of k3s, refuses a limit for a single key.
      const isSingleKey = (this.#range.range_end?.length ?? 0) === 0
      const limit = isSingleKey ? '0' : String(this.#maxKeys)
      const { keysOnly: keys_only, call, signal } = this.#options
      const request = { ...this.#range, limit, keys_only }
      // One pair has to be taken as it is.
      const sizeLimit = this.#maxKeys > 1 ? { receiveMaxBytes } : {}
      try {
        return await this.#connection.rangeRaw(request, { ...call, signal, ...sizeLimit })
      } catch (error) {
        const isTooLarge = error instanceof RpcError && error.code === Status.resourceExhausted
        if (!isTooLarge || this.#maxKeys === 1) throw error
        this.#maxKeys = Math.ceil(this.#maxKeys / 8)
      }
    }
  }
}
