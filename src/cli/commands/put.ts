// `tsctl put <key> [<value>]` stores one key. If the value is omitted, all of standard input is
// used as the value, so `cat file | tsctl put k` keeps binary files intact.
//
// A plain `put KEY VALUE` does not run this code: see `fast-path/commands.ts`.

import { resolveMaxSendBytes } from '../../connection/contracts/send-limit.js'
import type { DeepPartial, PutRequest } from '../../protocol/etcd/gen/rpc.js'
import {
  argToBytes,
  type CommandContext,
  type CommandLine,
  defineCommand,
  etcdctl,
  goQuote,
  parseLeaseId,
  UsageError,
} from '../command.js'
import type { ArgsDeclaration, FlagsOf } from '../command-line/arguments/declaration.js'
import {
  anyText,
  parseBool,
  parseInt64,
  parseShortDurationMs,
  textOf,
  ValueError,
  withKind,
} from '../command-line/arguments/flag-values.js'
import { suggestTtlFlag } from '../command-line/arguments/ttl-argument.js'
import type { ConditionalPutOptions } from './put/conditional.js'
import type { PutFieldsOptions } from './put/fields.js'
import type { PutWhileOptions } from './put/while.js'

const declareFlags = (command: ArgsDeclaration) =>
  command
    .argument('<key>', 'key')
    .argument('[value]', anyText)
    .option(
      '--lease <string>',
      'lease ID in hexadecimal to attach to the key',
      textOf('lease'),
      '0',
    )
    .option('--set <path=text>', 'change a field of a JSON value; path:=json sets any JSON')
    .option('--unset <path>', 'remove a field of a JSON value')
    .option('--prev-kv', 'print the previous key and value', false)
    .option('--ignore-value', 'keep the current value', false)
    .option('--ignore-lease', 'keep the current lease', false)
    .option('--if-absent', 'write only if the key does not exist; else exit with code 7', false)
    .option(
      '--if-rev <revision>',
      'write only if the key was last modified at this revision',
      parseInt64,
    )
    .option('--if-value <string>', 'write only if the key has this value', anyText)
    .option('--ttl <duration>', 'delete the key after this time: 30s, 5m', parseTtlSeconds)
    .option(
      '--while',
      'create the key, run a command, then delete the key: put <key> <value> --while -- command',
      withKind('childCommand', parseBool),
    )
    .conflicts(
      'while',
      ['lease', 'prev-kv', 'ignore-value', 'ignore-lease', 'if-rev', 'if-value'],
      'creates a new key with its own lease',
    )
    .conflicts('set', ['if-absent', 'ignore-value', 'while'], 'changes an existing value')
    .conflicts('unset', ['if-absent', 'ignore-value', 'while'], 'changes an existing value')

/** The flags that change fields of a JSON value. */
export const fieldFlagNames: readonly string[] = ['set', 'unset']

export type PutFlags = FlagsOf<typeof declareFlags>

interface PutArgs extends Pick<PutFlags, 'prevKv' | 'ignoreValue' | 'ignoreLease'> {
  key: string
  value: string | undefined // If undefined, the value is read from standard input.
  leaseId: bigint
}

type PutOptions =
  | (PutArgs & { mode: 'plain' })
  | (PutArgs & { mode: 'conditional' } & ConditionalPutOptions) // --if-… and --ttl
  | (PutArgs & { mode: 'fields' } & PutFieldsOptions) // --set and --unset
  | (PutArgs & { mode: 'while' } & PutWhileOptions)

export const putCommand = defineCommand({
  origin: etcdctl('ignore-lease', 'ignore-value', 'lease', 'prev-kv'),
  declareArgs: declareFlags,
  options: parsePutOptions,
  effect: 'store',
  outcome: { kind: 'put' },
  isLongRunning: ({ mode }) => mode === 'while',
  async run(ctx, options) {
    switch (options.mode) {
      case 'plain':
        return putPlain(ctx, options)
      case 'conditional': {
        const { putConditionally } = await import('./put/conditional.js')
        const request = buildPutRequest(options, await readValueToStore(ctx, options))
        return putConditionally(ctx, request, options)
      }
      case 'fields': {
        const { putFields } = await import('./put/fields.js')
        return putFields(ctx, buildPutRequest(options, Buffer.alloc(0)), options)
      }
      case 'while': {
        const { putWhile } = await import('./put/while.js')
        return putWhile(ctx, options)
      }
    }
  },
})

async function putPlain(ctx: CommandContext, options: PutArgs): Promise<void> {
  const request = buildPutRequest(options, await readValueToStore(ctx, options))
  const budget = ctx.startCommandTimeout()
  const { kv } = await ctx.connect()
  const response = await kv.put(request, budget())
  await ctx.out.print({ kind: 'put', response })
}

function parseLeaseFlag(text: string): bigint {
  const hint = /^(\d+[hms])+$/.test(text) ? suggestTtlFlag(text) : undefined
  return parseLeaseId(text, 'bad lease ID', hint)
}

/** Parses --ttl and rounds it up, because lease TTLs are whole seconds. */
function parseTtlSeconds(text: string): number {
  const seconds = Math.ceil(parseShortDurationMs(text) / 1000)
  if (seconds > 0) return seconds
  throw new ValueError('the TTL must be at least one second')
}

export const missingValueMessage =
  'put command needs 1 argument and input from stdin or 2 arguments'

/** Validates the flags and arguments, and decides the mode. */
export function parsePutOptions(
  flags: PutFlags,
  args: readonly string[],
  line?: Pick<CommandLine, 'positionalsBeforeSeparator' | 'typedFlags' | 'explicitFlags'>,
): PutOptions {
  const { lease, ifAbsent, ifRev, ifValue, ttl: ttlSeconds } = flags
  const [key, value] = args
  const fieldFlags = line?.typedFlags.filter(({ name }) => fieldFlagNames.includes(name)) ?? []
  if (fieldFlags.length > 0 && args.length !== 1) {
    const usage = 'put KEY --set PATH=TEXT --set PATH=TEXT'
    throw new UsageError(`--set and --unset need a key, and take no value: ${usage}`)
  }
  if (key === undefined) throw new UsageError(missingValueMessage)
  if (flags.ignoreValue && value !== undefined) {
    throw new UsageError("put command needs only 1 argument when 'ignore-value' is set")
  }
  const leaseId = parseLeaseFlag(lease)
  if (ttlSeconds !== undefined && (leaseId !== 0n || flags.ignoreLease)) {
    throw new UsageError('--ttl creates its own lease, so it cannot be used with --lease')
  }
  const put = { ...flags, key, value, leaseId }
  if (flags.while) {
    if (value !== undefined && line?.positionalsBeforeSeparator === 2 && args.length > 2)
      return { mode: 'while', ...put, value, ttlSeconds: ttlSeconds ?? 10, command: args.slice(2) }
    throw new UsageError(
      '--while needs a value and a command: put <key> <value> --while -- command',
    )
  }
  const condition = { isAbsent: ifAbsent, revision: ifRev, value: ifValue }
  if (fieldFlags.length > 0) {
    const keepsLease = !['lease', 'ttl', 'ignore-lease'].some((it) => line?.explicitFlags.has(it))
    return { mode: 'fields', ...put, condition, ttlSeconds, fieldFlags, keepsLease }
  }
  if (!ifAbsent && (ifRev ?? ifValue ?? ttlSeconds) === undefined) return { mode: 'plain', ...put }
  return { mode: 'conditional', ...put, condition, ttlSeconds }
}

export function buildPutRequest(
  { key, leaseId, prevKv, ignoreValue, ignoreLease }: PutArgs,
  value: Buffer,
): DeepPartial<PutRequest> & { key: Buffer } {
  return {
    key: argToBytes(key),
    value,
    lease: String(leaseId),
    prev_kv: prevKv,
    ignore_value: ignoreValue,
    ignore_lease: ignoreLease,
  }
}

async function readValueToStore(ctx: CommandContext, options: PutArgs): Promise<Buffer> {
  if (options.ignoreValue) return argToBytes('')
  if (options.value !== undefined) return argToBytes(options.value)
  const { key } = options
  const hint = key.includes('=') ? 'a space separates the key from the value, not "="' : undefined
  const notice = `reading the value of ${goQuote(key)} from standard input until Ctrl-D`
  const maxBytes = resolveMaxSendBytes(ctx.globals.maxRequestBytes)
  const chunks: Buffer[] = []
  let valueBytes = 0
  for await (const chunk of ctx.input.chunks(hint === undefined ? notice : `${notice}; ${hint}`)) {
    valueBytes += chunk.length
    if (valueBytes <= maxBytes) chunks.push(Buffer.from(chunk))
    // The error of etcdctl has the size of the request, so the rest of the input is counted.
    else if (!ctx.isDropIn) break
  }
  if (valueBytes === 0) throw new UsageError(missingValueMessage, 'invalidArguments', hint)
  if (valueBytes <= maxBytes) return Buffer.concat(chunks)
  const { createLargeValueError } = await import('./put/large-value.js')
  const request = buildPutRequest(options, Buffer.alloc(0))
  throw await createLargeValueError(ctx, request, { valueBytes, maxBytes })
}
