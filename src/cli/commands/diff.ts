// `diff [prefix] [other-prefix]` compares two sources of keys, such as the current cluster, an
// older revision, a backup or another cluster. It can also compare the keys under two prefixes.

import { matchKeys } from '../../data/keyspace/import/key-set.js'
import {
  childPrefix,
  coveredDirectory,
  directoryRanges,
  type KeyDirectory,
} from '../../data/keyspace/key-directory.js'
import { KeySample } from '../../data/keyspace/key-sample.js'
import { compareSources, type Difference } from '../../data/keyspace/plans/compare.js'
import { withReplacedPrefix } from '../../data/keyspace/plans/plan.js'
import { readRanges } from '../../data/keyspace/sources/read-ranges.js'
import type { Source } from '../../data/keyspace/sources/source.js'
import type { SourceSpec } from '../../data/keyspace/sources/source-spec.js'
import { ExitCode } from '../../platform/process/exit-codes.js'
import { argToBytes, CommandError, CommandExit, defineCommand, UsageError } from '../command.js'
import { anyPrefix } from '../command-line/arguments/flag-values.js'
import { decodeFlags } from '../command-line/flags/decode-flags.js'
import { forceFlag, inputFormatFlag, listsFlag } from '../command-line/flags/input-flags.js'
import { separatorFlag } from '../command-line/flags/source-flag.js'
import { changeColumns, createChangeWriter, noChanges } from '../output/changes/change-rows.js'
import { loadValueComparer } from '../output/changes/load-comparer.js'
import type { ValueChange } from '../output/changes/value-change.js'
import { changeRetention } from '../output/selection/key-retention.js'
import { displayText } from '../output/text/display-text.js'
import { checkHasKeys } from '../runtime/guards/empty-sources.js'
import { type NamedKeys, type Side, withSide } from '../runtime/sources/diff-sides.js'
import { folderPrefixFlag, parseFolder } from '../runtime/sources/folder-flags.js'
import { parseSourceFlag } from '../runtime/sources/sources.js'

export interface DiffOptions extends Pick<Side, 'format' | 'lists' | 'force'> {
  /** The prefix on the new side, and also on the old side unless `before` is set. */
  directory: KeyDirectory
  /** The prefix on the old side. It is set only if two prefixes were given. */
  before?: KeyDirectory
  /** The old side, or undefined for the current state of the cluster. */
  from: SourceSpec | undefined
  /** The new side, or undefined for the current state of the cluster. */
  to: SourceSpec | undefined
  /** The prefix for the keys of a file that is not an export, as `import --to-prefix` sets it. */
  filePrefix: Buffer | undefined
  /** Whether an ordinary folder is read as one key for each file (--files). */
  acceptsPlainFolder: boolean
  keysOnly: boolean
  /** Whether to exit with code 7 if there is a difference. */
  failsOnDifference: boolean
}

export const diffCommand = defineCommand({
  isPaged: true,
  declareArgs: (command) =>
    command
      .argument('[prefix]', 'prefix')
      .argument('[other-prefix]', 'prefix')
      .option(
        '--from <source>',
        'state to compare from: a revision, a backup (FILE@REV), a file to import, or a cluster',
        parseSourceFlag,
      )
      .option(
        '--to <source>',
        "state to compare to, written like --from; both default to the cluster's current keys",
        parseSourceFlag,
      )
      .option('--files', 'read a folder of plain files, not an export: each file is one key', false)
      .option(
        '--file-prefix <prefix>',
        'prefix to add to the keys of a --from or --to file, like `import --to-prefix`',
        anyPrefix,
      )
      .option('--to-prefix <prefix>', 'same as --file-prefix', anyPrefix)
      .option(...inputFormatFlag)
      .option(...listsFlag)
      .option(...forceFlag)
      .option('--keys-only', 'print only the keys that differ', false)
      .option('--exit-code', 'exit with code 7 if there are differences', false)
      .option(...folderPrefixFlag)
      .option(...separatorFlag)
      .add(decodeFlags('decode values, and compare Kubernetes objects and JSON by field')),
  options(flags, args): DiffOptions {
    const [prefix = '', otherPrefix] = args
    const { from, to, keysOnly, exitCode: failsOnDifference } = flags
    if (
      from === undefined &&
      to === undefined &&
      (otherPrefix === undefined || otherPrefix === prefix)
    ) {
      throw new UsageError(
        'diff needs --from or --to, or a second prefix: there is nothing to compare with',
      )
    }
    if (flags.filePrefix !== undefined && flags.toPrefix !== undefined) {
      throw new UsageError('--to-prefix is another name for --file-prefix; use only one')
    }
    const filePrefix = flags.filePrefix ?? flags.toPrefix
    const directory = parseFolder(prefix, flags)
    const options = {
      directory,
      from,
      to,
      filePrefix: filePrefix === undefined ? undefined : argToBytes(filePrefix),
      acceptsPlainFolder: flags.files,
      format: flags.format,
      lists: flags.lists,
      force: flags.force,
      keysOnly,
      failsOnDifference,
    }
    return otherPrefix === undefined
      ? options
      : { ...options, ...pairPrefixes(directory, parseFolder(otherPrefix, flags).prefix) }
  },
  formats: 'rows',
  async rows({ keysOnly }) {
    const comparer = keysOnly ? undefined : await loadValueComparer()
    return { columns: changeColumns({ names: changeNames, comparer }) }
  },
  countFlags: ['count-only'],
  sorting: { defaultField: 'key' },
  extraArgAdvice: 'pass a revision or a file with --from',
  async run(ctx, options) {
    const { keysOnly, failsOnDifference } = options
    const { decode, decodeForDisplay } = (await ctx.out.loadDecoder()) ?? {}
    const comparer = keysOnly ? undefined : await loadValueComparer(decodeForDisplay)
    let count = 0
    const { directory, filePrefix: toPrefix, acceptsPlainFolder, format, lists, force } = options
    const fileOptions = { toPrefix, acceptsPlainFolder, format, lists, force }
    const newSide = { spec: options.to, directory, ...fileOptions }
    const oldSide = { ...newSide, spec: options.from, directory: options.before ?? directory }
    await withSide(ctx, oldSide, (before, oldKeys) =>
      withSide(ctx, newSide, async (after, newKeys) => {
        const { isDrift, ignored } = createDriftFilter({ oldKeys, newKeys }, options)
        async function* rows(): AsyncGenerator<readonly ValueChange[]> {
          const { commonDirectory, ...sides } = alignSources({ before, after }, options)
          const batches = readRanges([before, after], directoryRanges(commonDirectory), (range) =>
            compareSources(sides, range, { keysOnly }),
          )
          for await (const differences of batches)
            yield differences.filter(isDrift).map(toValueChange)
        }
        const columns = changeColumns({ names: changeNames, comparer, decode })
        const list = { ...noChanges, retention: changeRetention }
        count = await ctx.out.printRows(columns, rows(), createChangeWriter(comparer), list)
        if (ignored.count > 0) {
          const problem =
            'files named .* or *~ are ignored, so these keys are not compared: ' +
            ignored.format(displayText)
          if (!force) throw new CommandError(`${problem} (--force accepts that)`)
          ctx.warning(problem)
        }
        if (count > 0) return
        const sides = [
          { source: before, directory: coveredDirectory(before, oldSide.directory) },
          { source: after, directory: coveredDirectory(after, directory) },
        ]
        // A cluster counts its keys faster than a file, and one side with keys ends the check.
        if (after.liveCluster && !before.liveCluster) sides.reverse()
        await checkHasKeys(ctx, sides, { mayBeEmpty: !failsOnDifference })
      }),
    )
    if (count > 0 && failsOnDifference) throw new CommandExit(ExitCode.conditionNotMet)
  },
})

/**
 * Returns the two prefixes to compare. The prefix `/app` includes the key `/app` itself, whereas
 * `/app/` includes only the keys below it. If either prefix ends with the separator, the other one
 * is made to end with it too, so that both sides are treated alike.
 */
function pairPrefixes(
  before: KeyDirectory,
  prefix: Buffer,
): Pick<DiffOptions, 'before' | 'directory'> {
  const sides = { before, directory: { ...before, prefix } }
  const excludesOwnKey = [before, sides.directory].some(
    (directory) => childPrefix(directory) === directory.prefix,
  )
  if (!excludesOwnKey) return sides
  const childrenOnly = (directory: KeyDirectory): KeyDirectory => ({
    ...directory,
    prefix: childPrefix(directory),
  })
  return { before: childrenOnly(before), directory: childrenOnly(sides.directory) }
}

const changeNames = { '+': 'added', '-': 'removed', '~': 'changed' }

/**
 * Returns the two sources, with the old side's keys moved to the new side's prefix, and the prefix
 * that both cover. An export may cover only part of the requested prefix.
 */
function alignSources(
  { before, after }: { before: Source; after: Source },
  { directory, before: oldDirectory = directory }: DiffOptions,
) {
  const suffix = coveredDirectory(before, oldDirectory).prefix.subarray(oldDirectory.prefix.length)
  const prefix = Buffer.concat([directory.prefix, suffix])
  const commonDirectory = coveredDirectory(after, { ...directory, prefix })
  if (oldDirectory === directory) return { commonDirectory, before, after }
  const relocatedSource = withReplacedPrefix(before, {
    from: oldDirectory.prefix,
    to: directory.prefix,
  })
  return { commonDirectory, before: relocatedSource, after }
}

/**
 * Returns a filter that drops the keys which one side lacks, but names without a value, because
 * `import` leaves those as they are.
 */
function createDriftFilter(
  { oldKeys, newKeys }: { oldKeys: NamedKeys; newKeys: NamedKeys },
  { directory, before: { prefix: oldPrefix } = directory }: DiffOptions,
) {
  const ignored = new KeySample()
  const matchNamed = ({ untouchedKeys, isIgnoredKey }: NamedKeys) => {
    const isUntouched = matchKeys(untouchedKeys)
    return (key: Buffer): boolean => {
      if (!isIgnoredKey?.(key)) return isUntouched(key)
      ignored.add(key)
      return true
    }
  }
  const isNamedBefore = matchNamed(oldKeys)
  const isNamedAfter = matchNamed(newKeys)
  const toOldKey = (key: Buffer): Buffer =>
    Buffer.concat([oldPrefix, key.subarray(directory.prefix.length)])
  const isDrift = ({ key, before, after }: Difference): boolean =>
    (before !== undefined || !isNamedBefore(toOldKey(key))) &&
    (after !== undefined || !isNamedAfter(key))
  return { isDrift, ignored }
}

const toValueChange = ({ key, before, after }: Difference): ValueChange => ({
  key,
  before: before?.value,
  after: after?.value,
})
