// This module reads the range of `get` from a server or another source, as encoded RangeResponses.

import type { Connection } from '../../../connection/connect.js'
import type { CallOptions } from '../../../connection/contracts/calls.js'
import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import {
  type DeepPartial,
  type RangeRequest,
  RangeResponse,
} from '../../../protocol/etcd/gen/rpc.js'
import { summarizeRange } from '../../../protocol/etcd/range-summary.js'
import { locateField, rangeTag } from '../../../protocol/etcd/wire.js'
import type { CommandContext } from '../../command.js'

export type Request = DeepPartial<RangeRequest>

export interface ReadOptions {
  request: Request
  /** Whether to request the response in chunks (--stream). */
  stream: boolean
  /** Whether a range may be read in several requests, each with its own timeout. */
  isBatched: boolean
  /** The snapshot file or backup to read instead of a server. */
  snapshot: string | undefined
  /** The source to read instead of the server. */
  from?: SourceSpec
  /** Whether values are printed as they are stored, for a person to read. */
  showsValues: boolean
  /** Whether `Findings.keyCount` is needed. It takes another pass over each response. */
  countsKeys: boolean
}

interface SourceReader {
  /** It is set only if the current keys of a running cluster are read. */
  readonly currentCluster: Connection | undefined
  /** Yields the response as one or more messages. */
  read(request: Request): AsyncIterable<Buffer>
}

/** What the responses so far have contained, whichever keys were printed. */
export interface Findings {
  hasKeys: boolean
  keyCount?: number
  /** Whether a person was shown a value that is unreadable without --decode. */
  hasEncodedValues: boolean
}

export interface RangeReader extends SourceReader {
  readonly findings: Readonly<Findings>
}

/** Prints the result of `get`, and returns the number of matching keys. */
export type PrintKeys = (reader: RangeReader) => Promise<number>

export async function readKeys(ctx: CommandContext, options: ReadOptions, print: PrintKeys) {
  const values = showsStoredValues(ctx, options)
    ? await import('../../../data/kubernetes/range-values.js')
    : undefined
  const findings: Findings = { hasKeys: false, hasEncodedValues: false }
  const count = await withSourceReader(ctx, options, (source) => {
    async function* read(request: Request): AsyncGenerator<Buffer> {
      for await (const response of source.read(request)) {
        findings.hasKeys ||= hasKeys(response, request)
        findings.hasEncodedValues ||= values?.hasKubernetesValue(response) === true
        if (options.countsKeys)
          findings.keyCount = (findings.keyCount ?? 0) + countKeys(response, request)
        yield response
      }
    }
    return print({ ...source, read, findings })
  })
  return { count, findings }
}

const showsStoredValues = (ctx: CommandContext, { showsValues }: ReadOptions): boolean =>
  showsValues && ctx.audience.gets('hint') && ctx.out.plan.columns.length === 0 && !ctx.globals.hex

/** Opens the source, and closes it after `use` has ended. */
async function withSourceReader<T>(
  ctx: CommandContext,
  options: ReadOptions,
  use: (reader: SourceReader) => Promise<T>,
): Promise<T> {
  const { snapshot, from, stream, isBatched } = options
  if (snapshot !== undefined) {
    return use({ currentCluster: undefined, read: (it) => readSnapshot(ctx, snapshot, it) })
  }
  if (from === undefined) {
    const budget = ctx.startCommandTimeout()
    const connection = await ctx.connect()
    return use({
      currentCluster: options.request.revision === '0' ? connection : undefined,
      read: (request) => readFromServer(ctx, { connection, budget, stream, isBatched }, request),
    })
  }
  const { currentClusterOf, withSource } = await import('../../runtime/sources/sources.js')
  return withSource(ctx, from, async (source) => {
    const connection = source.liveCluster?.connection
    if (connection === undefined) {
      const { serveRangeFromSource } = await import('../../../data/keyspace/sources/serve-range.js')
      return use({ currentCluster: undefined, read: (it) => serveRangeFromSource(source, it) })
    }
    const server = { connection, budget: ctx.startCommandTimeout(), stream, isBatched }
    const revision = String(from.revision === undefined ? 0 : await source.revision())
    return use({
      currentCluster: currentClusterOf(source, from),
      read: (request) => readFromServer(ctx, server, { ...request, revision }),
    })
  })
}

async function* readSnapshot(
  ctx: CommandContext,
  file: string,
  request: Request,
): AsyncGenerator<Buffer> {
  const { parseBackupSpec } = await import('../../../data/keyspace/sources/save-source.js')
  const { serveRangeFromRecords, snapshotRangeChunks } = await import(
    '../../../data/snapshot/keys/range.js'
  )
  const backupSpec = await parseBackupSpec(file, ctx)
  if (backupSpec === undefined)
    return yield* snapshotRangeChunks(file, request, { files: ctx.files })
  const { openMoment } = await import('../../../data/keyspace/backups/backup-moment.js')
  const { records, notices } = await openMoment(ctx, backupSpec)
  const { printNotices } = await import('../../runtime/sources/sources.js')
  printNotices(ctx, notices)
  yield* serveRangeFromRecords(records, request)
}

interface Server {
  readonly connection: Connection
  budget(): CallOptions
}

async function* readFromServer(
  ctx: CommandContext,
  { connection, budget, stream, isBatched }: Server & { stream: boolean; isBatched: boolean },
  request: Request,
): AsyncGenerator<Buffer> {
  // A gRPC proxy caches serializable responses, so the revision of a first batch may be compacted.
  if (isBatched && isWholeRange(request) && !request.serializable)
    return yield* (await import('./batches.js')).readInBatches(ctx, connection, request)
  if (!stream) return yield await connection.rangeRaw(request, budget())
  const isChecked = !ctx.isDropIn && isSortedStream(request)
  const sorted = isChecked ? await import('./sorted-stream.js') : undefined
  const readChunks: SourceReader['read'] = (sent) =>
    sorted?.readSorted({ connection, budget, maxRecvBytes: ctx.globals.maxRecvBytes }, sent) ??
    connection.rangeStream(sent, budget())
  if (!ctx.out.format.isVerbatim) yield* readChunks(request)
  else yield* streamWithHeaderFirst({ connection, budget }, request, readChunks)
}

/** Returns whether a request is for all keys of a range, in their own order. */
const isWholeRange = (request: Request): boolean =>
  Boolean(request.range_end?.length) &&
  !(request.count_only || request.sort_order || request.sort_target || Number(request.limit) > 0)

/** A server refuses to stream with an explicit order, and `withTsctlOrder()` gives a limit one. */
const isSortedStream = ({ range_end, sort_target, sort_order, count_only }: Request): boolean =>
  Boolean(range_end?.length && sort_target) && !sort_order && !count_only

function hasKeys(response: Buffer, { count_only }: Request): boolean {
  // The count ignores the revision filters, so it is used only if there are no key-values.
  // Protobuf omits a count of 0.
  const field = { tag: 0, from: 0, to: 0 }
  for (let offset = 0; offset < response.length; offset = field.to) {
    locateField(response, offset, response.length, field)
    if (field.tag === (count_only ? rangeTag.count : rangeTag.kvs)) return true
  }
  return false
}

/** Only the last chunk of a stream has a count, so the results for all chunks can be added. */
function countKeys(response: Buffer, { count_only }: Request): number {
  const { kvCount, metadata } = summarizeRange(response)
  return count_only ? Number(metadata.count) : kvCount
}

/**
 * Streams a range with the header first. RangeStream sends its header last, so this fetches a
 * header beforehand and pins the stream to that header's revision.
 */
async function* streamWithHeaderFirst(
  { connection, budget }: Server,
  request: Request,
  readChunks: SourceReader['read'],
): AsyncGenerator<Buffer> {
  const { key = Buffer.alloc(0), serializable = false } = request
  const { header } = await connection.kv.range({ key, serializable, count_only: true }, budget())
  const isLatestRevision = request.revision === '0'
  const pinnedRequest = isLatestRevision
    ? { ...request, revision: header?.revision ?? '0' }
    : request
  let encodedHeader = Buffer.from(
    RangeResponse.encode(RangeResponse.fromPartial({ header })).finish(),
  )
  for await (const chunk of readChunks(pinnedRequest)) {
    if (encodedHeader.length > 0) yield encodedHeader
    encodedHeader = Buffer.alloc(0)
    yield withoutHeader(chunk)
  }
}

function withoutHeader(message: Buffer): Buffer {
  if (message.length === 0) return message
  const firstField = { tag: 0, from: 0, to: 0 }
  locateField(message, 0, message.length, firstField)
  return firstField.tag === rangeTag.header ? message.subarray(firstField.to) : message
}
