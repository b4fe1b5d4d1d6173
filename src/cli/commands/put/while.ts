// while.ts: put KEY VALUE --while -- command: the key is there for as long as the command runs. So
// a service registers itself without a line of code.

import { register } from '../../../connection/concurrency/registration.js'
import { runToEnd } from '../../framework/child.js'
import { bytes, type CommandContext } from '../../framework/context.js'
import { shownText } from '../../output/shown-text.js'

export interface WhileOptions {
  readonly key: string
  readonly value: string
  /** How long the key stays when this machine dies. */
  readonly ttlSeconds: number
  readonly command: readonly string[]
}

export async function putWhile(ctx: CommandContext, options: WhileOptions): Promise<void> {
  const { value, ttlSeconds, command } = options
  const budget = ctx.commandBudget()
  const connection = await ctx.connect()
  const key = bytes(options.key)
  const name = shownText(key)
  const registration = await register(connection, {
    ...{ key, value: bytes(value), ttlSeconds, isNew: true, call: budget() },
    onChange: (isThere) =>
      ctx.warn(
        isThere ? `${name} is there again\n` : `${name} is gone; it will be written again\n`,
      ),
  })
  try {
    await runToEnd(ctx, command, ctx.env)
  } finally {
    // How the command ended is what counts. The lease takes the key away in any case.
    await registration.end().catch(() => undefined)
  }
}
