// This module names the cluster that `top` observes, for its screen and its report.
import type { CommandContext } from '../../command.js'

/** Returns the name of the context, or else the endpoints without their schemes. */
export const describeCluster = async (ctx: CommandContext): Promise<string> =>
  ctx.settings.context?.name ?? (await ctx.endpoints()).join(',').replace(/https?:\/\//g, '')
