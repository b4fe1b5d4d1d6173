// These tests kill the leader while three clients, each configured with all three endpoints, are
// writing: Node's etcd3, Go's etcdctl and tsctl's own connection. The clients must see only errors
// that a real etcd also returns, recover by themselves, and lose no acknowledged write.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { Etcd3 } from 'etcd3'
import { expect, test } from 'vitest'
import type { Connection } from '../../src/connection/connection.js'
import { connected } from '../support/clients/connecting.js'
import {
  type ProcessCluster,
  type Program,
  startProcessCluster,
  waitForLeader,
} from '../support/servers/cluster.js'
import { describeWithEtcd } from '../support/servers/real-etcd.js'

const flags = ['--heartbeat-interval=50', '--election-timeout=500']
/**
 * The number of writes that must be acknowledged before the leader is killed, and again afterwards.
 */
const acknowledgedMin = 10
const timeoutMs = 2_000

/** The errors allowed for a write that a follower forwarded to the dead leader. */
const forwardingErrors =
  /context deadline exceeded|etcdserver: (request timed out|no leader|leader changed)/
/** The errors allowed for a write that was sent, or about to be sent, to the dead leader itself. */
const connectionErrors =
  /transport is closing|connection (to \S+ lost|error|refused|reset|closed|dropped)|ECONN|EOF/i

interface Writer {
  name: string
  put(key: string, value: string): Promise<unknown>
}

/** Writes keys one at a time until enough writes that started after the kill are acknowledged. */
class WriteLoad {
  readonly acknowledged = new Map<string, string>()
  readonly errors: string[] = []
  /** Resolves when enough writes are acknowledged for the leader to be killed. */
  readonly warm: Promise<void>
  readonly done: Promise<void>
  isKilled = false
  #becomeWarm: () => void = () => {}

  constructor(writer: Writer) {
    this.warm = new Promise((resolve) => {
      this.#becomeWarm = resolve
    })
    this.done = this.#run(writer)
  }

  async #run({ name, put }: Writer): Promise<void> {
    for (let i = 0, after = 0; after < acknowledgedMin; i++) {
      const { isKilled } = this
      try {
        await put(`${name}/${i}`, `v${i}`)
        this.acknowledged.set(`${name}/${i}`, `v${i}`)
        if (isKilled) after++
        if (this.acknowledged.size === acknowledgedMin) this.#becomeWarm()
      } catch (error) {
        const { message, stderr } = error as Error & { stderr?: string }
        this.errors.push(`${name}: ${stderr ?? message}`)
      }
    }
  }
}

function etcdctl({ endpoints }: ProcessCluster): Writer {
  const env = { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: endpoints.join(',') }
  const run = promisify(execFile)
  const flag = `--command-timeout=${timeoutMs}ms`
  return {
    name: 'etcdctl',
    put: (key, value) => run('etcdctl', [flag, 'put', key, value], { env, timeout: 60_000 }),
  }
}

const etcd3 = (client: Etcd3): Writer => ({
  name: 'etcd3',
  put: (key, value) => client.put(key).value(value).exec(),
})

const tsctlWriter = ({ kv }: Connection): Writer => ({
  name: 'own',
  put: (key, value) =>
    kv.put({ key: Buffer.from(key), value: Buffer.from(value) }, { deadlineMs: timeoutMs }),
})

describeWithEtcd('clients of three members, whose leader is killed', () => {
  const programs: Program[] = ['tsctl', 'etcd']
  test.concurrent.each(programs)(
    'recover and lose no acknowledged write with %s',
    async (program) => {
      await using cluster = await startProcessCluster({
        programs: [program, program, program],
        flags,
      })
      await using connection = await connected(cluster.endpoints)
      const client = new Etcd3({ hosts: cluster.endpoints.map((endpoint) => `http://${endpoint}`) })
      try {
        const loads = [etcdctl(cluster), etcd3(client), tsctlWriter(connection)].map(
          (each) => new WriteLoad(each),
        )
        const leader = await waitForLeader(cluster.members)
        await Promise.all(loads.map(({ warm }) => warm))
        await leader.stop('SIGKILL')
        for (const load of loads) load.isKilled = true
        await Promise.all(loads.map(({ done }) => done))
        for (const { acknowledged, errors } of loads) {
          expect(
            errors.filter(
              (error) => !forwardingErrors.test(error) && !connectionErrors.test(error),
            ),
          ).toEqual([])
          for (const [key, value] of acknowledged) {
            expect(await client.get(key).string()).toBe(value)
          }
        }
      } finally {
        client.close()
      }
    },
  )
})
