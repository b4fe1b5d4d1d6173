// `history <key|prefix/>` prints every retained change to a key, or to all keys under a prefix,
// oldest first. On a running cluster, these are the changes that have not been compacted.

import { prefixRange } from '../../connection/key-range.js'
import { formatChangeTime } from '../../data/keyspace/sources/time-spec.js'
import { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { Change, KeyValueView } from '../../protocol/etcd/key-value-view.js'
import {
  argToBytes,
  CommandError,
  decodeFlagHelp,
  defineCommand,
  UsageError,
} from '../framework/command.js'
import {
  encryptionConfigFlag,
  loadValueDecoder,
  managedFieldsFlag,
  parseDecodeOptions,
} from '../framework/flags/decode-flags.js'
import { parsePeriodBound } from '../framework/flags/deleted-flags.js'
import { describeKeysBelow } from '../framework/hints/keys-below.js'
import { resolveLocation } from '../framework/sources/location.js'
import {
  fromFlag,
  parseSeparator,
  printNotices,
  reportNoKeys,
  withSource,
} from '../framework/sources/sources.js'
import { printRowsWithHeader } from '../framework/terminal/header-line.js'
import { diffLineSpan } from '../output/colors.js'
import { displayText, previewText } from '../output/display-text.js'
import { type EventRow, eventColumns } from '../output/key-value-columns.js'
import { humanSize } from '../output/numbers.js'
import { loadTerminal, type Terminal } from '../output/terminal.js'
import type { Decode } from '../output/value.js'
import type { ValueDiff } from '../output/value-diff.js'
import { type AuthoredRow, authorColumn, loadAuthorLookup } from './history/authors.js'
import { findRevisionBefore } from './history/since.js'

export const historyCommand = defineCommand({
  isPaged: true,
  declareArgs: (command) =>
    command
      .argument('<key|prefix/>')
      .option('--diff', 'print a diff of the value for each change', false)
      .option('--decode', decodeFlagHelp, false)
      .option(...encryptionConfigFlag)
      .option(...managedFieldsFlag)
      .option(...fromFlag)
      .option(
        '--since <moment>',
        'only changes since this revision (1800) or time (2h, 14:05)',
        parsePeriodBound,
      )
      .option(
        '--who',
        'print who made each change (user names need --from with the data directory of a member)',
      )
      .option('--separator <string>', 'separator between key path segments', '/'),
  /** `/app` selects that key, and `/app/` selects all keys under it. */
  options(flags, args) {
    const [keyArg, ...rest] = args
    if (keyArg === undefined || keyArg === '' || rest.length > 0) {
      throw new UsageError(
        'history takes one key, or a prefix that ends with the separator, such as /app/',
      )
    }
    const name = argToBytes(keyArg)
    const separator = parseSeparator(flags.separator)
    const isPrefix = keyArg.endsWith(separator.toString())
    const range = isPrefix ? prefixRange(name) : { key: name, range_end: Buffer.alloc(0) }
    const { diff: withDiff, who: withAuthors, from, since } = flags
    return {
      name,
      separator,
      range,
      withDiff,
      ...parseDecodeOptions(flags),
      from,
      withAuthors,
      since,
    }
  },
  formats: 'rows',
  async run(ctx, options) {
    const { name, separator, range, withDiff, since } = options
    const isPrefix = range.range_end.length > 0
    const decoding = await loadValueDecoder(ctx, options)
    const terminal = await loadTerminal(ctx.terminalWidth)
    const decode = decoding?.decode
    const diff = withDiff ? await loadValueDiff({ decode: decoding?.decodeForDisplay }) : undefined
    const from = await resolveLocation(ctx, options.from)
    const addAuthors = options.withAuthors
      ? await loadAuthorLookup(ctx, { ...options, from })
      : undefined
    await withSource(ctx, from, async (source) => {
      printNotices(ctx, source.describeMissingChanges?.())
      const afterRevision =
        since === undefined ? 0 : await findRevisionBefore(ctx, source, { range, since })
      const previousValues = new PreviousValues()
      let isEmpty = true
      let isPeriodEmpty = true
      async function* rows(): AsyncGenerator<Iterable<AuthoredRow>> {
        for await (const changes of source.changes(range)) {
          isEmpty &&= changes.length === 0
          isPeriodEmpty &&= !changes.some(({ revision }) => revision > afterRevision)
          const eventRows = toEventRows(
            changes,
            withDiff ? previousValues : undefined,
            afterRevision,
          )
          yield addAuthors?.(eventRows) ?? eventRows
        }
      }
      const columns = eventColumns({
        withPrevious: withDiff,
        withTime: source.hasChangeTimes === true,
        decode,
      })
      const timeTitle = source.hasChangeTimes === true ? ` ${'TIME'.padStart(timeWidth)}` : ''
      const titles = [
        `  REVISION${timeTitle} EVENT     SIZE`,
        isPrefix && 'KEY',
        diff === undefined && decoding === undefined && 'VALUE',
      ]
      await printRowsWithHeader(
        ctx,
        {
          columns: addAuthors === undefined ? columns : [...columns, authorColumn],
          header: titles.filter(Boolean).join('  '),
        },
        rows(),
        (out, row: AuthoredRow) => {
          const { event, kv, previousKv, time, author } = row
          if (kv === undefined) return
          const { key, value, modRevision } = kv
          const isPut = event === 'PUT'
          const size = isPut ? humanSize(value.length) : ''
          const timeSuffix = source.hasChangeTimes === true ? ` ${formatTimeCell(time)}` : ''
          const revisionText = `${String(modRevision).padStart(10)}${timeSuffix}`
          const summary = `${revisionText} ${event.padEnd(6)} ${size.padStart(7)}`
          const showsValue = isPut && diff === undefined
          const authorSuffix = author === undefined ? '' : `  by ${author}`
          const availableWidth = ({ width, textWidth }: Terminal): number => {
            const keyWidth = isPrefix ? textWidth(displayText(key)) + columnGap : 0
            return width - summary.length - keyWidth - columnGap - textWidth(authorSuffix)
          }
          const fit = terminal && {
            availableWidth: availableWidth(terminal),
            truncateText: terminal.truncateText,
          }
          const text = showsValue && decoding === undefined ? `  ${previewValue(value, fit)}` : ''
          const suffix = `${text}${authorSuffix}`
          // Writing one string is faster than writing its parts.
          if (isPrefix) out.text(`${summary}  `).keyOrValue(key).text(`${suffix}\n`)
          else out.text(`${isPut ? summary : summary.trimEnd()}${suffix}\n`)
          if (showsValue && decoding !== undefined)
            out.text(indent(decoding.renderText(value, key)))
          const versions = { key, before: previousKv?.value, after: isPut ? value : undefined }
          for (const line of diff?.(versions) ?? []) {
            out.styled(['    ', diffLineSpan(line), '\n'])
          }
        },
      )
      const directory = { prefix: name, separator }
      if (isPrefix && isEmpty) await reportNoKeys(ctx, source, directory)
      if (!ctx.stderr.isTTY) return
      const key = displayText(name)
      if (isPeriodEmpty && !isEmpty)
        ctx.hint(`${key} has no changes since revision ${afterRevision + 1}`)
      if (isPrefix) return
      if (isEmpty) ctx.hint(`the key ${key} has no history in ${source.name}`)
      const keysBelow = await describeKeysBelow(source, directory)
      if (keysBelow === undefined) return
      ctx.hint(`${keysBelow}; to see changes there, use ${key}${separator} instead of ${key}`)
    })
  },
})

/** The number of spaces between the columns of a line. */
const columnGap = 2

/** The maximum number of bytes of a value that are shown if the terminal width is unknown. */
const previewBytesMax = 60

/** The minimum number of columns for a value, however long the key is. */
const previewWidthMin = 8

function previewValue(
  value: Uint8Array,
  fit: { availableWidth: number; truncateText: Terminal['truncateText'] } | undefined,
): string {
  if (fit === undefined) return previewText(value, previewBytesMax)
  const width = Math.max(previewWidthMin, fit.availableWidth)
  // A UTF-8 character takes at most 4 bytes.
  return fit.truncateText(previewText(value, 4 * width), width)
}

const formatTimeCell = (time: Change['time']): string =>
  (time === undefined ? '' : formatChangeTime(time)).padStart(timeWidth)

const timeWidth = 'by 2026-12-23 14:05:01'.length

/** Indents text to go under the line of its change. */
const indent = (lines: string): string => lines.replace(/^(?=.)/gm, '    ')

const loadValueDiff = async (settings: { decode: Decode | undefined }): Promise<ValueDiff> =>
  (await import('../output/value-diff.js')).createValueDiff(settings)

/** Yields the rows lazily, because one batch may contain a hundred thousand changes. */
function* toEventRows(
  changes: readonly Change[],
  previousValues: PreviousValues | undefined,
  afterRevision: number,
): Generator<EventRow> {
  for (const change of changes) {
    // An earlier change is not printed, but it has the previous value for the first diff.
    const row = toEventRow(change, previousValues)
    if (change.revision > afterRevision) yield row
  }
}

function toEventRow(change: Change, previousValues: PreviousValues | undefined): EventRow {
  const { revision, isDeletion, pair, time } = change
  const { key } = pair
  const rowKv = isDeletion ? { ...tombstoneFields, key, modRevision: revision } : pair
  const previous = previousValues?.exchange(key, isDeletion ? undefined : pair)
  return {
    event: isDeletion ? 'DELETE' : 'PUT',
    kv: rowKv,
    previousKv: previous,
    ...(time && { time }),
  }
}

/** The field values of a deleted key. */
const tombstoneFields = { value: Buffer.alloc(0), createRevision: 0, version: 0, lease: 0n }

/**
 * The memory limit for the previous values that --diff keeps. Only a prefix that covers much of a
 * database reaches this limit. The command then fails and asks for a longer prefix.
 */
const previousValuesBytesMax = 256 * 1024 * 1024

/** Remembers the latest value of each key, so that its next change can be compared with it. */
class PreviousValues {
  /**
   * The encoded KeyValue of each key as a latin1 string. Decoded messages would take three times
   * the memory.
   */
  readonly #encodedKvs = new Map<string, string>()
  #sizeBytes = 0

  /**
   * Stores `kv` as the latest state of `key`, or forgets the key if `kv` is undefined. Returns the
   * key's previous KeyValue.
   */
  exchange(key: Buffer, kv: KeyValueView | undefined): KeyValue | undefined {
    const name = key.toString('latin1')
    const encodedKv = this.#encodedKvs.get(name)
    const previous =
      encodedKv === undefined ? undefined : KeyValue.decode(Buffer.from(encodedKv, 'latin1'))
    if (kv === undefined) this.#encodedKvs.delete(name)
    else this.#encodedKvs.set(name, kv.bytes.toString('latin1', kv.from, kv.to))
    this.#sizeBytes += (kv?.valueSize ?? 0) - (previous?.value.length ?? 0)
    if (this.#sizeBytes <= previousValuesBytesMax) return previous
    throw new CommandError(
      'too much data to compare with --diff: specify a key or a narrower prefix',
    )
  }
}
