// while.ts: put KEY VALUE --while -- command: the key is there for as long as the command runs. So
// a service registers itself without a line of code.

import { register } from '../../../connection/concurrency/registration.js'
import { runInForeground } from '../../framework/child-process.js'
import { argToBytes, type CommandContext } from '../../framework/command.js'
import { displayText } from '../../output/display-text.js'

export interface PutWhileOptions {
  readonly key: string
  readonly value: string
  /** How long the key stays when this machine dies. */
  readonly ttlSeconds: number
  readonly command: readonly string[]
}

export async function putWhile(ctx: CommandContext, options: PutWhileOptions): Promise<void> {
  const { value, ttlSeconds, command } = options
  const budget = ctx.commandBudget()
  const connection = await ctx.connect()
  const key = argToBytes(options.key)
  const name = displayText(key)
  const registration = await register(connection, {
    key,
    value: argToBytes(value),
    ttlSeconds,
    isNew: true,
    call: budget(),
    onChange: (exists) =>
      ctx.warn(exists ? `${name} was restored\n` : `${name} is gone; it will be written again\n`),
  })
  try {
    await runInForeground(ctx, command, ctx.env)
  } finally {
    // How the command ended is what counts. The lease takes the key away in any case.
    await registration.end().catch(() => undefined)
  }
}
