// `ConnectProgress` shows why a command waits while it cannot connect to a server:
//
//     ⠹ Waiting for 127.0.0.1:2379: connection refused
//
// The line needs a call that waits and an attempt that has failed, so a slow server gets none. It
// covers only the first connection of a channel, and only until the command prints a result. After
// that, a pager or a child may use the terminal, and `reportOutages` reports what happens.
//
// The command may still succeed, and a job with a terminal would then read the line as a part of
// the result. The line therefore also needs a sign that a person has typed the command.

import { replaceCalls } from '../../../connection/channel/replace-calls.js'
import type { Timer } from '../../../platform/time/clock.js'
import type { Channel, DialingChannel } from '../../../protocol/grpc/client/channel.js'
import type { Io, OutputState } from '../streams/io.js'

/** With the `showDelayMs` of every progress line, a failure appears within about a second. */
const checkIntervalMs = 500

/** A call that has begun before its channel had a connection. */
interface WaitingCall {
  readonly channel: DialingChannel
}

export class ConnectProgress {
  readonly #io: Io
  readonly #output: OutputState
  readonly #calls = new Set<WaitingCall>()
  #timer: Timer | undefined
  /** It is set while the line runs. Aborting it removes the line at once. */
  #line: AbortController | undefined
  #hasCalled = false
  #isClosed = false

  constructor(io: Io, output: OutputState) {
    this.#io = io
    this.#output = output
    output.beforeWrite = (stream) => {
      // What standard output gets before the first call is a prompt, and not a result.
      if (stream === 'stdout' && this.#hasCalled) this.close()
      // A message, such as the warning of an outage, takes the place of the line.
      else if (this.#line !== undefined) this.#forget(() => true)
    }
  }

  /** Returns a channel whose calls show the line while they wait for `channel` to connect. */
  observe(channel: DialingChannel): Channel {
    const observed = replaceCalls(channel, {
      unary: (...args) => {
        const call = this.#add(channel)
        const response = channel.unary(...args)
        return call ? response.finally(() => this.#forget((it) => it === call)) : response
      },
      // A stream waits until its channel connects or is closed.
      stream: (...args) => {
        this.#add(channel)
        return channel.stream(...args)
      },
    })
    return Object.assign(observed, {
      close: () => {
        this.#forget((call) => call.channel === channel)
        return channel.close()
      },
    })
  }

  /** Removes the line, and shows no further one. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#forget(() => true)
  }

  #add(channel: DialingChannel): WaitingCall | undefined {
    this.#hasCalled = true
    if (channel.everConnected || this.#isClosed || this.#output.hasFullScreen) return undefined
    const call = { channel }
    this.#calls.add(call)
    this.#timer ??= this.#io.clock.every(checkIntervalMs, () => this.#check())
    return call
  }

  /** Forgets the calls that have ended or connected, and removes a line that has lost its cause. */
  #forget(hasEnded: (call: WaitingCall) => boolean): void {
    for (const call of this.#calls) {
      if (hasEnded(call) || call.channel.everConnected) this.#calls.delete(call)
    }
    if (this.#findFailure() !== undefined) return
    this.#line?.abort()
    this.#line = undefined
    if (this.#calls.size > 0) return
    const timer = this.#timer
    this.#timer = undefined
    timer?.cancel()
  }

  #findFailure(): Error | undefined {
    return [...this.#calls].find((it) => it.channel.lastConnectError)?.channel.lastConnectError
  }

  #check(): void {
    this.#forget(() => false)
    const failure = this.#findFailure()
    if (failure === undefined || this.#line !== undefined) return
    this.#line = new AbortController()
    // The command does not depend on the line, so it continues if the code cannot be loaded.
    this.#show(failure, this.#line.signal).catch(() => undefined)
  }

  async #show(firstFailure: Error, signal: AbortSignal): Promise<void> {
    if ((await this.#io.isTyped?.()) === false) return
    const onRemoval = (release: () => void): void =>
      signal.aborted ? release() : signal.addEventListener('abort', release)
    const { startProgressLine } = await import('./progress-line.js')
    const { stop } = await startProgressLine(this.#io, (columns) => {
      const text = `Waiting for ${(this.#findFailure() ?? firstFailure).message}`
      return text.length <= columns ? text : `${text.slice(0, columns - 1)}…`
    })
    onRemoval(stop)
    // Without this, Ctrl-C would end the process and leave the line on the screen.
    const stopCatching = await this.#io.files.cleanUpOnSignal?.(async () => this.close())
    if (stopCatching !== undefined) onRemoval(stopCatching)
  }
}
