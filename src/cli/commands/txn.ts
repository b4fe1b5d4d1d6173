// txn: one transaction, read from standard input in three sections, each ended by an empty line:
// what must hold, what is done if it does, what is done if it does not.
//
//   mod("key1") > "0"
//
//   put key1 "overwrote-key1"
//
//   put key1 "created-key1"
//   put key2 "some extra key"
//
import {
  type CommandContext,
  CommandError,
  defineCommand,
  UsageError,
} from '../framework/context.js'
import type { Declaration, FlagsOf } from '../framework/parse.js'
import { lines } from '../framework/typed-lines.js'
import { blank, parseCompare } from './txn/compare.js'
import { doubtInCompare, parseOperation } from './txn/operation.js'

type TxnFlags = FlagsOf<typeof words>

export interface TxnOptions {
  /** Say what is expected next. */
  interactive: boolean
  /** The transaction as flags have it; undefined: it is read from standard input. */
  given:
    | { compares: readonly string[]; success: readonly string[]; failure: readonly string[] }
    | undefined
}

const words = (command: Declaration) =>
  command
    .option('-i, --interactive', 'print what input comes next', false)
    .option('--if <compare>', 'a comparison; can be repeated. No input is read then', more, [])
    .option('--then <request>', 'what to do if all comparisons are true', more, [])
    .option('--else <request>', 'what to do if one is false; default: exit code 7', more, [])

export const txnCommand = defineCommand({
  words,
  options: txnOptions,
  async run(ctx, options) {
    const { interactive, given } = options
    if (given !== undefined) return runGiven(ctx, given)
    const { kv } = await ctx.connect()
    const input = counted(lines(ctx.input))
    const doubt = (text: string): void => ctx.warn(`txn, line ${input.count}: ${text}\n`)
    const section = async <T>(title: string, read: (line: string) => T | Promise<T>) => {
      if (interactive) await ctx.write(`${title}:\n`)
      return readSection(input, read)
    }
    const operation = (line: string) => parseOperation({ ...plain(ctx), doubt }, line)
    const request = {
      compare: await section('compares', (line) => compare(line, doubt)),
      success: await section('success requests (get, put, del)', operation),
      failure: await section('failure requests (get, put, del)', operation),
    }
    await ctx.print({ kind: 'txn', response: await kv.txn(request) })
  },
})

const more = (text: string, before: readonly string[] | undefined): readonly string[] => [
  ...(before ?? []),
  text,
]

function txnOptions(flags: TxnFlags, args: readonly string[]): TxnOptions {
  if (args.length > 0) throw new UsageError('txn command does not accept argument')
  const { interactive, if: compares = [], then: success = [], else: failure = [] } = flags
  if (compares.length + success.length + failure.length === 0) {
    return { interactive, given: undefined }
  }
  if (success.length === 0) throw new UsageError('txn: --then says what to do')
  return { interactive: false, given: { compares, success, failure } }
}

async function runGiven(
  ctx: CommandContext,
  { compares, success, failure }: NonNullable<TxnOptions['given']>,
): Promise<void> {
  const doubt = (text: string): void => ctx.warn(`txn: ${text}\n`)
  const operations = async (lines: readonly string[]) => {
    const parsed = []
    for (const line of lines) parsed.push(await parseOperation({ ...plain(ctx), doubt }, line))
    return parsed
  }
  const request = {
    compare: compares.map((line) => compare(line, doubt)),
    success: await operations(success),
    failure: await operations(failure),
  }
  const { kv } = await ctx.connect()
  const response = await kv.txn(request, ctx.commandBudget()())
  await ctx.print({ kind: 'txn', response })
  if (!response.succeeded && failure.length === 0) throw new CommandError('', { exitCode: 7 })
}

const plain = ({ warn, clock }: CommandContext) => ({ warn, clock })

function compare(line: string, doubt: (text: string) => void): ReturnType<typeof parseCompare> {
  const text = doubtInCompare(line)
  if (text !== undefined) doubt(text)
  return parseCompare(line)
}

interface Counted {
  /** Lines so far: the number of the last one. */
  count: number
  next(): Promise<IteratorResult<string>>
}

function counted(input: AsyncIterator<string>): Counted {
  const lines = {
    count: 0,
    next() {
      lines.count++
      return input.next()
    },
  }
  return lines
}

/** What each line up to the next empty one stands for. */
async function readSection<T>(input: Counted, read: (line: string) => T | Promise<T>) {
  const items: T[] = []
  for (;;) {
    const next = await input.next()
    if (next.done) {
      const hint = 'a transaction has three sections, each ended by an empty line'
      throw Object.assign(new CommandError('EOF', { exitCode: 3 }), { hint })
    }
    const line = next.value.replace(outerBlanks, '')
    if (line === '') return items
    items.push(await read(line))
  }
}

const outerBlanks = new RegExp(`^${blank}+|${blank}+$`, 'gu')
