// `tsctl put KEY VALUE --while -- command` keeps a key in the cluster for as long as a command
// runs. This lets a service register itself without any code changes.

import { type KeyLoss, register } from '../../../connection/concurrency/registration.js'
import { argToBytes, type CommandContext } from '../../command.js'
import { displayText } from '../../output/text/display-text.js'
import { throwIfFailed } from '../../runtime/process/child-process.js'
import { defaultGraceMs, supervise } from '../../runtime/process/supervisor.js'
import {
  createSessionErrorReporter,
  reportOutages,
  warnOfClockJump,
} from '../../runtime/waiting-notice.js'

export interface PutWhileOptions {
  readonly key: string
  readonly value: string
  /** The lease TTL, which is how long the key remains if this machine fails. */
  readonly ttlSeconds: number
  readonly command: readonly string[]
}

const lossTexts: Readonly<Record<KeyLoss, string>> = {
  deleted: 'was deleted; writing it again',
  overwritten: 'was overwritten by another client; it will be written again if it is deleted',
  notRenewed: 'could not be renewed, and may have expired; writing it again',
  notChecked: 'could not be checked; retrying',
}

/**
 * Creates the key, runs the command, and deletes the key when the job has ended. If the key is lost
 * and the cluster refuses the user or the client certificate, the job is terminated, so that its
 * service manager notices.
 */
export async function putWhile(ctx: CommandContext, options: PutWhileOptions): Promise<void> {
  const { value, ttlSeconds, command } = options
  const budget = ctx.startCommandTimeout()
  const connection = await ctx.connect()
  using _outages = reportOutages(ctx, connection)
  const key = argToBytes(options.key)
  const name = displayText(key)
  let refusal: unknown
  let terminate = (_options: { graceMs: number }): void => {}
  const termination = new Promise<{ graceMs: number }>((resolve) => {
    terminate = resolve
  })
  const registration = await register(connection, {
    key,
    value: argToBytes(value),
    ttlSeconds,
    failsIfExists: true,
    call: budget(),
    onError: createSessionErrorReporter(ctx, 'the key'),
    onRefused(error) {
      refusal ??= error
      terminate({ graceMs: defaultGraceMs })
    },
    onLostAfterJump: () => warnOfClockJump(ctx),
    onChange: (_isThere, loss) =>
      loss === undefined
        ? ctx.hint(`${name} was restored`)
        : ctx.warning(`${name} ${lossTexts[loss]}`),
  })
  try {
    const exit = await supervise(ctx, command, ctx.env, { stdin: ctx.input.forChild, termination })
    if (refusal !== undefined) throw refusal
    throwIfFailed(exit)
  } finally {
    // Ignore a cleanup failure so that the command's exit status is reported. The key is deleted
    // anyway when its lease expires.
    await registration.end().catch(() => undefined)
  }
}
