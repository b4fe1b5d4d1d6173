// typed.ts: what the scripts of the shells ask while a person types. For keys and members the words
// so far say which cluster it is about. It answers at once or with nothing, and never opens a
// question: not for a password, and not by the command that prints one.

import { type Connection, connect } from '../../../connection/connect.js'
import { type KeyRange, prefixRange } from '../../../connection/key-range.js'
import { type NameOf, NameSearch } from '../../../data/keyspace/name-search.js'
import type { FirstKeys } from '../../../data/keyspace/source.js'
import type { RangeResponse } from '../../../protocol/etcd/gen/rpc.js'
import { type Asked, type Offer, offersFor } from '../../framework/completion-offers.js'
import { connectOptions } from '../../framework/connecting.js'
import { bytes, type CommandContext, type Environment } from '../../framework/context.js'
import { currentContext } from '../../framework/contexts/current.js'
import { readContexts } from '../../framework/contexts/file.js'
import { contextsFile } from '../../framework/contexts/location.js'
import type { Entry, Found } from '../../framework/find.js'
import { contextOptions } from '../../framework/other-cluster.js'
import { parse } from '../../framework/parse.js'
import { settingsOf } from '../../framework/settings.js'
import { durationMs } from '../../framework/values.js'

/** With the start of the process, a person takes no notice. */
const limitMsDefault = 80

/** TSCTL_COMPLETION is `off`, or how long the cluster may take. */
function limitOf({ TSCTL_COMPLETION: said }: Environment): number {
  if (said === 'off') return 0
  return said ? durationMs(said) : limitMsDefault
}

/** Names that a shell takes as they are. Others would have to be quoted by the rules of each. */
const plain = /^[\w./@%+,-]+$/

/**
 * The words are as typed, with quotes that the shell has not read yet. The last one may end with an
 * asterisk: see completion-scripts.ts.
 */
export async function printOffers(
  ctx: CommandContext,
  table: readonly Entry[],
  words: readonly string[],
): Promise<void> {
  try {
    const line = rejoined(words).map((word) => word.replace(/['"]/g, ''))
    line.push((line.pop() ?? '').replace(/\*$/, ''))
    const { front, offered, found } = await offersFor(line, table, ctx.program)
    const typed = (line.at(-1) ?? '').slice(front.length)
    const offers =
      typeof offered === 'string' ? await lookedUp(ctx, offered, { typed, found }) : offered
    const lines = offers
      .filter(({ word }) => word.startsWith(typed) && plain.test(word))
      .map(({ word, about }) => `${front}${word}${about === undefined ? '' : `\t${about}`}\n`)
    await ctx.write(lines.join('') + (offered === 'sources' ? '*\n' : ''))
  } catch {
    // Whatever it is, nobody has asked to hear of it.
  }
}

/** `--color=a` is three words for bash. */
function rejoined(words: readonly string[]): string[] {
  const whole: string[] = []
  for (const [at, word] of words.entries()) {
    const isPart = /^[=:]$/.test(word) || /^[=:]$/.test(words[at - 1] ?? '')
    whole.push(isPart ? `${whole.pop() ?? ''}${word}` : word)
  }
  return whole
}

async function lookedUp(
  ctx: CommandContext,
  asked: Asked,
  { typed, found }: { typed: string; found: Found },
): Promise<readonly Offer[]> {
  if (asked === 'contexts' || asked === 'sources') {
    const { names } = await readContexts(contextsFile(ctx.env))
    return names.map((word) => ({ word }))
  }
  const limitMs = limitOf(ctx.env)
  if (limitMs === 0) return []
  const over = new AbortController()
  ctx.clock.after(limitMs, () => over.abort())
  const { kv, cluster } = await connected(ctx, found, { limitMs, signal: over.signal })
  if (asked === 'members') {
    const { members } = await cluster.memberList({ linearizable: false })
    return members.map(({ name, ID }) => ({ word: name || BigInt(ID).toString(16) }))
  }
  const names = await nextNames(bytes(typed), async (ranges, max) => {
    const limits = { keys_only: true, limit: String(max), serializable: true }
    const [first = {}, ...others] = ranges.map((range) => ({ ...range, ...limits }))
    if (others.length === 0) return [firstKeysOf(await kv.range(first))]
    const success = [first, ...others].map((range) => ({ request_range: range }))
    const { responses } = await kv.txn({ success })
    return responses.map(({ response_range: range }) => firstKeysOf(range))
  })
  return names.map((name) => ({ word: String(name) }))
}

const firstKeysOf = (answer: RangeResponse | undefined): FirstKeys => ({
  keys: answer?.kvs.map(({ key }) => key) ?? [],
  hasMore: answer?.more ?? false,
})

async function connected(
  { env, program, clock, random, lookup }: CommandContext,
  { rest, flags }: Found,
  { limitMs, signal }: { limitMs: number; signal: AbortSignal },
): Promise<Connection> {
  const parsed = parse(rest, flags)
  const context = (await currentContext({ parsed, env, program }))()
  const settings = settingsOf({ parsed, env }, context)
  // Nobody without a password logs in.
  const asking = { password: async () => '', resolveSrv: async () => [], warn: () => undefined }
  const options =
    context === undefined
      ? await connectOptions(settings.options, asking)
      : await contextOptions({ ...settings, passwordCommand: undefined }, { ...asking, env })
  return connect({ ...options, dialTimeoutMs: limitMs }, { clock, random, env, lookup, signal })
}

/** What each range begins with: at most so many keys. */
type FirstKeysOf = (ranges: readonly KeyRange[], max: number) => Promise<readonly FirstKeys[]>

/** A person reads no more. */
const namesMax = 100

const separator = '/'.charCodeAt(0)

/**
 * What a key that is being typed may go on with, up to the next separator:
 *
 *     /ap        /app/              (not the million keys below it)
 *     /app/m     /app/mode  /app/more/
 *
 * Names that have many keys are jumped over, and looked for many at a time: see name-search.ts. So
 * the answer takes a few small questions to one member, however much there is below.
 */
export async function nextNames(typed: Buffer, firstKeys: FirstKeysOf): Promise<Buffer[]> {
  const names: Buffer[] = []
  const nameOf: NameOf = (key) => {
    const nameTo = key.indexOf(separator, typed.length)
    return nameTo < 0 ? undefined : { path: key.subarray(0, nameTo + 1), nameTo }
  }
  const search = new NameSearch(prefixRange(typed), { nameOf, isCut: true })
  while (names.length < namesMax) {
    const asked = search.next()
    if (asked === undefined) break
    const isRead = 'read' in asked
    const found = await (isRead
      ? firstKeys([asked.read], readMax)
      : firstKeys(asked.ranges, asked.keysMax))
    for (const key of search.answer(found)) {
      const name = nameOf(key)?.path ?? key
      if (names.at(-1)?.equals(name) !== true) names.push(name)
    }
  }
  return names.slice(0, namesMax)
}

/** Keys of a range that may be all there is. */
const readMax = 64
