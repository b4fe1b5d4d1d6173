// This module runs the command of `tsctl watch … -- command` once per event, sequentially. The
// command receives the event in environment variables and inherits standard output and standard
// error. As in etcdctl, it gets no standard input, except with `-w jsonl`, where it receives the
// event's JSON line.

import { ExitCode } from '../../../platform/process/exit-codes.js'
import { type Event, Event_EventType } from '../../../protocol/etcd/gen/kv.js'
import { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { quoteGoString, quoteGoStringList } from '../../../protocol/etcd/quote.js'
import { type CommandContext, CommandExit } from '../../framework/command.js'
import { describeChildFailure, signalExitError } from '../../framework/process/child-process.js'
import { supervise } from '../../framework/process/supervisor.js'

/** These signals also end the watch, once the running command has exited. */
const stopSignals: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGQUIT', 'SIGBREAK']

/**
 * Runs `command` for each event. If it fails, prints the reason and throws a `CommandExit` without
 * a message.
 */
export async function runForEvents(
  ctx: CommandContext,
  command: readonly string[],
  { header, events }: WatchResponse,
): Promise<void> {
  const formatEvent = ctx.outputFormat === 'jsonl' ? await loadEventFormatter() : undefined
  for (const event of events) {
    const env = { ...ctx.env, ...eventVariables(header?.revision ?? '0', event) }
    const stdin = formatEvent === undefined ? 'ignore' : { text: formatEvent(event) }
    let stopSignal: NodeJS.Signals | undefined
    const onSignal = (signal: NodeJS.Signals): void => {
      if (stopSignals.includes(signal)) stopSignal = signal
    }
    let exit = await supervise(ctx, command, env, { stdin, onSignal })
    // The limit of a variable depends on the system. Standard input still has the whole event.
    for (const name of stdin === 'ignore' ? [] : ['ETCD_WATCH_VALUE', 'ETCD_WATCH_KEY']) {
      if (exit.kind !== 'unstarted' || exit.error.code !== 'E2BIG') break
      delete env[name]
      exit = await supervise(ctx, command, env, { stdin, onSignal })
    }
    if (stopSignal !== undefined) throw signalExitError(stopSignal)
    const failure = describeChildFailure(exit)
    if (failure === undefined) continue
    ctx.writeStderr(`command ${quoteGoStringList(command)} error (${failure})\n`)
    throw new CommandExit(ExitCode.failure)
  }
}

async function loadEventFormatter(): Promise<(event: Event) => Uint8Array> {
  const { loadFormat } = await import('../../output/format.js')
  const settings = { hex: false, tableStyle: 'ascii', columns: [], isTerminal: false } as const
  const format = await loadFormat('jsonl', { ...settings, color: false })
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
