// This module implements --protect and --unprotect, which add prefixes to the saved list of a
// context and remove them from it.

import { type CommandContext, UsageError } from '../../command.js'
import { goQuote } from '../../command-line/arguments/argument.js'
import { describeBadPrefix } from '../../runtime/contexts/protected-prefix.js'

/** The values of both flags. Each may be a list with commas. */
export interface ProtectionFlags {
  readonly protect: readonly string[] | undefined
  readonly unprotect: readonly string[] | undefined
}

export interface ProtectionChange {
  readonly added: readonly string[]
  /** The values of --unprotect. They are not split yet, because a saved prefix may have a comma. */
  readonly removed: readonly string[]
}

const splitAtCommas = (list: string): string[] => list.split(',')

/** Validates the flags. Returns undefined if neither was given. */
export function parseProtectionChange({
  protect = [],
  unprotect: removed = [],
}: ProtectionFlags): ProtectionChange | undefined {
  const added = protect.flatMap(splitAtCommas)
  if (added.includes('')) {
    const advice = 'is a shell variable unset? To lift a protection, use --unprotect PREFIX'
    throw new UsageError(`--protect has an empty prefix: ${advice}`)
  }
  if (removed.includes(''))
    throw new UsageError('--unprotect has an empty prefix: is a shell variable unset?')
  const problem = added.map(describeBadPrefix).find(Boolean)
  if (problem !== undefined) throw new UsageError(`--protect ${problem}`)
  const both = removed.flatMap(splitAtCommas).find((prefix) => added.includes(prefix))
  if (both !== undefined)
    throw new UsageError(`--protect and --unprotect both name ${goQuote(both)}; remove one of them`)
  return added.length + removed.length === 0 ? undefined : { added, removed }
}

/** Returns the list of prefixes that `change` makes of `saved`. */
export function changeProtection(
  ctx: Pick<CommandContext, 'mistake'>,
  saved: readonly string[],
  { added, removed }: ProtectionChange,
): string[] {
  const all = [...new Set([...saved, ...added])]
  const lifted = removed.flatMap((value) => (all.includes(value) ? value : splitAtCommas(value)))
  const unknown = lifted.find((prefix) => !all.includes(prefix))
  if (unknown !== undefined) {
    const list = all.map((prefix) => goQuote(prefix)).join(', ') || 'none'
    ctx.mistake(
      `--unprotect ${goQuote(unknown)} has no effect; the protected prefixes are: ${list}`,
    )
  }
  return all.filter((prefix) => !lifted.includes(prefix))
}
