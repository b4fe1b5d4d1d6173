// This module runs the built `mirror` commands between two real clusters under load and faults.
import assert from 'node:assert'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { programArgv } from '../../../support/programs/program.js'
import { eventually } from '../../../support/servers/cluster.js'
import { seededRandom } from '../../../support/values/seeded-random.js'
import { checkRecordings, Recorder } from './recorder.js'
import { cacert, call, type SecureCluster } from './secure-cluster.js'

interface Clusters {
  readonly source: SecureCluster
  readonly destination: SecureCluster
}

export async function runMirrorChaos(
  clusters: Clusters,
  { rounds, seed }: { rounds: number; seed: number },
): Promise<string> {
  using run = new ChaosRun(clusters)
  const load = new AbortController()
  try {
    await run.startLoad(seededRandom(seed), load.signal)
    const faults = Object.entries(run.faults)
    for (let round = 0; round < rounds; round++) {
      const [name, inject] = faults[(seed + round) % faults.length] ?? assert.fail()
      await run.catchUp()
      run.log.push(`round ${round + 1}: ${name}\n`)
      await inject()
    }
    await run.catchUp()
    load.abort()
    return await run.finish()
  } catch (cause) {
    throw new Error(`seed ${seed} failed:\n${run.log.slice(-60).join('')}`, { cause })
  } finally {
    load.abort()
  }
}

const waitUntil = (what: string, isMet: () => boolean) =>
  eventually(what, async () => isMet() || undefined)

const putOperation = (key: string, value: string, lease = '0') => ({
  request_put: { key: Buffer.from(key), value: Buffer.from(value), lease },
})

class ChaosRun {
  readonly log: string[] = []
  readonly #clusters: Clusters
  readonly #recorders = { source: new Recorder(), destination: new Recorder() }
  readonly #agents: ReturnType<ChaosRun['start']>[] = []
  #load: Promise<unknown> | undefined

  readonly faults = {
    'kill the leader of the source': () => this.#clusters.source.killLeader(),
    'kill the leader of the destination': () => this.#clusters.destination.killLeader(),
    'move both leaders': () =>
      Promise.all([this.#clusters.source.moveLeader(), this.#clusters.destination.moveLeader()]),
    'delete 5,000 keys in one revision': async () => {
      await this.#putManyKeys()
      const range = { key: Buffer.from('/app/many/'), range_end: Buffer.from('/app/many0') }
      await eventually('a deletion', () => this.#clusters.source.root.kv.deleteRange(range, call))
    },
    'stop the agents and compact': async () => {
      await this.#stopAgents('SIGTERM')
      await this.#putManyKeys()
      for (const side of ['source', 'destination'] as const) {
        const revision = String(this.#recorders[side].revision)
        await this.#clusters[side].root.kv.compact({ revision }, call)
      }
    },
    'kill the agents': () => this.#stopAgents('SIGKILL'),
  }

  constructor(clusters: Clusters) {
    this.#clusters = clusters
    for (const side of ['source', 'destination'] as const) {
      this.#recorders[side]
        .record(clusters[side].root)
        .catch((error) => this.log.push(`${error}\n`))
    }
  }

  [Symbol.dispose](): void {
    for (const { child } of this.#agents) child.kill('SIGKILL')
  }

  start(...args: string[]) {
    const { source, destination } = this.#clusters
    const [file = '', ...argv] = [
      ...[...programArgv(), 'mirror', ...args, '/app', '--to', destination.urls],
      ...['--endpoints', source.urls, '--cacert', cacert, '--user=mirror:pw', '--dial-timeout=20s'],
    ]
    const child = spawn(file, argv, { env: {} })
    for (const output of [child.stdout, child.stderr]) {
      output.on('data', (chunk) => this.log.push(`${args[0]} ${child.pid}: ${chunk}`))
    }
    return { child, code: once(child, 'close').then(([code]) => code) }
  }

  async startLoad(random: (limit: number) => number, signal: AbortSignal): Promise<void> {
    const { kv, lease } = this.#clusters.source.root
    const { ID } = await lease.leaseGrant({ TTL: '86400' }, call)
    await this.#putManyKeys()
    const pickKey = () => ['/app', '/app.x', '/other'][random(10)] ?? `/app/${random(200)}`
    const change = (key: string) =>
      random(4) === 0
        ? { request_delete_range: { key: Buffer.from(key) } }
        : putOperation(key, `${random(1e9)}`, random(10) === 0 ? ID : '0')
    const write = async (): Promise<void> => {
      while (!signal.aborted) {
        const keys = new Set(Array.from({ length: 1 + random(4) }, pickKey))
        await kv.txn({ success: [...keys].map(change) }, call).catch(() => {})
      }
    }
    this.#load = write()
  }

  /** Starts the missing agents, and waits until the copy has followed for two more seconds. */
  async catchUp(): Promise<void> {
    while (this.#agents.length < 2) this.#agents.push(this.start('follow'))
    const targetMs = Date.now() + 2000
    const { destination } = this.#recorders
    await waitUntil('the copy', () => (destination.position?.reachedMs ?? 0) > targetMs)
    for (const { child } of this.#agents) assert.equal(child.exitCode, null, 'an agent has exited')
  }

  async finish(): Promise<string> {
    const { source, destination } = this.#clusters
    await this.#load
    // The lag must also stay low while only other keys change.
    await source.root.kv.put({ key: Buffer.from('/other') }, call)
    await this.catchUp()
    const summary = checkRecordings(this.#recorders.source, this.#recorders.destination)
    assert.equal(await this.start('status', '--max-lag=1m').code, 0)
    await destination.root.kv.put({ key: Buffer.from('/app/foreign') }, call)
    await this.#expectExits(7)
    assert.equal(await this.start('status').code, 1)
    assert.equal(await this.start('reset', '--yes').code, 0)
    await this.catchUp()
    await source.root.kv.put({ key: Buffer.from('/app/last') }, call)
    assert.equal(await this.start('promote').code, 0)
    await this.#expectExits(0)
    assert.equal(this.#recorders.destination.digests.at(-1), this.#recorders.source.digests.at(-1))
    const warnings = new Set(this.log.join('').match(/(?<=\twarn\t).*/gi))
    return [summary, ...[...warnings].map((text) => `    warning: ${text}`)].join('\n')
  }

  async #expectExits(code: number): Promise<void> {
    await waitUntil(`exit code ${code}`, () =>
      this.#agents.every(({ child }) => child.exitCode === code),
    )
    this.#agents.length = 0
  }

  async #stopAgents(signal: NodeJS.Signals): Promise<void> {
    for (const { child, code } of this.#agents.splice(0)) {
      child.kill(signal)
      await code
    }
  }

  async #putManyKeys(): Promise<void> {
    for (let group = 0; group < 50; group++) {
      const success = Array.from({ length: 100 }, (_, index) =>
        putOperation(`/app/many/${group}/${index}`, `${this.log.length}`),
      )
      await eventually('a write', () => this.#clusters.source.root.kv.txn({ success }, call))
    }
  }
}
