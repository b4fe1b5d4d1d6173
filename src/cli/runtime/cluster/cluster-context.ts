// This module derives a `CommandContext` that targets a different cluster. Code that takes a
// `CommandContext` then works unchanged on that cluster: the cluster's guards (its configured write
// restrictions) apply, and suggested commands refer to it.

import type { CommandContext, SecondCluster } from '../../command.js'

/**
 * Returns a `CommandContext` like `ctx` whose connections and settings refer to the cluster
 * `target`.
 */
export async function contextForCluster(
  ctx: CommandContext,
  target: SecondCluster,
): Promise<CommandContext> {
  const settings = await ctx.settingsOf(target)
  const overrides = {
    connect: (changes) => ctx.connectTo(target, changes),
    forgetFailedLogin: (cluster = target) => ctx.forgetFailedLogin(cluster),
    endpoints: (cluster = target) => ctx.endpoints(cluster),
    roundTripMs: (cluster = target) => ctx.roundTripMs(cluster),
    isPasswordMissing: (cluster = target) => ctx.isPasswordMissing(cluster),
    settings,
    globals: settings.options,
  } satisfies Partial<CommandContext>
  // Inherit the other properties instead of copying them, because some are lazy getters with side
  // effects: reading the one for standard input claims the stream.
  return Object.create(ctx, Object.getOwnPropertyDescriptors(overrides))
}

/** Returns the name by which messages refer to the cluster of `ctx`. */
export const clusterName = async (ctx: CommandContext): Promise<string> =>
  ctx.settings.context?.name ?? (await ctx.endpoints()).join(',')
