// This module decides when a table shows more than scripts get, and fetches those details.

import type { CallOptions } from '../../../connection/contracts/calls.js'
import { errorMessage } from '../../../platform/error-message.js'
import type { CommandContext } from '../../command.js'

export const isTerminalTable = (ctx: CommandContext): boolean =>
  ctx.out.isTerminal && ctx.program === 'tsctl' && ctx.out.format.isFitted

/**
 * Fetches what a table on a terminal adds to its default columns, and otherwise returns undefined.
 * The user has not requested it, so it gets one --command-timeout in all, and may fail.
 */
export async function fetchTableDetails<T>(
  ctx: CommandContext,
  subject: string,
  fetchDetails: (budget: () => CallOptions) => Promise<T>,
): Promise<T | undefined> {
  if (!isTerminalTable(ctx) || ctx.out.plan.columns.length > 0) return undefined
  try {
    return await fetchDetails(ctx.startCommandTimeout())
  } catch (error) {
    ctx.warning(`${subject} are not shown: ${errorMessage(error)}`)
    return undefined
  }
}
