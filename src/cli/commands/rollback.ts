// rollback <prefix> --from <source>: puts back what was changed or deleted since then.
// rollback --changes <revisions>: takes back what these revisions did, for keys that stayed since.

import type { KeyRange } from '../../connection/key-range.js'
import type { PastSpan } from '../../connection/past-events.js'
import { knownPart, type Level, rangesOf } from '../../data/keyspace/level.js'
import { changesBack, changesTowards, type Planned } from '../../data/keyspace/plan.js'
import type { SavedPast } from '../../data/keyspace/saved-past.js'
import type { Source } from '../../data/keyspace/source.js'
import { keysOfSpans, outerSpan } from '../../data/keyspace/span-keys.js'
import { narrowed, type Revisions } from '../../data/keyspace/touched-keys.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { bytes, type CommandContext, defineCommand, UsageError } from '../framework/context.js'
import { carryOut, planWords, refuseEmpty, settle } from '../framework/plans.js'
import {
  fromHelp,
  openedSource,
  separatorOf,
  sourceWord,
  withSource,
} from '../framework/sources.js'
import { parseRevisionRanges, pastFolder, type RevisionRange } from '../framework/undo.js'
import { hexId } from '../output/numbers.js'

type States = Pick<Parameters<typeof changesBack>[0], 'older' | 'newer'>

export const rollbackCommand = defineCommand({
  words: (command) =>
    planWords(
      command
        .argument('[prefix]')
        .option('--from <source>', fromHelp, sourceWord)
        .option('--changes <revisions>', 'undo these revisions: 1835-1841', parseRevisionRanges)
        .option('--prune', 'delete keys that did not exist then', false)
        .option('--separator <string>', 'separator between names', '/'),
    ),
  options(flags, args) {
    const { from, changes, prune, separator, ...plan } = flags
    const [prefix = '', ...rest] = args
    if (rest.length > 0) throw new UsageError('rollback takes one key or prefix')
    const level = { prefix: bytes(prefix), separator: separatorOf(separator) }
    if (changes !== undefined && from === undefined && !prune)
      return { ...plan, level, to: { changes } }
    if (from === undefined || changes !== undefined) {
      throw new UsageError('rollback needs --from, which may go with --prune, or --changes')
    }
    if (args.length === 0) {
      throw new UsageError('rollback --from needs a key or prefix; "" stands for all keys')
    }
    return { ...plan, level, to: { from, prune } }
  },
  async run(ctx, options) {
    const { level, to, leases } = options
    const connection = await ctx.connect()
    const ranges = rangesOf(level)
    await withSource(ctx, undefined, async (now) => {
      const target = now.name
      await settle(now, ranges)
      if ('changes' in to) {
        const saved = await forgottenPast(ctx, level, to.changes)
        const states = saved === undefined ? await statesAround(ctx, to.changes, ranges) : []
        const changes = () =>
          saved?.changesBack(now, ranges, leases) ??
          takenBack(states, (around) => changesBack({ ...around, now }, ranges, leases))
        const ttlOf = (lease: bigint) => now.ttlOf(lease)
        return carryOut(ctx, { connection, ttlOf, target, changes }, options)
      }
      await withSource(ctx, to.from, async (wanted) => {
        const known = knownPart(wanted, level)
        // An older revision of the same cluster may well have none.
        const isElsewhere = to.from.kind === 'path' || to.from.endpoints !== undefined
        if (to.prune && isElsewhere) await refuseEmpty(wanted, known)
        const rules = { prune: to.prune, onlyNew: false, leases }
        const changes = () => changesTowards({ now, wanted }, rangesOf(known), rules)
        const ttlOf = (lease: bigint) => wanted.ttlOf(lease)
        await carryOut(ctx, { connection, ttlOf, target, changes }, options)
      })
    })
  },
})

/** What was before and after them, with no other keys than those that they changed. */
async function statesAround(
  ctx: CommandContext,
  revisions: readonly RevisionRange[],
  ranges: readonly KeyRange[],
): Promise<readonly States[]> {
  const { pastEvents } = await ctx.connect()
  // They end with the process. One that the cluster has compacted is a moment of its backup.
  const opened = new Map<number, Promise<Source>>()
  const at = (revision: number): Promise<Source> => {
    const source = opened.get(revision) ?? openedSource(ctx, { kind: 'cluster', revision })
    opened.set(revision, source)
    return source
  }
  const around = async ({ first, last }: Revisions) => ({
    older: await at(first - 1),
    newer: await at(last),
  })
  const outer = await around(outerSpan(revisions))
  const keys = ranges.slice(0, 1).map(({ key }) => key)
  // Without one of them there is nothing to watch. What is wrong will be told by the comparison.
  const asked = Promise.all([outer.newer.get(keys), outer.older.get(keys)])
  const areThere = await asked.catch(() => undefined)
  const options = { deadlineMs: ctx.globals.commandTimeoutMs }
  const past = (span: PastSpan) =>
    outer.older.changesUntil?.(span.range, span.to) ?? pastEvents(span, options)
  const touched = areThere && (await keysOfSpans(past, ranges, revisions))
  if (touched === undefined) return Promise.all(revisions.map(around))
  return Promise.all(
    touched.map(async ({ span, keys }) => {
      const { older, newer } = await around(span)
      return { older: narrowed(older, keys), newer: narrowed(newer, keys) }
    }),
  )
}

async function* takenBack(
  states: readonly States[],
  changes: (states: States) => AsyncIterable<readonly Planned[]>,
): AsyncGenerator<readonly Planned[], void, undefined> {
  for (const around of states) yield* changes(around)
}

/**
 * What revisions did that the cluster has compacted since, from the old values that this machine
 * has kept. Undefined: the cluster has them still, or they are not known here.
 */
async function forgottenPast(
  ctx: CommandContext,
  { prefix }: Level,
  revisions: readonly Revisions[],
): Promise<SavedPast | undefined> {
  const place = pastFolder(ctx)
  if (place === undefined) return undefined
  const { kv } = await ctx.connect()
  // A user may be allowed to read nothing else.
  const key = prefix.length === 0 ? Buffer.of(0) : prefix
  const call = { deadlineMs: ctx.globals.commandTimeoutMs }
  const oldest = Math.min(...revisions.map(({ first }) => first)) - 1
  try {
    await kv.range({ key, revision: String(oldest) }, call)
    return undefined
  } catch (error) {
    // What else is wrong will be told by the way that needs no file.
    if (!(error instanceof EtcdError) || error.code !== 'compacted') return undefined
  }
  const { header } = await kv.range({ key }, call)
  const cluster = {
    clusterId: hexId(header?.cluster_id ?? '0'),
    endpoints: await ctx.endpoints(),
    revision: Number(header?.revision),
  }
  const { savedPast } = await import('../../data/keyspace/saved-past.js')
  return savedPast(place, cluster, revisions)
}
