// This module decides what follows when `get`, `del`, `watch` or `wait` has found no key: an error
// if the argument was meant as a prefix and the result depends on it, and otherwise at most a hint.

import { looksLikePrefix } from '../../command-line/checks/key-checks.js'
import type { CommandContext } from '../command-context.js'
import type { NoKeys } from '../outcome.js'

/** Returns whether keys below the argument would make the command fail. */
const isGuarded = (ctx: CommandContext, { key, hasRangeFlag, isDecisive }: NoKeys): boolean =>
  !hasRangeFlag && (isDecisive || (ctx.isStrict && looksLikePrefix(key)))

/** Returns whether `checkNoKeys()` has anything to do. */
export const mayReportNoKeys = (ctx: CommandContext, noKeys: NoKeys): boolean =>
  !noKeys.isOneKeyMeant && (isGuarded(ctx, noKeys) || ctx.audience.gets('hint'))

export async function checkNoKeys(ctx: CommandContext, noKeys: NoKeys): Promise<void> {
  if (!mayReportNoKeys(ctx, noKeys)) return
  if (noKeys.end === undefined && isGuarded(ctx, noKeys))
    await (await import('./missing-prefix.js')).refuseMissingPrefix(ctx, noKeys)
  // A script that checks or deletes gets the hint too, because it trusts the empty result.
  const isTrusted = noKeys.isDecisive && !noKeys.hasRangeFlag
  if (isTrusted || ctx.audience.gets('hint')) await ctx.advise({ kind: 'noKeys', ...noKeys })
}
