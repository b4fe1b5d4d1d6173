// `tsctl import <file>` writes the keys in a file or folder to the cluster. It accepts the output
// of `tsctl export` as well as common formats such as JSON, YAML, JSON Lines and `.env`. The file
// name `-` means standard input.

import { prefixRange } from '../../connection/key-range.js'
import { keyBelow } from '../../data/keyspace/import/destination.js'
import { type ImportInput, openInput } from '../../data/keyspace/import/open-input.js'
import { planImport, relocateInput } from '../../data/keyspace/import/plan-import.js'
import { argToBytes, type CommandContext, defineCommand, UsageError } from '../framework/command.js'
import {
  declarePlanFlags,
  executePlan,
  type PlanFlags,
  requireNonEmptySource,
} from '../framework/execute-plan.js'
import { parseSeparator, printNotices, withSource } from '../framework/sources.js'
import { displayText } from '../output/display-text.js'

export interface ImportOptions extends PlanFlags {
  file: string
  /**
   * The prefix that replaces the original prefix of the keys, or undefined to keep the keys as they
   * are.
   */
  toPrefix: Buffer | undefined
  /** Whether to skip keys that already exist (--if-absent). */
  onlyNew: boolean
  prune: boolean
  /** Whether an ordinary folder is read as one key for each file (--files). */
  acceptsPlainFolder: boolean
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
        .option('--files', 'read an ordinary folder: one key for each file', false)
        .option('--exit-code', 'with --dry-run: exit with code 7 if there are changes', false)
        .option('--separator <string>', 'separator that joins nested field names', '/'),
    ),
  options(flags, args): ImportOptions {
    const [file, ...rest] = args
    if (file === undefined || rest.length > 0)
      throw new UsageError('import needs one file name, or - for standard input')
    const { ifAbsent: onlyNew, files: acceptsPlainFolder, ...otherFlags } = flags
    const toPrefix = flags.toPrefix === undefined ? undefined : argToBytes(flags.toPrefix)
    return { ...otherFlags, file, toPrefix, onlyNew, acceptsPlainFolder }
  },
  async run(ctx, options) {
    const separator = parseSeparator(options.separator)
    const input = await openInput(ctx, { ...options, separator, isWholeState: options.prune })
    try {
      printNotices(ctx, input.source.notices)
      await importFrom(ctx, input, options)
    } finally {
      await input.source.close()
    }
  },
})

async function importFrom(ctx: CommandContext, input: ImportInput, options: ImportOptions) {
  const { prune, onlyNew, leases, toPrefix } = options
  const target = relocateInput(input, toPrefix)
  if (prune) await requirePrunable(input, target.directory.prefix)
  const connection = await ctx.connect({ isSpread: true })
  await withSource(ctx, undefined, async (current) => {
    const changes = await planImport({ current, input, target }, { prune, onlyNew, leases })
    const ttlOf = (lease: bigint) => input.source.ttlOf(lease)
    await executePlan(
      ctx,
      { targetName: current.name, connection, changes, fetchLeaseTtl: ttlOf },
      options,
    )
  })
}

/** Throws if --prune with this input would probably delete keys by mistake. */
async function requirePrunable({ source, kind }: ImportInput, prefix: Buffer): Promise<void> {
  const { name, directory, keyCount } = source
  if (prefix.length === 0) {
    if (kind === 'export')
      throw new UsageError('--prune needs a prefix: without one it could delete every key')
    const reason = 'only an export can show that it is complete'
    throw new UsageError(`${name}: --prune needs --to-prefix, because ${reason}`, 1)
  }
  await requireNonEmptySource({ name, countKeys: async () => [keyCount] }, directory)
  if (kind === 'keyList') {
    // With --to-prefix app, the key app/a becomes app/app/a, and the original would be deleted.
    const [doubledCount] = await source.countKeys([prefixRange(keyBelow(directory, prefix))])
    if (doubledCount === 0) return
    const problem = `its keys already start with ${displayText(prefix)}, which would be added again`
    throw new UsageError(`${name}: ${problem}; use the output of \`tsctl export\``, 1)
  }
  if (kind === 'export' || keyCount > 1) return
  // The output of a failed command, such as `Error: no leader`, is often valid YAML or JSON.
  for await (const kvs of source.keyValues(prefixRange(prefix))) {
    if (!kvs.some(({ key }) => /^(error|fatal)$/i.test(`${key.subarray(prefix.length)}`))) continue
    throw new UsageError(`${name} holds only an error message, and may be incomplete`, 1)
  }
}
