// at-cluster.ts: the context of a command as it would be if the command were about another
// cluster, so that everything that works with one works there, too: the guards of that cluster
// hold, and printed commands name it.

import type { OtherCluster } from '../../../data/keyspace/source-spec.js'
import type { CommandContext } from '../../framework/command.js'
import { readContexts } from '../../framework/contexts/file.js'
import { locateContextsFile } from '../../framework/contexts/location.js'
import { clusterEndpoints } from '../../framework/other-cluster.js'

export async function contextForCluster(
  ctx: CommandContext,
  target: OtherCluster,
): Promise<CommandContext> {
  const endpoints = await clusterEndpoints(ctx, target)
  const overrides = {
    connect: (changes) => ctx.connectTo(target, changes),
    endpoints: async () => endpoints,
    settings: {
      ...ctx.settings,
      // Flags about one cluster say nothing about another one that has a name.
      all: 'context' in target ? [] : ctx.settings.all,
      options: { ...ctx.settings.options, endpoints, discoverySrv: '' },
      context: await readNamedContext(ctx, target),
      passwordCommand: undefined,
    },
  } satisfies Partial<CommandContext>
  // The rest is looked up when it is asked for: standard input, for one, is taken by a look.
  return Object.create(ctx, Object.getOwnPropertyDescriptors(overrides))
}

async function readNamedContext({ env }: CommandContext, target: OtherCluster) {
  if (!('context' in target)) return undefined
  return (await readContexts(locateContextsFile(env))).context(target.context, true)
}
