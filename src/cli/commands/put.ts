// `tsctl put <key> [<value>]` stores one key. If the value is omitted, all of standard input is
// used as the value, so `cat file | tsctl put k` keeps binary files intact.
import { isRegularFile } from '../../platform/small-file.js'
import type { DeepPartial, PutRequest } from '../../protocol/etcd/gen/rpc.js'
import type { ArgsDeclaration, FlagsOf } from '../framework/arguments/declaration.js'
import {
  parseBool,
  parseInt64,
  parseShortDurationMs,
  ValueError,
  withKind,
} from '../framework/arguments/flag-values.js'
import {
  argToBytes,
  type CommandContext,
  type CommandLine,
  defineCommand,
  goQuote,
  parseLeaseId,
  UsageError,
} from '../framework/command.js'
import { showsHints } from '../framework/hints/shows-hints.js'
import type { PutCondition } from './put/conditional.js'

export type PutFlags = FlagsOf<typeof declareFlags>

export interface PutOptions {
  key: string
  value: string | undefined // If undefined, the value is read from standard input.
  leaseId: bigint
  prevKv: boolean
  ignoreValue: boolean
  ignoreLease: boolean
  /** The conditions that the key must meet for the put to take effect. */
  condition: PutCondition
  /** The TTL of a lease to grant for this key, or undefined to grant none. */
  ttlSeconds: number | undefined
  /** Extra arguments after the value, which etcdctl ignores. */
  ignoredArgs?: readonly string[]
  /** The command given with --while. The key exists for as long as the command runs. */
  command?: readonly string[]
}

const declareFlags = (command: ArgsDeclaration) =>
  command
    .argument('<key>', 'key')
    .argument('[value]')
    .option('--lease <string>', 'lease ID in hexadecimal to attach to the key', '0')
    .option('--prev-kv', 'print the previous key and value', false)
    .option('--ignore-value', 'keep the current value', false)
    .option('--ignore-lease', 'keep the current lease', false)
    .option('--if-absent', 'write only if the key does not exist; else exit with code 7', false)
    .option(
      '--if-rev <revision>',
      'write only if the key was last modified at this revision',
      parseInt64,
    )
    .option('--if-value <string>', 'write only if the key has this value')
    .option('--ttl <duration>', 'delete the key after this time: 30s, 5m', parseTtlSeconds)
    .option(
      '--while',
      'create the key, run a command, then delete the key: put <key> <value> --while -- command',
      withKind('childCommand', parseBool),
    )
    .conflicts(
      ['lease', 'prev-kv', 'ignore-value', 'ignore-lease', 'if-rev', 'if-value'],
      'creates a new key with its own lease',
    )

export const putCommand = defineCommand({
  declareArgs: declareFlags,
  options: parsePutOptions,
  outcome: { kind: 'put' },
  isLongRunning: ({ command }) => command !== undefined,
  async run(ctx, options) {
    const { command, key, value } = options
    if (command !== undefined && value !== undefined) {
      const { putWhile } = await import('./put/while.js')
      const { ttlSeconds = 10 } = options
      return putWhile(ctx, { key, value, ttlSeconds, command })
    }
    const request = buildPutRequest(options, await readValueToStore(ctx, options))
    const budget = ctx.startCommandTimeout()
    const connection = await ctx.connect()
    const { condition, ttlSeconds, ignoredArgs } = options
    if (ignoredArgs !== undefined && ctx.stderr.isTTY) {
      const advice = ignoredArgs.some((arg) => arg.startsWith('--'))
        ? 'flags must come before the `--`'
        : 'a value with spaces needs quotes'
      ctx.warning(`extra arguments ignored: ${ignoredArgs.join(' ')}; ${advice}`)
    }
    const { isAbsent, revision, value: expected } = condition
    const isSimplePut =
      !isAbsent && [revision, expected, ttlSeconds].every((option) => option === undefined)
    const response = isSimplePut
      ? await connection.kv.put(request, budget())
      : await (await import('./put/conditional.js')).putConditionally(
          connection,
          { ...options, request },
          budget,
        )
    await ctx.print({ kind: 'put', response })
    if (value !== undefined && /^(-$|@)/.test(value) && showsHints(ctx))
      await explainFileValue(ctx, value)
  },
})

/** Parses --ttl and rounds it up, because lease TTLs are whole seconds. */
function parseTtlSeconds(text: string): number {
  const seconds = Math.ceil(parseShortDurationMs(text) / 1000)
  if (seconds > 0) return seconds
  throw new ValueError('the TTL must be at least one second')
}

export const missingValueMessage =
  'put command needs 1 argument and input from stdin or 2 arguments'

/** Validates the flags and arguments of `put`. Extra arguments are ignored, as in etcdctl. */
export function parsePutOptions(
  flags: PutFlags,
  args: readonly string[],
  line?: Pick<CommandLine, 'positionalsBeforeSeparator' | 'explicitFlags'>,
): PutOptions {
  const { lease, ifAbsent, ifRev, ifValue, ttl: ttlSeconds, while: isWhile, ...otherFlags } = flags
  const [key, value, ...ignoredArgs] = args
  if (key === undefined) throw new UsageError(missingValueMessage)
  if (flags.ignoreValue && value !== undefined) {
    throw new UsageError("put command needs only 1 argument when 'ignore-value' is set")
  }
  const leaseId = parseLeaseId(lease, 'bad lease ID')
  if (ttlSeconds !== undefined && (leaseId !== 0n || flags.ignoreLease)) {
    throw new UsageError('--ttl creates its own lease, so it cannot be used with --lease')
  }
  const condition = { isAbsent: ifAbsent, revision: ifRev, value: ifValue }
  const options = { ...otherFlags, key, value, leaseId, condition, ttlSeconds }
  if (isWhile === true) return { ...options, command: parseWhileCommand(ignoredArgs, line) }
  return ignoredArgs.length === 0 ? options : { ...options, ignoredArgs }
}

function parseWhileCommand(
  command: readonly string[],
  line: Pick<CommandLine, 'positionalsBeforeSeparator' | 'explicitFlags'> | undefined,
): readonly string[] {
  if (line?.positionalsBeforeSeparator === 2 && command.length > 0) return command
  throw new UsageError('--while needs a value and a command: put <key> <value> --while -- command')
}

export function buildPutRequest(
  { key, leaseId, prevKv, ignoreValue, ignoreLease }: PutOptions,
  value: Buffer,
): DeepPartial<PutRequest> {
  return {
    key: argToBytes(key),
    value,
    lease: String(leaseId),
    prev_kv: prevKv,
    ignore_value: ignoreValue,
    ignore_lease: ignoreLease,
  }
}

async function readValueToStore(ctx: CommandContext, { key, value, ignoreValue }: PutOptions) {
  if (ignoreValue) return argToBytes('')
  if (value !== undefined) return argToBytes(value)
  const hint = key.includes('=') ? 'a space separates the key from the value, not "="' : undefined
  const notice = `reading the value of ${goQuote(key)} from standard input until Ctrl-D`
  const input = await ctx.readStdin(hint === undefined ? notice : `${notice}; ${hint}`)
  if (input.length === 0) throw new UsageError(missingValueMessage, 'invalidArguments', hint)
  return input
}

/** Other tools read standard input for the value `-`, and a file for `@FILE`. */
async function explainFileValue(ctx: CommandContext, value: string): Promise<void> {
  const file = /^@?-$/.test(value) ? undefined : value.slice(1)
  if (file !== undefined && !isRegularFile(file)) return
  const { quoteForLocalShell } = await import('../framework/hints/suggested-command.js')
  const advice =
    file === undefined
      ? 'to store standard input, such as `< FILE`, leave the value out'
      : `to store the file, replace the value with \`< ${quoteForLocalShell(file)}\``
  ctx.hint(`the text ${goQuote(value)} was stored; ${advice}`)
}
