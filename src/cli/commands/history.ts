// history <key|prefix/>: every change that is left of a key, or of all keys below a prefix, the
// newest last. On a running cluster that is what was not compacted yet.

import { prefixRange } from '../../connection/key-range.js'
import { localText } from '../../data/keyspace/time-word.js'
import { KeyValue } from '../../protocol/etcd/gen/kv.js'
import type { Change, Pair } from '../../protocol/etcd/pair.js'
import { bytes, CommandError, decodeHelp, defineCommand, UsageError } from '../framework/context.js'
import { decodeOptions, decodingFor, keysFlag } from '../framework/decoding.js'
import { fromHelp, separatorOf, sourceWord, tellEmpty, withSource } from '../framework/sources.js'
import { paintedLine } from '../output/ink.js'
import { humanSize } from '../output/numbers.js'
import { type EventRow, eventColumns } from '../output/pair-columns.js'
import { shownStart, shownText } from '../output/shown-text.js'
import { loadTerminal, type Terminal } from '../output/terminal.js'
import type { Decode } from '../output/value.js'
import type { ValueDiff } from '../output/value-diff.js'
import { authorColumn, authors } from './history/authors.js'

export const historyCommand = defineCommand({
  isPaged: true,
  words: (command) =>
    command
      .argument('<key|prefix/>')
      .option('--diff', 'print what each change did to the value', false)
      .option('--decode', decodeHelp, false)
      .option(...keysFlag)
      .option('--from <source>', fromHelp, sourceWord)
      .option('--who', 'print who made each change; with --from DIR the user, from the log')
      .option('--separator <string>', 'separator between names', '/'),
  /** `/app` is that key, `/app/` are all keys below it. */
  options(flags, args) {
    const [typed, ...rest] = args
    if (typed === undefined || typed === '' || rest.length > 0) {
      throw new UsageError('history takes one key, or a prefix that ends with the separator')
    }
    const name = bytes(typed)
    const separator = separatorOf(flags.separator)
    const isPrefix = typed.endsWith(separator.toString())
    const range = isPrefix ? prefixRange(name) : { key: name, range_end: Buffer.alloc(0) }
    const { diff: withDiff, who: withAuthors, from } = flags
    return { name, separator, range, withDiff, ...decodeOptions(flags), from, withAuthors }
  },
  async run(ctx, options) {
    const { name, separator, range, withDiff } = options
    const isPrefix = range.range_end.length > 0
    const decoding = await decodingFor(ctx.files, options)
    const terminal = await loadTerminal(ctx.width)
    const paint = await ctx.loadPaint()
    const decode = decoding?.decode
    const diff = withDiff ? await loadedValueDiff({ decode }) : undefined
    const authorOf = options.withAuthors ? await authors(ctx, options) : undefined
    await withSource(ctx, options.from, async (source) => {
      const past = new Past()
      let isEmpty = true
      async function* rows(): AsyncGenerator<Iterable<EventRow>> {
        for await (const changes of source.changes(range)) {
          isEmpty = false
          yield rowsOf(changes, withDiff ? past : undefined)
        }
      }
      const columns = eventColumns({
        ...{ withPrevious: withDiff, withTime: source.hasTimes === true, decode },
      })
      await ctx.printRows(
        authorOf === undefined ? columns : [...columns, authorColumn(authorOf)],
        rows(),
        (out, row) => {
          const { event, pair, previous, time } = row
          if (pair === undefined) return
          const { key, value, modRevision } = pair
          const isPut = event === 'PUT'
          const size = isPut ? humanSize(value.length) : ''
          const when = source.hasTimes === true ? ` ${timeText(time)}` : ''
          const place = `${String(modRevision).padStart(10)}${when}`
          const figures = `${place} ${event.padEnd(6)} ${size.padStart(7)}`
          const isShown = isPut && diff === undefined
          const author = authorOf?.(row)
          const by = author === undefined ? '' : `  by ${author}`
          const room = ({ width, textWidth }: Terminal): number => {
            const keyWidth = isPrefix ? textWidth(shownText(key)) + gap : 0
            return width - figures.length - keyWidth - gap - textWidth(by)
          }
          const fit = terminal && { room: room(terminal), cutTo: terminal.cutTo }
          const text = isShown && decoding === undefined ? `  ${shownValue(value, fit)}` : ''
          const shown = `${text}${by}`
          // A text is written faster as a whole.
          if (isPrefix) out.text(`${figures}  `).data(key).text(`${shown}\n`)
          else out.text(`${isPut ? figures : figures.trimEnd()}${shown}\n`)
          if (isShown && decoding !== undefined) out.text(indented(decoding.text(value, key)))
          const versions = { key, before: previous?.value, after: isPut ? value : undefined }
          for (const line of diff?.(versions) ?? []) {
            out.text(`    ${paintedLine(paint, line)}\n`)
          }
        },
      )
      if (!isEmpty) return
      if (isPrefix) await tellEmpty(ctx, source, { prefix: name, separator })
      else if (ctx.stderr.isTTY) {
        const key = shownText(name)
        const below = `${key}${separator} stands for the keys below it`
        ctx.warn(`no changes of the key ${key} in ${source.name}; ${below}\n`)
      }
    })
  },
})

/** Between the parts of a line. */
const gap = 2

/** Of a value, on the line of its change, where no terminal says how much room there is. */
const shownBytesMax = 60

/** However long the key is. */
const roomMin = 8

function shownValue(
  value: Uint8Array,
  fit: { room: number; cutTo: Terminal['cutTo'] } | undefined,
): string {
  if (fit === undefined) return shownStart(value, shownBytesMax)
  const width = Math.max(roomMin, fit.room)
  // No character takes more than 4 bytes.
  return fit.cutTo(shownStart(value, 4 * width), width)
}

/** A backup that was away knows of a change only that it was there when it came back. */
function timeText(time: Change['time']): string {
  if (time === undefined) return ' '.repeat(timeSize)
  const isLoose = time.to - time.from > exactMs
  return `${isLoose ? 'by ' : ''}${localText(time.to)}`.padStart(timeSize)
}

const timeSize = 'by 2026-12-23 14:05:01'.length
const exactMs = 10_000

/** Below the line of its change. */
const indented = (lines: string): string => lines.replace(/^(?=.)/gm, '    ')

const loadedValueDiff = async (settings: { decode: Decode | undefined }): Promise<ValueDiff> =>
  (await import('../output/value-diff.js')).newValueDiff(settings)

/** One by one: an answer may tell of a hundred thousand changes. */
function* rowsOf(changes: readonly Change[], past: Past | undefined): Generator<EventRow> {
  for (const change of changes) yield rowOf(change, past)
}

function rowOf(change: Change, past: Past | undefined): EventRow {
  const { revision, isDeletion, pair, time } = change
  const { key } = pair
  const stored = isDeletion ? { ...nothing, key, modRevision: revision } : pair
  const previous = past?.exchange(key, isDeletion ? undefined : pair)
  return { event: isDeletion ? 'DELETE' : 'PUT', pair: stored, previous, ...(time && { time }) }
}

/** What is left of a key that was deleted. */
const nothing = { value: Buffer.alloc(0), createRevision: 0, version: 0, lease: 0n }

/** Values of more bytes are not remembered: they are the history of a database, not of a key. */
const pastBytesMax = 256 * 1024 * 1024

/** The last value of each key, for the next change of it. */
class Past {
  /** Encoded, with a character for each byte: as messages they take three times the memory. */
  readonly #pairs = new Map<string, string>()
  #sizeBytes = 0

  /** Gives what was there before. */
  exchange(key: Buffer, pair: Pair | undefined): KeyValue | undefined {
    const name = key.toString('latin1')
    const held = this.#pairs.get(name)
    const previous = held === undefined ? undefined : KeyValue.decode(Buffer.from(held, 'latin1'))
    if (pair === undefined) this.#pairs.delete(name)
    else this.#pairs.set(name, pair.bytes.toString('latin1', pair.from, pair.to))
    this.#sizeBytes += (pair?.valueSize ?? 0) - (previous?.value.length ?? 0)
    if (this.#sizeBytes <= pastBytesMax) return previous
    throw new CommandError('too many values for --diff: name a key, or a longer prefix', {
      exitCode: 1,
    })
  }
}
