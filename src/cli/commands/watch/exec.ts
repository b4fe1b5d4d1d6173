// This module runs the command of `tsctl watch … -- command` once per event, sequentially. The
// command receives the event in environment variables and inherits standard output and standard
// error. As in etcdctl, it gets no standard input, except with `-w jsonl`, where it receives the
// event's JSON line.

import { ExitCode } from '../../../platform/process/exit-codes.js'
import { type Event, Event_EventType } from '../../../protocol/etcd/gen/kv.js'
import { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { quoteGoString, quoteGoStringList } from '../../../protocol/etcd/quote.js'
import type { CommandContext } from '../../command.js'
import { loadFormat } from '../../output/format.js'
import { planFormat } from '../../output/plan.js'
import { describeChildFailure, signalExitError } from '../../runtime/process/child-process.js'
import { Supervisor } from '../../runtime/process/supervisor.js'
import { IncompleteBatch } from './incomplete-batch.js'
import type { WatchTimeout } from './timeout.js'

/** These signals also end the watch, once the running command has exited. */
const stopSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGQUIT', 'SIGBREAK']

/** Runs the command of one watch. All of its events share a supervisor. */
export class EventCommand implements Disposable {
  readonly #ctx: CommandContext
  readonly #command: readonly string[]
  readonly #supervisor: Supervisor
  #formatEvent: EventFormatter | undefined

  constructor(ctx: CommandContext, command: readonly string[]) {
    this.#ctx = ctx
    this.#command = command
    this.#supervisor = new Supervisor(ctx)
  }

  /**
   * Runs the command for each event. Throws `IncompleteBatch` after a signal, if `timeout` has
   * expired before an event, or if the command fails. It prints the reason for a failure.
   */
  async runForEvents(
    { header, events }: WatchResponse,
    timeout?: Pick<WatchTimeout, 'hasExpired'>,
  ): Promise<void> {
    if (this.#ctx.out.format.isCommandInput) this.#formatEvent ??= await loadEventFormatter()
    for (const [handledCount, event] of events.entries()) {
      if (timeout?.hasExpired)
        throw new IncompleteBatch(ExitCode.interrupted, { reason: 'timeout', handledCount })
      const { exit, stopSignal } = await this.#run(header?.revision ?? '0', event)
      // A command that exits with 0 after a signal may not have finished its work.
      if (stopSignal !== undefined) {
        const { exitCode } = signalExitError(stopSignal)
        throw new IncompleteBatch(exitCode, { reason: 'signal', handledCount })
      }
      const failure = describeChildFailure(exit)
      if (failure === undefined) continue
      this.#ctx.writeStderr(`command ${quoteGoStringList(this.#command)} error (${failure})\n`)
      throw new IncompleteBatch(ExitCode.failure, { reason: 'failure', handledCount })
    }
  }

  async #run(revision: string, event: Event) {
    const env = { ...this.#ctx.env, ...eventVariables(revision, event) }
    const stdin = this.#formatEvent === undefined ? 'ignore' : { text: this.#formatEvent(event) }
    let stopSignal: NodeJS.Signals | undefined
    const onSignal = (signal: NodeJS.Signals): void => {
      if (stopSignals.includes(signal)) stopSignal = signal
    }
    let exit = await this.#supervisor.run(this.#command, env, { stdin, onSignal })
    // The limit of a variable depends on the system. Standard input still has the whole event.
    for (const name of stdin === 'ignore' ? [] : ['ETCD_WATCH_VALUE', 'ETCD_WATCH_KEY']) {
      if (exit.kind !== 'unstarted' || exit.error.code !== 'E2BIG') break
      delete env[name]
      exit = await this.#supervisor.run(this.#command, env, { stdin, onSignal })
    }
    return { exit, stopSignal }
  }

  [Symbol.dispose](): void {
    this.#supervisor[Symbol.dispose]()
  }
}

type EventFormatter = (event: Event) => Uint8Array

async function loadEventFormatter(): Promise<EventFormatter> {
  const settings = { hex: false, tableStyle: 'ascii', color: false } as const
  const format = await loadFormat(planFormat('jsonl'), settings)
  return (event) => {
    const response = WatchResponse.fromPartial({ events: [event] })
    const withPrevious = event.prev_kv !== undefined
    return Buffer.from(format.print({ kind: 'watch', response, withPrevious }).stdout)
  }
}

/**
 * Returns the ETCD_WATCH_* variables. All values except the revision are quoted Go strings, because
 * keys and values can contain arbitrary bytes.
 */
function eventVariables(revision: string, { type, kv }: Event): Record<string, string> {
  return {
    ETCD_WATCH_REVISION: revision,
    ETCD_WATCH_EVENT_TYPE: type === Event_EventType.DELETE ? '"DELETE"' : '"PUT"',
    ETCD_WATCH_KEY: quoteGoString(kv?.key ?? ''),
    ETCD_WATCH_VALUE: quoteGoString(kv?.value ?? ''),
  }
}
