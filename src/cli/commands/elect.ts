// `elect <election-name> [proposal]` campaigns in an election and remains leader until it receives
// a signal; with -l, it prints each leader instead. The candidate's key holds the proposal and is
// attached to a lease that is kept alive. The election is compatible with etcdctl and Go clients.

import {
  type Candidacy,
  createCandidacy,
  observeLeaders,
} from '../../connection/concurrency/election.js'
import { defaultSessionTtlSeconds, type Session } from '../../connection/concurrency/session.js'
import type { Connection } from '../../connection/connect.js'
import { UnsupportedError } from '../../connection/errors.js'
import { LinkedAbortController } from '../../platform/abort/linked-abort.js'
import {
  argToBytes,
  type CommandContext,
  CommandError,
  defineCommand,
  etcdctl,
  UsageError,
} from '../command.js'
import { anyText } from '../command-line/arguments/flag-values.js'
import {
  catchInterrupts,
  type InterruptHandler,
  waitForAbort,
} from '../runtime/process/interrupts.js'
import { createQueueNotice, reportOutages } from '../runtime/waiting-notice.js'
import { withQueuedSession } from './lock/queued-session.js'

export interface ElectOptions {
  name: string
  /** The value to campaign with, or undefined to only observe the election. */
  proposal: string | undefined
}

export const electCommand = defineCommand({
  origin: etcdctl('listen'),
  declareArgs: (command) =>
    command
      .argument('<election-name>', anyText)
      .argument('[proposal]', anyText)
      .option('-l, --listen', 'print each leader instead of campaigning', false),
  options: parseElectOptions,
  effect: 'acquire',
  outcome: { kind: 'get' },
  isLongRunning: true,
  async run(ctx, { name, proposal }) {
    const connection = await ctx.connect()
    using _outages = reportOutages(ctx, connection)
    if (proposal === undefined) return await runListen(ctx, connection, argToBytes(name))
    const options = {
      connection,
      ttlSeconds: defaultSessionTtlSeconds,
      claim: 'leadership',
    } as const
    await withQueuedSession(ctx, options, (session, interrupts) => {
      const candidacy = createCandidacy(connection, session, argToBytes(name))
      return runCampaign(ctx, { connection, session, candidacy, interrupts }, argToBytes(proposal))
    })
  },
})

export function parseElectOptions(
  { listen }: { listen: boolean },
  args: readonly string[],
): ElectOptions {
  const [name, proposal, ...rest] = args
  if (name === undefined || rest.length > 0) {
    const message = 'elect takes one election name argument and an optional proposal argument'
    throw new UsageError(message)
  }
  if (listen && proposal !== undefined) throw new UsageError('proposal given but -l is set')
  if (!listen && proposal === undefined) throw new UsageError('no proposal argument but -l not set')
  return { name, proposal }
}

interface CampaignDeps {
  connection: Connection
  session: Session
  candidacy: Candidacy
  interrupts: InterruptHandler
}

async function runCampaign(
  ctx: CommandContext,
  { connection, session, candidacy, interrupts }: CampaignDeps,
  proposal: Buffer,
): Promise<void> {
  const stopSignal = new LinkedAbortController(interrupts.signal, session.lost).signal
  const notice = createQueueNotice(ctx, 'waiting for the current leader to resign')
  try {
    await candidacy.campaign(proposal, stopSignal, notice.schedule).finally(notice.cancel)
    const response = await connection.kv.range({ key: candidacy.key }, { signal: session.lost })
    if (!(await session.confirm())) throw sessionExpiredError()
    await ctx.out.print({ kind: 'get', response })
    await waitForAbort(stopSignal)
  } catch (error) {
    if (session.lost.aborted) throw sessionExpiredError()
    // Report the original error. If resigning fails too, the key is deleted when the lease ends.
    await candidacy.resign(ctx.commandTimeout()).catch(() => undefined)
    throw error
  }
  if (!interrupts.signal.aborted) throw sessionExpiredError()
  await candidacy.resign(ctx.commandTimeout())
}

const sessionExpiredError = (): CommandError => new CommandError('elect: session expired')

async function runListen(ctx: CommandContext, connection: Connection, name: Buffer): Promise<void> {
  const interrupts = catchInterrupts(ctx)
  try {
    for await (const response of observeLeaders(connection, name, interrupts.signal)) {
      await ctx.out.print({ kind: 'get', response })
    }
  } catch (cause) {
    if (interrupts.signal.aborted) return
    if (cause instanceof UnsupportedError) throw cause
    throw new CommandError('elect: observer lost', { cause })
  } finally {
    interrupts.stop()
  }
}
