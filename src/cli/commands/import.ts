// `tsctl import <file>` writes the keys in a file or folder to the cluster. It accepts the output
// of `tsctl export` as well as common formats such as JSON, YAML, JSON Lines and `.env`. The file
// name `-` means standard input.

import type { KeyRange } from '../../connection/key-range.js'
import {
  compareToRange,
  createExportSource,
  type ExportSource,
} from '../../data/keyspace/export-source.js'
import {
  destinationPrefix,
  directoryRanges,
  type KeyDirectory,
} from '../../data/keyspace/key-directory.js'
import { batchKeysMax, createKeyValue, decodeKeyValues } from '../../data/keyspace/key-values.js'
import {
  type ClosableText,
  openExport,
  openExportFromBuffer,
} from '../../data/keyspace/open-export.js'
import {
  type DesiredSource,
  type PlanItem,
  type PlanRules,
  planChange,
  planSync,
  withReplacedPrefix,
} from '../../data/keyspace/plan.js'
import type { Source } from '../../data/keyspace/source.js'
import { encodeRangeResponse } from '../../protocol/etcd/key-value-view.js'
import { argToBytes, type CommandContext, defineCommand, UsageError } from '../framework/command.js'
import {
  declarePlanFlags,
  executePlan,
  type PlanFlags,
  pinRevision,
  requireNonEmptySource,
} from '../framework/execute-plan.js'
import { decodeTextFile } from '../framework/file-text.js'
import { parseSeparator, withSource } from '../framework/sources.js'
import { destinationDirectory, keyBelow } from './import/destination.js'
import type { ImportEntry } from './import/document.js'

export interface ImportOptions extends PlanFlags {
  file: string
  /**
   * The prefix that replaces the original prefix of the keys, or undefined to keep the keys as they
   * are.
   */
  toPrefix: string | undefined
  /** Whether to skip keys that already exist (--if-absent). */
  onlyNew: boolean
  prune: boolean
  /**
   * The separator that joins nested field names. It does not apply to an export, which records its
   * own.
   */
  separator: string
}

export const importCommand = defineCommand({
  declareArgs: (command) =>
    declarePlanFlags(
      command
        .argument('<file>')
        .option('--to-prefix <prefix>', 'write the keys under this prefix instead of the original')
        .option('--if-absent', 'skip keys that already exist', false)
        .option('--prune', 'delete keys under the prefix that are not in the file', false)
        .option('--separator <string>', 'separator that joins nested field names', '/'),
    ),
  options(flags, args): ImportOptions {
    const [file, ...rest] = args
    if (file === undefined || rest.length > 0)
      throw new UsageError('import needs one file name, or - for standard input')
    const { ifAbsent: onlyNew, ...otherFlags } = flags
    return { ...otherFlags, file, onlyNew }
  },
  async run(ctx, options) {
    const input = await openInput(ctx, options)
    try {
      await importFrom(ctx, input, options)
    } finally {
      await input.close()
    }
  },
})

async function importFrom(ctx: CommandContext, input: ExportSource, options: ImportOptions) {
  const { prune, onlyNew, leases, toPrefix } = options
  const { directory, keyCount } = input
  const { prefix: from, separator } = directory
  const to =
    toPrefix === undefined ? from : destinationPrefix(from, argToBytes(toPrefix), separator)
  if (prune && to.length === 0) {
    throw new UsageError('--prune needs a prefix: without one it could delete every key')
  }
  if (prune)
    await requireNonEmptySource({ name: input.name, countKeys: async () => [keyCount] }, directory)
  const connection = await ctx.connect({ isSpread: true })
  await withSource(ctx, undefined, async (current) => {
    const relocatedInput = to.equals(from) ? input : withReplacedPrefix(input, { from, to })
    const ranges = directoryRanges({ prefix: to, separator })
    // Pin the revision, so that all later reads see the same state of the cluster. Without --prune,
    // do so by reading just one of the file's keys, because the prefix may contain millions of
    // other keys.
    await pinRevision(current, prune ? ranges : await findFirstKeyRange(relocatedInput, ranges))
    const rules = { prune, onlyNew, leases }
    const sides = { current, desired: relocatedInput }
    const changes = (): AsyncIterable<readonly PlanItem[]> =>
      prune
        ? planSync(sides, ranges, rules)
        : planChangesWithoutPruning({ ...sides, count: keyCount }, ranges, rules)
    const ttlOf = (lease: bigint) => input.ttlOf(lease)
    await executePlan(
      ctx,
      { targetName: current.name, connection, changes, fetchLeaseTtl: ttlOf },
      options,
    )
  })
}

/** Returns a range for only the first key of `input`, or no range if it has no keys. */
async function findFirstKeyRange(
  input: DesiredSource,
  ranges: readonly KeyRange[],
): Promise<KeyRange[]> {
  for (const range of ranges) {
    for await (const [kv] of input.keyValues(range)) {
      if (kv !== undefined) return [{ key: kv.key, range_end: Buffer.alloc(0) }]
    }
  }
  return []
}

/** Opens the input, whatever its format. */
async function openInput(ctx: CommandContext, options: ImportOptions): Promise<ExportSource> {
  const { file, prune } = options
  const separator = parseSeparator(options.separator)
  const toPrefix = argToBytes(options.toPrefix ?? '')
  const name = file === '-' ? 'standard input' : file
  const pipedBytes = await readIfPipe(ctx, file)
  // --prune requires an export, because only an export records that it is complete.
  const openOtherFormat = prune
    ? undefined
    : async (text: ClosableText) =>
        (await import('./import/json-lines.js')).openJsonLines(text, toPrefix)
  const exportFile =
    pipedBytes === undefined
      ? await openExport(file, { files: ctx.files, mayLackFiles: !prune, openOtherFormat })
      : await openExportFromBuffer(name, pipedBytes, openOtherFormat)
  if (exportFile !== undefined) return exportFile
  // The remaining formats are read into memory in full.
  const text = decodeTextFile(pipedBytes ?? (await ctx.files.readFile(file)), name)
  if (pipedBytes !== undefined && text.trim() === '') {
    throw new UsageError(`${name}: the input is empty; did the previous command fail?`, 1)
  }
  if (prune) {
    // A file that is not an export might be truncated, or might be the error output of a failed
    // command. --prune would then delete keys that should stay.
    const problem = '--prune needs a file from `tsctl export`; other files may be incomplete'
    throw new UsageError(`${name}: ${problem}`, 1)
  }
  const { isGetJsonOutput, parseEntries } = await import('./import/entries.js')
  const entries = await parseEntries(text, { file: name, separator: options.separator })
  // `get -w json` omits an empty value, so it looks the same as one that --keys-only left out.
  const isAllEmpty = entries.length > 0 && entries.every(({ value }) => value.length === 0)
  if (isAllEmpty && isGetJsonOutput(text))
    ctx.warn(`Warning: ${name}: all values are empty; was it written with --keys-only?\n`)
  const directory = destinationDirectory(toPrefix, separator)
  const relocated = entries.map((entry) => ({ ...entry, key: keyBelow(directory, entry.key) }))
  return createInMemoryExport(name, relocated, directory)
}

/**
 * Returns the content of input that can be read only once (standard input, or the pipe of
 * `<(command)`), and undefined for other files.
 */
async function readIfPipe(ctx: CommandContext, file: string): Promise<Buffer | undefined> {
  if (file === '-') return ctx.readStdin()
  const stats = await ctx.files.stat(file)
  const isPipe = stats !== undefined && !stats.isFile && !stats.isDirectory
  return isPipe ? ctx.files.readFile(file) : undefined
}

/**
 * Presents parsed entries as an export. They are held as encoded bytes, because objects would use
 * ten times as much memory.
 */
function createInMemoryExport(
  name: string,
  entries: ImportEntry[],
  directory: KeyDirectory,
): ExportSource {
  const messages = encodeSortedBatches(entries, name)
  return createExportSource({
    name,
    directory,
    revision: 0,
    keyCount: entries.length,
    ttls: new Map(),
    close: async () => undefined,
    async *keyValues(range) {
      for (const message of messages)
        yield* decodeKeyValues(message, ({ key }) => compareToRange(key, range) === 0)
    },
  })
}

/** Sorts the entries by key, rejects duplicates, and encodes the entries in batches. */
function encodeSortedBatches(entries: ImportEntry[], name: string): Buffer[] {
  entries.sort((a, b) => a.key.compare(b.key) || a.line - b.line)
  const duplicate = entries.find(({ key }, index) => entries[index - 1]?.key.equals(key))
  if (duplicate !== undefined) {
    throw new UsageError(`${name}, line ${duplicate.line}: ${duplicate.key} appears twice`, 1)
  }
  const messages: Buffer[] = []
  for (let index = 0; index < entries.length; index += batchKeysMax) {
    messages.push(
      encodeRangeResponse(entries.slice(index, index + batchKeysMax).map(createKeyValue)),
    )
  }
  return messages
}

/**
 * If the input has at least this many keys, the import first checks whether the target ranges are
 * empty, which makes the per-key lookups unnecessary.
 */
const emptinessCheckKeysMin = 100_000

/**
 * Yields the changes to write, in file order (which need not be key order). Only the keys in the
 * file are looked up, because the cluster may have millions of others.
 */
async function* planChangesWithoutPruning(
  {
    current,
    desired: input,
    count,
  }: { current: Pick<Source, 'get' | 'countKeys'>; desired: DesiredSource; count: number },
  ranges: readonly KeyRange[],
  rules: PlanRules,
): AsyncGenerator<readonly PlanItem[], void, undefined> {
  const isTargetEmpty =
    count >= emptinessCheckKeysMin &&
    (await current.countKeys(ranges)).every((keyCount) => keyCount === 0)
  for (const range of ranges) {
    for await (const kvs of input.keyValues(range, { detail: 'values' })) {
      for (let index = 0; index < kvs.length; index += batchKeysMax) {
        const batch = kvs.slice(index, index + batchKeysMax)
        const existingKvs = isTargetEmpty ? [] : await current.get(batch.map(({ key }) => key))
        const changes: PlanItem[] = []
        for (const [batchIndex, after] of batch.entries()) {
          const before = existingKvs[batchIndex]
          if (before?.value.equals(after.value)) continue
          changes.push(planChange({ key: after.key, before, after }, rules))
        }
        yield changes
      }
    }
  }
}
