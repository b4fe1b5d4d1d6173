// This module asks before a backup is restored with other users and roles than its moment had.

import { type CommandContext, CommandError } from '../../command.js'

/** The declaration of --yes. */
export const yesFlag = [
  '--yes',
  'continue even if the restored users and roles may differ from those at the requested time',
  false,
] as const

/** Prints the warnings. Throws unless --yes is set or the user agrees on a terminal. */
export async function confirmOtherUsers(
  ctx: CommandContext,
  warnings: readonly string[],
  { yes }: { yes: boolean },
): Promise<void> {
  for (const warning of warnings) ctx.warning(warning)
  if (yes) return
  if (!ctx.isInteractive) {
    const problem = 'the users and roles may be out of date'
    throw new CommandError(`nothing written: ${problem}; use --yes to accept them`, {
      code: 'conditionNotMet',
    })
  }
  if (await ctx.input.confirm('Continue with these users and roles?')) return
  throw new CommandError('nothing written', { code: 'conditionNotMet' })
}
