// diff [prefix] [other]: what differs between two sources: the cluster now and an older revision, a
// backup, another cluster, or any two of them; or between the keys below two prefixes.

import { type Difference, differences } from '../../data/keyspace/compare.js'
import { basis, knownPart, type Level, rangesOf } from '../../data/keyspace/level.js'
import { relocated } from '../../data/keyspace/plan.js'
import type { Source } from '../../data/keyspace/source.js'
import type { SourceWord } from '../../data/keyspace/source-word.js'
import { bytes, CommandError, defineCommand, UsageError } from '../framework/context.js'
import { type DecodeOptions, decodeOptions, decodingFor, keysFlag } from '../framework/decoding.js'
import { separatorOf, sourceWord, withSource } from '../framework/sources.js'
import { changeColumns, writeChange } from '../output/change-rows.js'
import type { Decode } from '../output/value.js'
import type { ValueDiff, Versions } from '../output/value-diff.js'

export interface DiffOptions extends DecodeOptions {
  level: Level
  /** Where the keys were, if not there. */
  before?: Level
  from: SourceWord | undefined
  to: SourceWord | undefined
  keysOnly: boolean
  /** A difference ends the command with exit code 7. */
  failsOnDifference: boolean
}

export const diffCommand = defineCommand({
  isPaged: true,
  words: (command) =>
    command
      .argument('[prefix]')
      .argument('[other-prefix]')
      .option(
        '--from <source>',
        'what was: a revision, a backup (FILE@REV), an export or a cluster',
        sourceWord,
      )
      .option(
        '--to <source>',
        'what is; without it, as without --from, the cluster now',
        sourceWord,
      )
      .option('--keys-only', 'only print which keys differ', false)
      .option('--exit-code', 'end with exit code 7 if something differs', false)
      .option('--separator <string>', 'separator between names', '/')
      .option('--decode', 'decode values, and compare Kubernetes objects and JSON by field', false)
      .option(...keysFlag),
  options(flags, args): DiffOptions {
    const [prefix = '', other, ...rest] = args
    const { from, to, keysOnly, exitCode: failsOnDifference } = flags
    if (rest.length > 0) {
      throw new UsageError('diff takes one prefix or two; --from and --to say where to read them')
    }
    if (from === undefined && to === undefined && (other === undefined || other === prefix)) {
      throw new UsageError(
        'diff needs --from or --to, or a second prefix: the cluster now is equal to itself',
      )
    }
    const separator = separatorOf(flags.separator)
    const level = { prefix: bytes(prefix), separator }
    const options = { level, from, to, keysOnly, failsOnDifference, ...decodeOptions(flags) }
    return other === undefined ? options : { ...options, ...pairOf(level, bytes(other)) }
  },
  async run(ctx, options) {
    const { keysOnly, failsOnDifference } = options
    const decode = (await decodingFor(ctx.files, options))?.decode
    const valueDiff = keysOnly ? undefined : await loadedValueDiff({ decode })
    let count = 0
    await withSource(ctx, options.from, (before) =>
      withSource(ctx, options.to, async (after) => {
        async function* rows(): AsyncGenerator<readonly Versions[]> {
          const { known, ...sides } = compared({ before, after }, options)
          for (const range of rangesOf(known)) {
            for await (const found of differences(sides, range, { keysOnly })) {
              count += found.length
              yield found.map(versionsOf)
            }
          }
        }
        const columns = changeColumns({ names, hasValues: !keysOnly, decode })
        await ctx.printRows(columns, rows(), writeChange(valueDiff, await ctx.loadPaint()))
      }),
    )
    if (count > 0 && failsOnDifference) throw new CommandError('', { exitCode: 7 })
  },
})

/** `/app` is that key, too; in `/app/` it is not, and then in neither. */
function pairOf(before: Level, prefix: Buffer): Pick<DiffOptions, 'before' | 'level'> {
  const sides = { before, level: { ...before, prefix } }
  const isBelow = [before, sides.level].some((level) => basis(level) === level.prefix)
  if (!isBelow) return sides
  const below = (level: Level): Level => ({ ...level, prefix: basis(level) })
  return { before: below(before), level: below(sides.level) }
}

const names = { '+': 'added', '-': 'removed', '~': 'changed' }

/** Both under the names of the newer side. An export says nothing about other keys. */
function compared(
  { before, after }: { before: Source; after: Source },
  { level, before: there = level }: DiffOptions,
) {
  const further = knownPart(before, there).prefix.subarray(there.prefix.length)
  const prefix = Buffer.concat([level.prefix, further])
  const known = knownPart(after, { ...level, prefix })
  if (there === level) return { known, before, after }
  const moved = relocated(before, { from: there.prefix, to: level.prefix })
  return { known, before: moved, after }
}

const versionsOf = ({ key, before, after }: Difference): Versions => ({
  ...{ key, before: before?.value, after: after?.value },
})

const loadedValueDiff = async (settings: { decode: Decode | undefined }): Promise<ValueDiff> =>
  (await import('../output/value-diff.js')).newValueDiff(settings)
