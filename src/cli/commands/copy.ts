// copy <prefix> <new-prefix>: copies keys within a cluster or into another one.

import { knownPart, type Level, newBasis, rangesOf } from '../../data/keyspace/level.js'
import { changesTowards, relocated } from '../../data/keyspace/plan.js'
import type { Source } from '../../data/keyspace/source.js'
import { otherClusterIn, type SourceWord } from '../../data/keyspace/source-word.js'
import { bytes, defineCommand, UsageError } from '../framework/context.js'
import { carryOut, type PlanFlags, planWords, refuseEmpty, settle } from '../framework/plans.js'
import {
  connectionOf,
  fromHelp,
  separatorOf,
  sourceWord,
  withContexts,
  withSource,
} from '../framework/sources.js'

export interface CopyOptions extends PlanFlags {
  source: Level
  destination: Level
  from: SourceWord | undefined
  to: SourceWord | undefined
  onlyNew: boolean
  prune: boolean
}

export const copyCommand = defineCommand({
  words: (command) =>
    planWords(
      command
        .argument('<prefix>')
        .argument('[new-prefix]')
        .option('--from <source>', fromHelp, sourceWord)
        .option('--to <cluster>', 'copy into this cluster (URL or context)', sourceWord)
        .option('--if-absent', 'skip keys that already exist', false)
        .option('--prune', 'delete keys below the new prefix that the source does not have', false)
        .option('--separator <string>', 'separator between names', '/'),
    ),
  options(flags, args): CopyOptions {
    const { from, to, ifAbsent: onlyNew, prune, separator: text, ...plan } = flags
    const [prefix, newPrefix = prefix, ...rest] = args
    if (prefix === undefined || newPrefix === undefined || rest.length > 0) {
      throw new UsageError('copy needs the old prefix and the new one')
    }
    const isCluster = to?.kind === 'path' ? !/[/\\]/.test(to.path) : to?.endpoints !== undefined
    if (to !== undefined && (!isCluster || to.revision !== undefined)) {
      throw new UsageError('--to takes the URL or the context of another cluster')
    }
    const separator = separatorOf(text)
    const source = { prefix: bytes(prefix), separator }
    const destination = { prefix: newBasis(source.prefix, bytes(newPrefix), separator), separator }
    // Files stay as they are, whatever is written.
    const isWithin = to === undefined && from?.kind !== 'path'
    if (isWithin && (prefix === newPrefix || (prune && areNested(prefix, newPrefix)))) {
      throw new UsageError('the prefixes overlap: the copy would change what is copied')
    }
    return { ...plan, source, destination, from, to, onlyNew, prune }
  },
  async run(ctx, options) {
    const { from, onlyNew, prune, leases } = options
    const to = await withContexts(ctx, options.to)
    if (to?.kind === 'path') throw new UsageError(`--to: there is no context ${to.path}`, 1)
    const connection = await connectionOf(ctx, to)
    await withSource(ctx, from, (read) =>
      withSource(ctx, to, async (now) => {
        const { source, destination } = known(read, options)
        await Promise.all([settle(read, rangesOf(source)), settle(now, rangesOf(destination))])
        if (prune) await refuseEmpty(read, source)
        const wanted = relocated(read, { from: source.prefix, to: destination.prefix })
        const rules = { prune, onlyNew, leases }
        const changes = () => changesTowards({ now, wanted }, rangesOf(destination), rules)
        const ttlOf = (lease: bigint) => read.ttlOf(lease)
        const plan = { target: now.name, place: otherClusterIn(to), connection, changes, ttlOf }
        await carryOut(ctx, plan, options)
      }),
    )
  },
})

const areNested = (one: string, other: string): boolean =>
  one.startsWith(other) || other.startsWith(one)

/** Of keys that an export says nothing about, those at the destination stay as they are. */
function known(read: Source, { source, destination }: Pick<CopyOptions, 'source' | 'destination'>) {
  const { prefix, separator } = knownPart(read, source)
  const further = prefix.subarray(source.prefix.length)
  return {
    source: { prefix, separator },
    destination: { prefix: Buffer.concat([destination.prefix, further]), separator },
  }
}
