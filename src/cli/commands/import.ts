// `tsctl import <file>` writes the keys in a file or folder to the cluster. It accepts the output
// of `tsctl export` as well as common formats such as JSON, YAML, JSON Lines and `.env`. The file
// name `-` means standard input.

import { createMistakeReporter } from '../../data/documents/likely-mistakes.js'
import {
  type ImportInput,
  type InputOptions,
  openInput,
} from '../../data/keyspace/import/open-input.js'
import {
  type NotableKeys,
  planImport,
  relocateInput,
} from '../../data/keyspace/import/plan-import.js'
import {
  checkHasValues,
  checkPrunePlan,
  requirePrunableInput,
} from '../../data/keyspace/import/prune-guards.js'
import { argToBytes, type CommandContext, defineCommand, UsageError } from '../command.js'
import { anyPrefix } from '../command-line/arguments/flag-values.js'
import { requireOneArg } from '../command-line/arguments/text-argument.js'
import { forceFlag, inputFormatFlag, listsFlag } from '../command-line/flags/input-flags.js'
import { displayText } from '../output/text/display-text.js'
import { checkPrunedDestination } from '../runtime/guards/pruned-destination.js'
import {
  declarePlanFlags,
  executePlan,
  type PlanFlags,
  planFormats,
  planRows,
} from '../runtime/plans/execute-plan.js'
import { openDestination } from '../runtime/sources/destination.js'
import { parseSeparator, reportInputMistakes, withSource } from '../runtime/sources/sources.js'

export interface ImportOptions extends PlanFlags, Pick<InputOptions, 'format' | 'lists' | 'force'> {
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
    command
      .argument('<file>', 'path')
      .option(
        '--to-prefix <prefix>',
        'write the keys under this prefix instead of the original',
        anyPrefix,
      )
      .option('--if-absent', 'skip keys that already exist', false)
      .option('--prune', 'delete keys under the prefix that are not in the file', false)
      .option('--files', 'read a folder of plain files, not an export: each file is one key', false)
      .option(...inputFormatFlag)
      .option(...listsFlag)
      .option(...forceFlag)
      .option('--separator <string>', 'separator that joins nested field names', '/')
      .add(declarePlanFlags),
  options(flags, args): ImportOptions {
    const file = requireOneArg(args, 'import needs one file name, or - for standard input')
    const { ifAbsent: onlyNew, files: acceptsPlainFolder, ...otherFlags } = flags
    const toPrefix = flags.toPrefix === undefined ? undefined : argToBytes(flags.toPrefix)
    return { ...otherFlags, file, toPrefix, onlyNew, acceptsPlainFolder }
  },
  formats: planFormats,
  outcome: planRows,
  async run(ctx, options) {
    const separator = parseSeparator(options.separator)
    const input = await openInput(ctx, { ...options, separator, isWholeState: options.prune })
    try {
      reportInputMistakes(ctx, input.source, options)
      await importFrom(ctx, input, options)
    } finally {
      await input.source.close()
    }
  },
})

async function importFrom(ctx: CommandContext, input: ImportInput, options: ImportOptions) {
  const { prune, onlyNew, leases = 'skip', toPrefix, force, yes } = options
  const { name, keyCount } = input.source
  const shortfall = keyCount === 0 && !prune ? `${name} has no keys` : undefined
  if (shortfall !== undefined) ctx.mistake(shortfall)
  let { isSuspicious } = input
  const report = createMistakeReporter(options, (message) => {
    isSuspicious = true
    ctx.warning(message)
  })
  const target = relocateInput(input, toPrefix)
  if (prune && input.kind === 'export' && target.directory.prefix.length === 0)
    throw new UsageError('--prune needs a prefix: without one it could delete every key')
  if (prune) await requirePrunableInput(input, target.directory.prefix, report)
  function checkDestination(): void {
    // A job that passes --force for its input must keep the guard against an unset variable.
    if (!prune || (force && !isSuspicious) || toPrefix === undefined) return
    const typed = { ...target.directory, prefix: toPrefix }
    checkPrunedDestination({ typed, name: '--to-prefix', yes, isForceUsed: force })
  }
  // This refusal offers --force, so it must follow that of names which repeat the prefix.
  if (!input.ambiguousKeys?.some(({ repeatsPrefix }) => repeatsPrefix)) checkDestination()
  await checkHasValues(input, report)
  const destination = await openDestination(ctx, undefined, { isSpread: true })
  await withSource(ctx, destination, async (current) => {
    let notableKeys: NotableKeys | undefined
    const changes = await planImport(
      { current, input, target },
      { prune, onlyNew, leases },
      (keys) => {
        notableKeys = keys
      },
    )
    if (prune) await checkPrunePlan({ input, changes }, report)
    checkDestination()
    const ttlOf = (lease: bigint) => input.source.ttlOf(lease)
    const plan = {
      destination,
      changes,
      shortfall,
      fetchLeaseTtl: ttlOf,
      lacksTtls: input.kind !== 'export',
      prunesLeasedKeys: prune && input.kind === 'export',
      keepsKubernetesObjects: !force,
      printNotices: () => notableKeys && reportNotableKeys(ctx, notableKeys, options),
    }
    await executePlan(ctx, plan, options)
  })
}

function reportNotableKeys(ctx: CommandContext, keys: NotableKeys, { force }: ImportOptions): void {
  const messages = [
    [
      keys.keepingLease,
      'Warning: the import leaves these keys unchanged, so they keep their leases and will expire',
    ],
    [keys.ignored, 'files named .* or *~ are ignored, so these keys are not pruned'],
  ] as const
  for (const [sample, message] of messages) {
    if (sample.count > 0)
      ctx[force ? 'warning' : 'mistake'](`${message}: ${sample.format(displayText)}`)
  }
}
