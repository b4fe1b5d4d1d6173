// This module derives a `CommandContext` that targets a different cluster. Code that takes a
// `CommandContext` then works unchanged on that cluster: the cluster's guards (its configured write
// restrictions) apply, and suggested commands refer to it.

import type { OtherCluster } from '../../../../data/keyspace/sources/source-spec.js'
import { clusterEndpoints } from '../../../framework/cluster/other-cluster.js'
import type { CommandContext } from '../../../framework/command.js'
import { readContexts } from '../../../framework/contexts/file.js'
import { locateContextsFile } from '../../../framework/contexts/location.js'

/**
 * Returns a `CommandContext` like `ctx` whose connections and settings refer to the cluster
 * `target`.
 */
export async function contextForCluster(
  ctx: CommandContext,
  target: OtherCluster,
): Promise<CommandContext> {
  const endpoints = await clusterEndpoints(ctx, target)
  const overrides = {
    connect: (changes) => ctx.connectTo(target, changes),
    endpoints: async () => endpoints,
    isPasswordMissing: () => !('context' in target) && ctx.isPasswordMissing(),
    settings: {
      ...ctx.settings,
      // `all` lists the global flags as they were resolved for the original cluster. Those flags do
      // not apply if `target` names a context (an entry of the contexts file), so the list is then
      // empty.
      all: 'context' in target ? [] : ctx.settings.all,
      options: { ...ctx.settings.options, endpoints, discoverySrv: '' },
      context: await readNamedContext(ctx, target),
      passwordCommand: undefined,
    },
  } satisfies Partial<CommandContext>
  // Inherit the other properties instead of copying them, because some are lazy getters with side
  // effects: reading the one for standard input claims the stream.
  return Object.create(ctx, Object.getOwnPropertyDescriptors(overrides))
}

async function readNamedContext({ env }: CommandContext, target: OtherCluster) {
  if (!('context' in target)) return undefined
  return (await readContexts(locateContextsFile(env))).getContext(target.context, true)
}
