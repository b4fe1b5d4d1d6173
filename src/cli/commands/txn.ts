// `tsctl txn` runs one transaction, specified by --if, --then and --else or read from standard
// input. The input has three sections, each ended by an empty line: the comparisons, the operations
// to run if all of them succeed, and the operations to run otherwise.
//
//   mod("key1") > "0"
//
//   put key1 "overwrote-key1"
//
//   put key1 "created-key1"
//   put key2 "some extra key"

import { ExitCode } from '../../platform/process/exit-codes.js'
import { type CommandContext, CommandExit, defineCommand, etcdctl, UsageError } from '../command.js'
import type { ArgsDeclaration, FlagsOf } from '../command-line/arguments/declaration.js'
import { parseCompare, parseCompareFlag } from './txn/compare.js'
import { TxnInput } from './txn/input.js'
import { checkCompare, createReporter } from './txn/line-checks.js'
import { parseOperation } from './txn/operation.js'

type TxnFlags = FlagsOf<typeof declareFlags>

export interface TxnOptions {
  /** Whether to prompt for each section. */
  interactive: boolean
  /**
   * The transaction from --if, --then and --else, or undefined if it is read from standard input.
   */
  fromFlags:
    | { compares: readonly string[]; success: readonly string[]; failure: readonly string[] }
    | undefined
}

const declareFlags = (command: ArgsDeclaration) =>
  command
    .option('-i, --interactive', 'prompt for each section of the transaction', false)
    .option(
      '--if <compare>',
      'comparison such as value("k") = "v"; standard input is then not read (repeatable)',
      appendValue,
      [],
    )
    .option('--then <request>', 'operation to run if all comparisons succeed', appendValue, [])
    .option(
      '--else <request>',
      'operation to run if a comparison fails; without --else, the exit code is then 7',
      appendValue,
      [],
    )

export const txnCommand = defineCommand({
  origin: etcdctl('interactive'),
  declareArgs: declareFlags,
  options: parseTxnOptions,
  outcome: { kind: 'txn' },
  isCheck: ({ fromFlags }) => fromFlags !== undefined,
  async run(ctx, options) {
    const { interactive, fromFlags } = options
    if (fromFlags !== undefined && interactive)
      ctx.mistake('--interactive has no effect with --then')
    if (fromFlags !== undefined) return runFromFlags(ctx, fromFlags)
    const { kv } = await ctx.connect()
    const input = new TxnInput(ctx, interactive ? undefined : notice)
    const report = createReporter(ctx, input)
    const promptAndReadSection = async <T>(
      title: string,
      parseLine: (line: string) => T | Promise<T>,
    ) => {
      if (interactive) await ctx.out.write(`${title}:\n`)
      return input.readSection(parseLine)
    }
    const parseOperationLine = (line: string) => parseOperation(ctx, line, report)
    const request = {
      compare: await promptAndReadSection('compares', (line) => {
        checkCompare(line, report)
        return parseCompare(line)
      }),
      success: await promptAndReadSection('success requests (get, put, del)', parseOperationLine),
      failure: await promptAndReadSection('failure requests (get, put, del)', parseOperationLine),
    }
    if (request.compare.length + request.success.length === 0 && request.failure.length > 0)
      report.ignored('the failure requests can never run; each empty line ends a section')
    if (await input.hasRest())
      report.ignored('text follows the third section; each empty line ends a section')
    // As in etcdctl, the default timeout does not apply.
    const call = ctx.globals.isCommandTimeoutSet ? ctx.commandTimeout() : {}
    await ctx.out.print({ kind: 'txn', response: await kv.txn(request, call) })
  },
})

const notice =
  'reading comparisons, success requests and failure requests from standard input; ' +
  'an empty line ends each of them, and -i adds prompts'

const appendValue = (text: string, previous: readonly string[] | undefined): readonly string[] => [
  ...(previous ?? []),
  text,
]

function parseTxnOptions(flags: TxnFlags, args: readonly string[]): TxnOptions {
  if (args.length > 0) throw new UsageError('txn command does not accept argument')
  const { interactive, if: compares = [], then: success = [], else: failure = [] } = flags
  if (compares.length + success.length + failure.length === 0) {
    return { interactive, fromFlags: undefined }
  }
  if (success.length === 0) throw new UsageError('txn: --if and --else require --then')
  return { interactive, fromFlags: { compares, success, failure } }
}

async function runFromFlags(
  ctx: CommandContext,
  { compares, success, failure }: NonNullable<TxnOptions['fromFlags']>,
): Promise<void> {
  const reporterFor = (flag: string) => createReporter(ctx, { flag })
  const parseOperations = async (lines: readonly string[], flag: string) => {
    const parsed = []
    for (const line of lines) parsed.push(await parseOperation(ctx, line, reporterFor(flag)))
    return parsed
  }
  for (const line of compares) checkCompare(line, reporterFor('--if'))
  const request = {
    compare: compares.map(parseCompareFlag),
    success: await parseOperations(success, '--then'),
    failure: await parseOperations(failure, '--else'),
  }
  const { kv } = await ctx.connect()
  const response = await kv.txn(request, ctx.commandTimeout())
  await ctx.out.print({ kind: 'txn', response })
  if (!response.succeeded && failure.length === 0) throw new CommandExit(ExitCode.conditionNotMet)
}
