// This module parses one operation of `tsctl txn`. An operation is a line with the same syntax,
// validation and exit codes as the `put`, `get` or `del` command, but without global flags.

import type { DeepPartial, RequestOp } from '../../../protocol/etcd/gen/rpc.js'
import {
  argToBytes,
  type CommandContext,
  CommandError,
  type DefinedCommand,
  UsageError,
} from '../../command.js'
import { defaultFlagValues } from '../../command-line/arguments/declaration.js'
import { SyntaxProblem, tokenize } from '../../command-line/arguments/input-lines.js'
import { ParseError, parseCommandLine } from '../../command-line/arguments/parse.js'
import { collectFlags } from '../../command-line/resolve-command.js'
import { checkRequest } from '../../runtime/guards/request-checks.js'
import { checkUnconfirmed, type DelFlags, delCommand, parseDelOptions } from '../del.js'
import { type GetFlags, getCommand, parseGetOptions } from '../get.js'
import {
  buildPutRequest,
  fieldFlagNames,
  missingValueMessage,
  type PutFlags,
  parsePutOptions,
  putCommand,
} from '../put.js'
import { checkOperation, type LineReporter } from './line-checks.js'

export type Operation = DeepPartial<RequestOp>

/** Parses one operation, and throws etcdctl's errors if it is invalid. */
export async function parseOperation(
  ctx: CommandContext,
  line: string,
  report: LineReporter,
): Promise<Operation> {
  const [typedName = '', ...rest] = tokenizeLine(line)
  if (rest.length === 0) throw invalidInputError(`invalid txn compare request: ${line}`)
  // A prefix of the name is enough.
  const kind = operationKinds.find(({ name }) => typedName !== '' && name.startsWith(typedName))
  if (kind === undefined) throw invalidInputError(`invalid txn request: ${line}`)
  const allFlags = collectFlags(kind.command.declareArgs)
  try {
    const { command, ownFlags = [] } = kind
    const accepted = [...(command.origin?.flags ?? []), ...(ctx.isDropIn ? [] : ownFlags)]
    const parsed = parseCommandLine(
      rest,
      allFlags.filter(({ name }) => accepted.includes(name)),
    )
    const { values, positionals } = parsed
    checkOperation(line, positionals, report)
    if (!ctx.isDropIn) checkIgnoredFlags(ctx, values)
    await checkRequest(ctx, kind, parsed)
    return await kind.operation({ ...defaultFlagValues(allFlags), ...values }, positionals, ctx)
  } catch (error) {
    if (!(error instanceof ParseError)) throw error
    ctx.writeStderr(`${error.message}\n`)
    // The error of etcdctl repeats the line, but the text of a field may be a secret.
    const flag = error.unknownFlag?.name ?? ''
    if (!ctx.isDropIn && kind.name === 'put' && fieldFlagNames.includes(flag))
      throw invalidInputError(`txn cannot change a field; run put --${flag} as its own command`)
    throw invalidInputError(`invalid txn request: ${line}`)
  }
}

/** etcdctl accepts these flags of `get`, but prints the same without them. */
function checkIgnoredFlags(ctx: CommandContext, flags: Readonly<Record<string, unknown>>): void {
  if (flags.printValueOnly) {
    const advice = 'remove it, and take the values from -w json or -w jsonl'
    throw new UsageError(`txn: --print-value-only has no effect in a transaction; ${advice}`)
  }
  if (flags.countOnly && !ctx.out.format.isVerbatim)
    throw new UsageError(
      'txn: the result of --count-only is printed only with -w json or -w fields',
    )
  if (flags.stream) ctx.mistake('txn: --stream has no effect in a transaction')
}

function tokenizeLine(line: string): string[] {
  try {
    return tokenize(line)
  } catch (error) {
    if (error instanceof SyntaxProblem) throw invalidInputError(error.message)
    throw error
  }
}

const invalidInputError = (message: string): CommandError =>
  new CommandError(message, { code: 'invalidInput' })

interface OperationKind<Flags = Readonly<Record<string, unknown>>> {
  readonly name: string
  readonly command: DefinedCommand
  /** The flags that the operation accepts besides those of etcdctl. All others are unknown. */
  readonly ownFlags?: readonly string[]
  operation(
    flags: Flags,
    args: readonly string[],
    ctx: CommandContext,
  ): Operation | Promise<Operation>
}

// The cast is safe: the parser sets exactly the flags that the command declares, with their
// declared types.
const defineOperationKind = <Flags>(kind: OperationKind<Flags>): OperationKind => ({
  ...kind,
  operation: (values, args, ctx) => kind.operation(values as Flags, args, ctx),
})

const operationKinds: readonly OperationKind[] = [
  defineOperationKind<GetFlags>({
    name: 'get',
    command: getCommand,
    operation(flags, args, ctx) {
      const { request, countOnly, hasRevisionFilter } = parseGetOptions(flags, args)
      if (countOnly && hasRevisionFilter && !ctx.isDropIn)
        throw new UsageError("txn: etcd's count ignores a revision filter; use --keys-only")
      return { request_range: request }
    },
  }),
  defineOperationKind<PutFlags>({
    name: 'put',
    command: putCommand,
    operation(flags, args) {
      const options = parsePutOptions(flags, args)
      // The value cannot come from standard input, which may contain the transaction itself.
      if (options.value === undefined && !options.ignoreValue)
        throw new UsageError(missingValueMessage)
      return { request_put: buildPutRequest(options, argToBytes(options.value ?? '')) }
    },
  }),
  defineOperationKind<DelFlags>({
    name: 'del',
    command: delCommand,
    ownFlags: ['yes'],
    async operation(flags, args, ctx) {
      const options = parseDelOptions(flags, args)
      await checkUnconfirmed(ctx, options)
      return { request_delete_range: { ...options.range, prev_kv: options.prevKv } }
    },
  }),
]
