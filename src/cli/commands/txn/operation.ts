// operation.ts: one operation of a transaction: a line that looks like a command line of put,
// get or del and follows the same rules, down to the exit codes. Global flags are not part of it.
import type { DeepPartial, RequestOp } from '../../../protocol/etcd/gen/rpc.js'
import {
  bytes,
  type CommandContext,
  CommandError,
  type DefinedCommand,
  UsageError,
} from '../../framework/context.js'
import { declaredFlags, initialValues, ParseError, parse } from '../../framework/parse.js'
import { outsideWords, SyntaxProblem, tokens } from '../../framework/typed-lines.js'
import { type DelFlags, delCommand, delOptions, timeToThink } from '../del.js'
import { type GetFlags, getCommand, getOptions } from '../get.js'
import { noValue, type PutFlags, putCommand, putOptions, putRequest } from '../put.js'

type Operation = DeepPartial<RequestOp>

interface Context extends Pick<CommandContext, 'warn' | 'clock'> {
  /** Told what the line loses. */
  doubt?(text: string): void
}

/** Throws etcdctl's errors for the line. A range that may be deleted by mistake takes its time. */
export async function parseOperation(ctx: Context, line: string): Promise<Operation> {
  const [word = '', ...rest] = lineWords(line)
  if (rest.length === 0) throw invalid(`invalid txn compare request: ${line}`)
  const kind = kindOf(word)
  if (kind === undefined) throw invalid(`invalid txn request: ${line}`)
  const declared = declaredFlags(kind.command.words)
  try {
    const flags = declared.filter(({ name }) => !aloneFlags.has(name))
    const { values, positionals } = parse(rest, flags)
    const doubt = doubtInOperation(line, positionals)
    if (doubt !== undefined) ctx.doubt?.(doubt)
    return await kind.operation({ ...initialValues(declared), ...values }, positionals, ctx)
  } catch (error) {
    if (!(error instanceof ParseError)) throw error
    ctx.warn(`${error.message}\n`)
    throw invalid(`invalid txn request: ${line}`)
  }
}

/** Flags that make no sense in a transaction; etcdctl has none of them. */
const aloneFlags: ReadonlySet<string> = new Set([
  ...['snapshot', 'decode'],
  ...['if-absent', 'if-rev', 'if-value', 'ttl'],
  ...['dry-run', 'yes'],
])

function lineWords(line: string): string[] {
  try {
    return tokens(line)
  } catch (error) {
    if (error instanceof SyntaxProblem) throw invalid(error.message)
    throw error
  }
}

const invalid = (message: string): CommandError => new CommandError(message, { exitCode: 3 })

interface Kind {
  command: DefinedCommand
  operation(
    flags: Readonly<Record<string, unknown>>,
    args: readonly string[],
    ctx: Context,
  ): Operation | Promise<Operation>
}

function kind<Flags>(
  command: DefinedCommand,
  operation: (flags: Flags, args: readonly string[], ctx: Context) => ReturnType<Kind['operation']>,
): Kind {
  // The parser fills exactly the options that the command declares, each by its declared type.
  return { command, operation: (flags, args, ctx) => operation(flags as Flags, args, ctx) }
}

const kinds: Readonly<Record<string, Kind>> = {
  get: kind(getCommand, (flags: GetFlags, args) => {
    return { request_range: getOptions(flags, args).request }
  }),
  put: kind(putCommand, (flags: PutFlags, args) => {
    const options = putOptions(flags, args)
    // Standard input is where this line comes from: there is no value to be read from it.
    if (options.value === undefined && !options.ignoreValue) throw new UsageError(noValue)
    return { request_put: putRequest(options, bytes(options.value ?? '')) }
  }),
  del: kind(delCommand, async (flags: DelFlags, args, ctx) => {
    const options = delOptions(flags, args)
    await timeToThink(ctx, options)
    return { request_delete_range: { ...options.range, prev_kv: options.prevKv } }
  }),
}

/** By the whole word or its beginning. */
function kindOf(word: string): Kind | undefined {
  const name = Object.keys(kinds).find((one) => word !== '' && one.startsWith(word))
  return name === undefined ? undefined : kinds[name]
}

/** Quotes that word processors and chat programs put in the place of plain ones. */
const typographic = /[\u2018-\u201f\u00ab\u00bb\u2039\u203a]/u

const wrongQuotes = 'typographic quotes do not quote; use "'

const quotedText = /"(?:[^"\\]|\\.)*"|`[^`]*`/gsu

/** Of a comparison: behind its value the line may say anything. */
export function doubtInCompare(line: string): string | undefined {
  const [, value] = line.matchAll(quotedText)
  if (value === undefined) return typographic.test(line) ? wrongQuotes : undefined
  const rest = line.slice(value.index + value[0].length).trim()
  return rest === '' ? undefined : `a line has one comparison; this is ignored: ${rest}`
}

/** Of get, put or del, whose operands are `args`. */
export function doubtInOperation(line: string, args: readonly string[]): string | undefined {
  if (/["']/.test(outsideWords(line))) return 'a quote is not closed, and is ignored'
  if (typographic.test(line.replace(quotedText, ''))) return wrongQuotes
  const extra = /^\s*put\b/.test(line) ? args.slice(2) : []
  return extra.length === 0 ? undefined : `put takes one value; this is ignored: ${extra.join(' ')}`
}
