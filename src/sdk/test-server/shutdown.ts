// This module stops a test server or cluster exactly once, together with its clients. A server that
// was never stopped does not keep the process alive and would go unnoticed, so this module also
// prints a warning about it when the process exits.
import { writeSync } from 'node:fs'
import vm from 'node:vm'
import type { ClientSet } from './client.js'

interface ShutdownTarget {
  /** The server or cluster object that was passed to `registerRunning`. */
  owner: object
  clients: ClientSet
  /** Stops the owner itself. It is called after the clients are closed. */
  stopOwner(): Promise<void>
}

/**
 * Runs the shutdown of a test server or cluster once: it closes the clients and then stops the
 * owner.
 */
export class Shutdown {
  readonly #target: ShutdownTarget
  #stopPromise: Promise<void> | undefined

  constructor(target: ShutdownTarget) {
    this.#target = target
  }

  get hasStarted(): boolean {
    return this.#stopPromise !== undefined
  }

  /** Starts the shutdown. Later calls return the same promise. */
  readonly stop = (): Promise<void> => {
    this.#stopPromise ??= this.#run()
    return this.#stopPromise
  }

  async #run(): Promise<void> {
    const { owner, clients } = this.#target
    unregisterRunning(owner)
    await clients.close()
    await this.#target.stopOwner()
  }
}

interface StartInfo {
  port: number
  /** The test and source location that started the server, as text for the warning. */
  startedBy: string
}

const runningServers = new Map<object, StartInfo>()
let hasExitListener = false

/**
 * Registers a started server or cluster, so that it is reported at process exit unless it is
 * stopped first.
 */
export function registerRunning(server: object, startInfo: StartInfo): void {
  runningServers.set(server, startInfo)
  if (hasExitListener) return
  hasExitListener = true
  realProcess().on('exit', () => {
    for (const line of unstoppedServerWarnings()) writeSync(2, `${line}\n`)
  })
}

/**
 * Returns the real `process`. Jest runs tests in a VM context with a copy that never receives the
 * exit event.
 */
const realProcess = (): NodeJS.Process => vm.runInThisContext('process')

function unregisterRunning(server: object): void {
  runningServers.delete(server)
}

/** Returns one warning line for each server that has not been stopped. */
export function unstoppedServerWarnings(): string[] {
  return [...runningServers.values()].map(
    ({ port, startedBy }) =>
      `the tsctl server on port ${port} was not stopped; started ${startedBy}`,
  )
}

/**
 * Describes the test and source location that are starting a server. Call it before the first
 * await, while the caller is still on the stack.
 */
export function startedBy(): string {
  const name = currentTestName()
  const location = callerLocation()
  return name === undefined ? `at ${location}` : `by the test "${name}" at ${location}`
}

/** Returns the name of the running test, which Jest and Vitest expose through a global `expect`. */
function currentTestName(): string | undefined {
  const globalKeys: readonly PropertyKey[] = ['expect', Symbol.for('expect-global')]
  for (const key of globalKeys) {
    const expect: unknown = Reflect.get(globalThis, key)
    if (typeof expect !== 'function' || !('getState' in expect)) continue
    const { getState } = expect
    const state: unknown = typeof getState === 'function' ? getState() : undefined
    if (typeof state !== 'object' || state === null || !('currentTestName' in state)) continue
    if (typeof state.currentTestName === 'string') return state.currentTestName
  }
  return undefined
}

/** Returns the first stack frame outside the test server's own directory. */
function callerLocation(): string {
  const lines = (new Error().stack ?? '').split('\n').slice(1)
  const ownDirectory = frameDirectory(lines[0] ?? '')
  const isCallerFrame = (line: string) =>
    frameDirectory(line) !== ownDirectory && !/node:|(at |\()<anonymous>/.test(line)
  const callerFrame = lines.find(isCallerFrame)
  return callerFrame?.replace(/^\s*at\s+(async\s+)?/, '') ?? 'an unknown location'
}

/**
 * Extracts the directory from a stack frame: ` at f (/some/where/file.js:1:2)` gives /some/where.
 */
const frameDirectory = (line: string): string => /\(?([^( ]*)\/[^/]*$/.exec(line)?.[1] ?? ''
