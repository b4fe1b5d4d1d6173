// `OperatorWorld` holds three clusters, and runs the real `mirror` command lines on them as
// simulated processes. Any cluster can be a source or a destination.
import assert from 'node:assert'
import { exitCodeOf } from '../../../../src/cli/errors.js'
import { OperatingError } from '../../../../src/platform/operating-error.js'
import { seededRandom } from '../../../support/values/seeded-random.js'
import { SimulatedProcess } from '../../backup/process.js'
import type { ModelCluster } from '../../etcd-model/cluster.js'
import { VirtualTime } from '../../virtual-time.js'
import { connectCommand, createCluster } from '../connection.js'
import {
  type Clusters,
  checkPromotion,
  checkStatus,
  checkWrite,
  type Invocation,
} from './checks.js'
import { runCommandLine } from './command-line.js'

/** These URLs only name the models. Nothing connects to them. */
export const urls = {
  prod: 'http://127.0.0.1:1',
  dr: 'http://127.0.0.1:2',
  unrelated: 'http://127.0.0.1:3',
} as const

export interface RunningCommand {
  readonly process: SimulatedProcess
  interrupt(): void
}

export class OperatorWorld {
  readonly time = new VirtualTime()
  readonly wall = (): number => 1_000_000 + this.time.now
  readonly random: (limit: number) => number
  readonly clusters: Clusters
  readonly trace: string[] = []
  readonly statistics: Record<string, number> = {}
  /** The `mirror` commands that the last failed command has suggested. */
  suggestions: readonly (readonly string[])[] = []
  failure: string | undefined
  readonly #commands: RunningCommand[] = []
  #nextId = 1

  constructor(seed: number) {
    this.random = seededRandom(seed)
    this.clusters = new Map(
      Object.values(urls).map((url) => [url, createCluster(this.wall, this.random)]),
    )
    const clusterIds = [1, 1 + this.random(2), 3]
    for (const { history } of this.clusters.values()) history.clusterId = clusterIds.shift() ?? 0
  }

  get runningCommands(): RunningCommand[] {
    return this.#commands.filter(({ process }) => !process.lifetime.hasEnded)
  }

  cluster(url: string | undefined): ModelCluster {
    return this.clusters.get(url ?? '') ?? assert.fail(`there is no cluster ${url}`)
  }

  uniqueText(): string {
    return `${this.#nextId++}.`
  }

  log(text: string): void {
    this.trace.push(`${this.time.now} ${text.trimEnd()}`)
  }

  run(durationMs: number, isDone = (): boolean => false): Promise<void> {
    // This event lets the commands that have just been started run up to their first timer.
    this.time.after(0, () => {})
    return this.time.runUntil(this.time.now + durationMs, () => !!this.failure || isDone())
  }

  start(argv: readonly string[]): RunningCommand {
    const name = `command-${this.#commands.length + 1}`
    const print = (text: string): void => this.log(`${name}: ${text}`)
    const flag = (name: string) => argv[argv.indexOf(name) + 1]
    const source = this.cluster(flag('--endpoints'))
    const invocation = {
      argv,
      source,
      destination: this.cluster(flag('--to')),
      startMs: this.wall(),
    }
    const process = new SimulatedProcess(this)
    const listeners = new Set<(signal: NodeJS.Signals) => void>()
    print(argv.join(' '))
    runCommandLine(argv, {
      print,
      clock: process.clock,
      random: { below: this.random, bytes: () => Buffer.from(this.uniqueText()) },
      onInterrupt(listener) {
        listeners.add(listener)
        return () => listeners.delete(listener)
      },
      connect: ({ endpoints: [url] }) => this.#connect(invocation, process, url),
    })
      .then(
        () => this.#check(invocation, () => this.#checkSuccess(invocation)),
        (error) => {
          print(`exit code ${exitCodeOf(error)}: ${error.message}`)
          this.#check(invocation, () => this.#checkFailure(error))
        },
      )
      .finally(() => process.lifetime.end())
    const interrupt = (): void => {
      for (const listener of [...listeners]) listener('SIGTERM')
    }
    this.#commands.push({ process, interrupt })
    return { process, interrupt }
  }

  #checkSuccess(invocation: Invocation): void {
    const { argv } = invocation
    if (argv.includes('--max-lag')) {
      checkStatus(invocation, this.clusters)
      this.#count('checkedStatuses')
    } else if (argv.includes('promote') && !argv.includes('--force')) {
      checkPromotion(invocation)
      this.#count('checkedPromotions')
    }
  }

  #checkFailure(error: unknown): void {
    if (!(error instanceof OperatingError)) throw error
    this.#count('failedCommands')
    const lines = [...error.message.matchAll(/^ {2}tsctl (.* mirror .*)/gm)]
    if (lines.length > 0) this.suggestions = lines.map(([, line = '']) => line.split(' '))
  }

  #connect(invocation: Invocation, process: SimulatedProcess, url: string | undefined) {
    const cluster = this.cluster(url)
    const onCommit = (): void => {
      this.#count('checkedCommandWrites')
      this.#check(invocation, () => checkWrite(invocation, cluster))
    }
    const isUnlucky = (odds: number): boolean => this.random(odds) === 0
    return connectCommand({
      time: this.time,
      process,
      cluster,
      isUnlucky,
      onRequest: () => onCommit,
    })
  }

  #check({ argv }: Invocation, check: () => void): void {
    try {
      check()
    } catch (error) {
      this.failure ??= `${error instanceof Error ? error.message : error}: ${argv.join(' ')}`
    }
  }

  #count(name: string): void {
    this.statistics[name] = (this.statistics[name] ?? 0) + 1
  }
}
