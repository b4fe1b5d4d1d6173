// ending.ts: how a server or a cluster inside a program ends: once, and its clients with it.
// Nothing keeps the process alive because of one that was not stopped, so it is named when the
// process ends.
import { writeSync } from 'node:fs'
import vm from 'node:vm'
import type { ClientSet } from './client.js'

interface ShutdownTarget {
  /** What noteRunning() was told of. */
  owner: object
  clients: ClientSet
  /** Ends what is the owner's own, after its clients. */
  end(): Promise<void>
}

export class Shutdown {
  readonly #target: ShutdownTarget
  #stopPromise: Promise<void> | undefined

  constructor(target: ShutdownTarget) {
    this.#target = target
  }

  get hasStarted(): boolean {
    return this.#stopPromise !== undefined
  }

  /** The second call waits for the first. */
  readonly stop = (): Promise<void> => {
    this.#stopPromise ??= this.#run()
    return this.#stopPromise
  }

  async #run(): Promise<void> {
    const { owner, clients } = this.#target
    unregisterRunning(owner)
    await clients.close()
    await this.#target.end()
  }
}

interface StartInfo {
  port: number
  startedBy: string
}

const runningServers = new Map<object, StartInfo>()
let hasExitListener = false

export function registerRunning(server: object, startInfo: StartInfo): void {
  runningServers.set(server, startInfo)
  if (hasExitListener) return
  hasExitListener = true
  realProcess().on('exit', () => {
    for (const line of unstoppedServerWarnings()) writeSync(2, `${line}\n`)
  })
}

/** Tests of jest run in a context with a copy of `process`, which nobody tells of the end. */
const realProcess = (): NodeJS.Process => vm.runInThisContext('process')

function unregisterRunning(server: object): void {
  runningServers.delete(server)
}

/** A line for each. */
export function unstoppedServerWarnings(): string[] {
  return [...runningServers.values()].map(
    ({ port, startedBy }) =>
      `the tsctl server on port ${port} was not stopped; started ${startedBy}`,
  )
}

/** To be asked first, as long as the caller stands in the stack. */
export function startedBy(): string {
  const name = currentTestName()
  const location = callerLocation()
  return name === undefined ? `at ${location}` : `by the test "${name}" at ${location}`
}

/** jest and vitest tell it through their expect, where there is one. */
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

/** The first place in the stack that is not in the folder of this library. */
function callerLocation(): string {
  const lines = (new Error().stack ?? '').split('\n').slice(1)
  const ownDirectory = frameDirectory(lines[0] ?? '')
  const isCallerFrame = (line: string) =>
    frameDirectory(line) !== ownDirectory && !/node:|(at |\()<anonymous>/.test(line)
  const callerFrame = lines.find(isCallerFrame)
  return callerFrame?.replace(/^\s*at\s+(async\s+)?/, '') ?? 'an unknown place'
}

/** `    at f (/some/where/file.js:1:2)` is in /some/where. */
const frameDirectory = (line: string): string => /\(?([^( ]*)\/[^/]*$/.exec(line)?.[1] ?? ''
