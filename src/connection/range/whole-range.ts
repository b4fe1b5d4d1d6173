// This module reads a range of any size as a sequence of encoded RangeResponses. The first page is
// small so that output appears immediately, and for most ranges it is the only one. The rest is
// streamed if the server supports that (etcd 3.7 and later), which lets the server fetch the next
// keys while the client processes the previous ones; otherwise it is read in pages. A broken stream
// resumes after the last key received. A narrow link is read in pages, because each stream that
// times out wastes the data that is still in the link.

import { LinkedAbortController } from '../../platform/abort/linked-abort.js'
import type { Clock } from '../../platform/time/clock.js'
import { keyAfter } from '../../protocol/etcd/key-order.js'
import type { KeyRange } from '../../protocol/etcd/key-range.js'
import { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { type RangeSummary, summarizeRange } from '../../protocol/etcd/range-summary.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { Connection } from '../connection.js'
import type { CallOptions } from '../contracts/calls.js'
import { PagePacer } from './page-pacer.js'

type RangeConnection = Pick<Connection, 'rangeRaw' | 'rangeStream'>

/** A link is narrow if the rest of an abandoned stream takes longer than this to arrive. */
const narrowLinkDrainMs = 1000

/**
 * Yields the whole range. This takes several calls, and `connection` must ensure that they all read
 * at the same revision.
 */
export async function* readWholeRange(
  connection: RangeConnection,
  range: KeyRange,
  options: PagesOptions,
): AsyncGenerator<Pick<RangePage, 'message'>, void, undefined> {
  let isFirst = true
  const pacer = new PagePacer(options)
  for await (const page of readRangePages(connection, range, options, pacer)) {
    yield page
    if (isFirst && page.metadata.more && pacer.maxKeys === Number.POSITIVE_INFINITY) {
      const isDone = yield* streamRemainder(connection, rangeAfterPage(range, page), options)
      if (isDone) return
    }
    // If there are more keys, they cannot be streamed, so continue with pages.
    isFirst = false
  }
}

/** Streams the range. Returns false if the server does not support RangeStream. */
async function* streamRemainder(
  connection: RangeConnection,
  range: KeyRange,
  options: PagesOptions,
): AsyncGenerator<Pick<RangePage, 'message'>, boolean, undefined> {
  const { keysOnly: keys_only, clock } = options
  const pacer = new PagePacer(options)
  for (let remaining = range; ; ) {
    let lastMessage: Buffer | undefined
    try {
      for await (const message of connection.rangeStream(
        { ...remaining, keys_only },
        pacer.callOptions,
      )) {
        yield { message }
        lastMessage = message
      }
      return true
    } catch (error) {
      if (error instanceof RpcError && error.code === Status.unimplemented) {
        if (remaining === range) return false
        // The stream resumed on an older member that cannot stream.
        yield* readRangePages(connection, remaining, options)
        return true
      }
      if (lastMessage !== undefined) {
        const lastPage = { message: lastMessage, ...summarizeRange(lastMessage) }
        remaining = rangeAfterPage(remaining, lastPage)
      }
      if (isTooLarge(error)) {
        // The server chooses the size of a chunk, whereas a page can be requested with fewer keys.
        yield* readRangePages(connection, remaining, options)
        return true
      }
      if (pacer.wasArriving(error)) {
        const startMs = clock.now()
        const request = { key: remaining.key, count_only: true }
        await pacer.drain((callOptions) => connection.rangeRaw(request, callOptions))
        if (lastMessage === undefined || clock.now() - startMs > narrowLinkDrainMs) {
          pacer.recordNarrowLink()
          yield* readRangePages(connection, remaining, options, pacer)
          return true
        }
      }
      // Resume after any error if this stream delivered something. In particular, the deadline is
      // meant for one page, so streaming the whole range may exceed it.
      if (lastMessage === undefined) throw error
    }
  }
}

const isTooLarge = (error: unknown): boolean =>
  error instanceof RpcError && error.code === Status.resourceExhausted

function rangeAfterPage(
  range: KeyRange,
  { message, kvCount, lastKvFrom, lastKvTo }: RangePage,
): KeyRange {
  if (kvCount === 0) return range
  const { key } = new KeyValueView(message, lastKvFrom, lastKvTo)
  return { ...range, key: keyAfter(key) }
}

interface PagesOptions {
  keysOnly: boolean
  /**
   * The key limit of the first page. A caller that needs only one page never causes a second
   * request.
   */
  firstPageMaxKeys: number
  /** A smaller target size of a page than the default, for a caller that must save memory. */
  pageBytes?: number
  clock: Clock
  /** The options for each page, including its deadline. */
  callOptions: CallOptions
}

interface RangePage extends RangeSummary {
  message: Buffer
}

// The target size of a page. Large pages are needed because servers before etcd 3.7 count every key
// of the range for each response, so a million keys must be read in few pages. However, output
// should start immediately, and pages of large values must fit into memory.
//
// The first page is therefore small, and the key limit of each further page is derived from the
// size and duration of the previous one. A page that turns out too large is rejected at its first
// bytes and requested again with fewer keys, as is one that is too slow (see `PagePacer`).

const targetPageBytes = 16 * 1024 * 1024
/**
 * The size above which a page is rejected: twice the target size, plus the largest value that
 * servers accept by default.
 */
const receiveMaxBytes = 2 * targetPageBytes + 2 * 1024 * 1024
/** The largest factor by which the key limit grows from one page to the next. */
const maxGrowthFactor = 16
/**
 * The target duration of a page, not counting the fixed cost of a request. That cost is estimated
 * as the duration of the first page.
 */
const targetPageMs = 500

/**
 * Yields a range in pages. From the third page on, each is fetched while the previous one is
 * processed.
 */
export async function* readRangePages(
  connection: Pick<Connection, 'rangeRaw'>,
  range: KeyRange,
  options: PagesOptions,
  pacer = new PagePacer(options),
): AsyncGenerator<RangePage, void, undefined> {
  const abortController = new LinkedAbortController(options.callOptions.signal)
  const { signal } = abortController
  const reader = new PageReader(connection, range, { ...options, signal, pacer })
  let next: Promise<RangePage> | undefined = reader.nextPage()
  try {
    for (let pageCount = 1; next !== undefined; pageCount++) {
      const page: RangePage = await next
      const isReadAhead = pageCount > 1 && page.metadata.more
      next = isReadAhead ? reader.nextPage() : undefined
      // The rejection is handled when this page is awaited, if it ever is.
      next?.catch(() => {})
      yield page
      if (page.metadata.more) next ??= reader.nextPage()
    }
  } finally {
    abortController.abort()
  }
}

interface PageReaderOptions extends PagesOptions {
  signal: AbortSignal
  pacer: PagePacer
}

class PageReader {
  readonly #connection: Pick<Connection, 'rangeRaw'>
  readonly #options: PageReaderOptions
  #range: KeyRange
  #maxKeys: number
  #firstPageMs: number | undefined

  constructor(
    connection: Pick<Connection, 'rangeRaw'>,
    range: KeyRange,
    options: PageReaderOptions,
  ) {
    this.#connection = connection
    this.#options = options
    this.#range = range
    this.#maxKeys = options.firstPageMaxKeys
  }

  async nextPage(): Promise<RangePage> {
    const { clock } = this.#options
    const start = clock.now()
    const message = await this.#fetchMessage()
    if (message === undefined) return this.nextPage()
    const page = { ...summarizeRange(message), message }
    const { metadata, kvCount } = page
    if (kvCount === 0) return { ...page, metadata: { ...metadata, more: false } }
    this.#range = rangeAfterPage(this.#range, page)
    const durationMs = clock.now() - start
    this.#firstPageMs ??= durationMs
    const byTime = targetPageMs / Math.max(1, durationMs - this.#firstPageMs)
    const bySize = (this.#options.pageBytes ?? targetPageBytes) / message.length
    const growth = Math.min(maxGrowthFactor, byTime, bySize)
    this.#maxKeys = Math.max(1, Math.floor(kvCount * growth))
    return page
  }

  /** Returns undefined if the page must be requested again, with the lowered limit. */
  async #fetchMessage(): Promise<Buffer | undefined> {
    const { keysOnly: keys_only, signal, pacer } = this.#options
    // Kine, the etcd substitute of k3s, rejects a limit on a single-key request.
    const isSingleKey = (this.#range.range_end?.length ?? 0) === 0
    const keyCount = isSingleKey ? 1 : Math.min(this.#maxKeys, pacer.maxKeys)
    const request = { ...this.#range, limit: isSingleKey ? '0' : String(keyCount), keys_only }
    // A single key-value must be accepted whatever its size.
    const sizeLimit = keyCount > 1 ? { receiveMaxBytes } : {}
    const send = (options: CallOptions) =>
      this.#connection.rangeRaw(request, { ...options, signal, ...sizeLimit })
    // Halving a limit that is far above the number of keys would request the same page again.
    const sendSmall = async (options: CallOptions): Promise<void> => {
      const countRequest = { ...this.#range, count_only: true }
      const response = await this.#connection.rangeRaw(countRequest, { ...options, signal })
      const count = Number(summarizeRange(response).metadata.count)
      if (count > 0) this.#maxKeys = Math.min(this.#maxKeys, Math.ceil(count / 2))
    }
    try {
      return await pacer.read(keyCount, { send, sendSmall })
    } catch (error) {
      if (!isTooLarge(error) || keyCount === 1) throw error
      this.#maxKeys = Math.ceil(keyCount / 8)
      await pacer.drain(sendSmall)
      return undefined
    }
  }
}
