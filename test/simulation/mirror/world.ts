// `World` holds the two clusters of one simulated run, and runs the real agent, promotion and reset
// as simulated processes.
import assert from 'node:assert'
import { isSkipped } from '../../../src/data/keyspace/plans/plan.js'
import { runMirrorAgent } from '../../../src/data/mirror/agent/mirror-agent.js'
import {
  createMirror,
  InterruptedError,
  type Mirror,
  MirrorError,
  type MirrorSettings,
} from '../../../src/data/mirror/mirror.js'
import { readPosition } from '../../../src/data/mirror/position-store.js'
import { promoteMirror } from '../../../src/data/mirror/promote.js'
import { planReset } from '../../../src/data/mirror/reset.js'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { SimulatedProcess } from '../backup/process.js'
import type { ModelCluster } from '../etcd-model/cluster.js'
import { VirtualTime } from '../virtual-time.js'
import { MirrorChecks, type Role } from './checks.js'
import { connectCommand, createCluster } from './connection.js'

export interface Command {
  readonly name: string
  readonly process: SimulatedProcess
  readonly interruption: AbortController
  /** The process is killed after so many more requests. A negative number means never. */
  requestsLeft: number
}

export class World {
  readonly time = new VirtualTime()
  readonly wall = (): number => 1_000_000 + this.time.now
  readonly random: (limit: number) => number
  readonly source: ModelCluster
  readonly destination: ModelCluster
  readonly settings: MirrorSettings
  readonly checks: MirrorChecks
  readonly trace: string[] = []
  readonly statistics: Record<string, number> = {}
  /** The reasons for a stop that the faults so far can explain. */
  readonly expectedStops = new Set<RegExp>()
  /** The agents that were running when a reset started. */
  readonly agentsBeforeReset = new Set<Command>()
  hasFaults = true
  needsReset = false
  failure: string | undefined
  readonly #agents: Command[] = []
  #nextId = 1

  constructor(seed: number) {
    const random = seededRandom(seed)
    this.random = random
    this.source = createCluster(this.wall, random)
    this.destination = createCluster(this.wall, random)
    const sourcePrefix = random(4) === 0 ? '' : '/app'
    const destinationPrefix = sourcePrefix && (random(2) === 0 ? '/app' : '/new/name')
    const leases = random(3) === 0 ? 'drop' : 'skip'
    this.settings = { sourcePrefix, destinationPrefix, separator: '/', leases }
    this.checks = new MirrorChecks(this.settings, this.destination)
    this.source.settings.sendsProgress = random(2) === 0
    this.destination.settings.maxTxnOps = [4, 8, 128][random(3)] ?? 128
    this.destination.settings.maxRequestBytes = random(2) === 0 ? 1500 : 20_000
  }

  get agents(): Command[] {
    return this.#agents.filter(({ process }) => !process.lifetime.hasEnded)
  }

  log(text: string): void {
    this.trace.push(`${this.time.now} ${text}`)
  }

  count(name: string): void {
    this.statistics[name] = (this.statistics[name] ?? 0) + 1
  }

  fail(error: unknown): void {
    this.failure ??= error instanceof Error ? error.message : String(error)
  }

  run(durationMs: number, isDone = (): boolean => false): Promise<void> {
    // This event lets the commands that have just been started run up to their first timer.
    this.time.after(0, () => {})
    return this.time.runUntil(this.time.now + durationMs, () => !!this.failure || isDone())
  }

  startAgent(): void {
    const agent = this.#start('agent', async (mirror, name) => {
      const write = (text: string, fields = {}) =>
        this.log(`${name}: ${text} ${JSON.stringify(fields)}`)
      const log = { debug: write, info: write, warn: write, error: write }
      const owner = { agent: name, agentId: name }
      await runMirrorAgent({ mirror, log, owner, onPosition() {} }).catch((error) => {
        const isExpected = [...this.expectedStops].some((reason) => reason.test(error.message))
        assert(error instanceof MirrorError && isExpected, `an agent has failed: ${error.message}`)
        this.needsReset = true
        this.count('stops')
        write(error.message)
      })
    })
    this.#agents.push(agent)
  }

  startPromotion(): Command {
    this.expectedStops.add(/was promoted earlier/)
    return this.#start('promote', async (mirror) => {
      const startRevision = this.source.revision
      const { revision } = await promoteMirror(mirror, { timeoutMs: 5000, dryRun: false })
      assert(revision >= startRevision, 'a promotion has missed a change')
      this.count('promotions')
    })
  }

  startReset(): Command {
    this.expectedStops.add(/`mirror reset` has started/)
    for (const agent of this.agents) this.agentsBeforeReset.add(agent)
    return this.#start('reset', async (mirror) => {
      const reset = await planReset(mirror, await readPosition(mirror))
      if (reset.obstacle !== undefined) throw new MirrorError(reset.obstacle)
      await reset.begin()
      for await (const items of reset.changes()) {
        for (const item of items) {
          assert(!isSkipped(item), 'a reset has skipped a key')
          const { key, value } = item
          this.destination.commit([{ key: `${key}`, ...(value && { value: `${value}` }) }])
        }
      }
      await reset.finish()
      this.needsReset = false
      this.count('resets')
    })
  }

  #start(role: Role, run: (mirror: Mirror, name: string) => Promise<void>): Command {
    const name = `${role}-${this.#nextId++}`
    const process = new SimulatedProcess(this)
    const command = { name, process, interruption: new AbortController(), requestsLeft: -1 }
    const options = {
      settings: this.settings,
      sourceName: 'source',
      destinationName: 'destination',
      positionKey: Buffer.from(this.checks.positionKey),
      clock: process.clock,
      random: { below: this.random, bytes: () => Buffer.from(String(this.#nextId++)) },
      // The longer outages exceed this deadline.
      call: { signal: command.interruption.signal, deadlineMs: 2500 },
      warn() {},
    }
    const operatingErrors = [MirrorError, InterruptedError, ContextError, EtcdError]
    this.#connect(role, command)
      .then((connections) => run(createMirror(options, connections), name))
      .catch((error) => {
        this.log(`${name}: ${error.message}`)
        if (!operatingErrors.some((type) => error instanceof type)) this.fail(error)
      })
      .finally(() => process.lifetime.end())
    return command
  }

  async #connect(role: Role, command: Command) {
    const { source, destination } = this
    const { process, name } = command
    const isUnlucky = (odds: number): boolean => this.hasFaults && this.random(odds) === 0
    const link = { time: this.time, process, isUnlucky }
    const startMs = this.wall()
    let lastRead = source.history
    const countRequest = (): void => {
      if (command.requestsLeft-- === 0) process.lifetime.end()
    }
    const onSourceRequest = () => {
      lastRead = source.history
      countRequest()
      return () => {}
    }
    const onDestinationRequest = () => {
      const history = lastRead
      countRequest()
      return () => {
        this.count('checkedRevisions')
        const position = destination.history.state.get(this.checks.positionKey)?.value
        this.log(`${name} wrote ${destination.revision}: ${position}`)
        try {
          this.checks.checkCommit({ role, startMs }, history)
        } catch (error) {
          this.fail(error)
        }
      }
    }
    return {
      source: await connectCommand({ ...link, cluster: source, onRequest: onSourceRequest }),
      destination: await connectCommand({
        ...link,
        cluster: destination,
        onRequest: onDestinationRequest,
      }),
    }
  }
}
