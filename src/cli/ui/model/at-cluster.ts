// at-cluster.ts: the context of a command as it would be if the command were about another
// cluster, so that everything that works with one works there, too: the guards of that cluster
// hold, and printed commands name it.

import type { OtherCluster } from '../../../data/keyspace/source-word.js'
import type { CommandContext } from '../../framework/context.js'
import { readContexts } from '../../framework/contexts/file.js'
import { contextsFile } from '../../framework/contexts/location.js'
import { endpointsAt } from '../../framework/other-cluster.js'

export async function atCluster(ctx: CommandContext, place: OtherCluster): Promise<CommandContext> {
  const endpoints = await endpointsAt(ctx, place)
  const own = {
    connect: (changes) => ctx.connectTo(place, changes),
    endpoints: async () => endpoints,
    settings: {
      ...ctx.settings,
      // Flags about one cluster say nothing about another one that has a name.
      all: 'context' in place ? [] : ctx.settings.all,
      options: { ...ctx.settings.options, endpoints, discoverySrv: '' },
      context: await contextAt(ctx, place),
      passwordCommand: undefined,
    },
  } satisfies Partial<CommandContext>
  // The rest is looked up when it is asked for: standard input, for one, is taken by a look.
  return Object.create(ctx, Object.getOwnPropertyDescriptors(own))
}

async function contextAt({ env }: CommandContext, place: OtherCluster) {
  if (!('context' in place)) return undefined
  return (await readContexts(contextsFile(env))).context(place.context, true)
}
