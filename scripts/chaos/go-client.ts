// This script disturbs a cluster while etcd's Go client writes to it. That client repeats a write
// after some responses, so the server must send none of them for a write that it may have proposed.
// The script exits with 1 if a key has reached version 2, or if an acknowledged key is missing.
//
// It needs a build, or the executable in TSCTL_BINARY. It also needs `go-writer` on the PATH, which
// `npm run test:scheduled -- go-client` builds from go-writer.go.
//
//     npx tsx scripts/chaos/go-client.ts [--rounds 10]
import '../../test/support/s3/aws-isolation.mjs'
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import type { Connection } from '../../src/connection/connection.js'
import { bytes } from '../../test/support/bytes.js'
import { connected } from '../../test/support/clients/connecting.js'
import {
  type ClusterMember,
  longElectionTimeoutFlag,
  startProcessCluster,
  waitForLeader,
} from '../../test/support/servers/cluster.js'

const { values: flags } = parseArgs({ options: { rounds: { type: 'string', default: '10' } } })

const root = { name: 'root', password: 'secret' }
const writerUser = { name: 'writer', password: 'secret' }
/** This limit only stops hangs. */
const waitMs = 120_000
const callOptions = { deadlineMs: waitMs }

/** A running `go-writer`. Its keys begin with `prefix`. */
class Writer implements Disposable {
  readonly acknowledged = new Set<string>()
  readonly failed = new Set<string>()
  readonly #results = new EventEmitter()
  readonly #child
  readonly #closed
  #lastLine = ''

  constructor(prefix: string, endpoints: readonly string[], timeout: string) {
    const user = `${writerUser.name}:${writerUser.password}`
    const options = { prefix, endpoints: endpoints.join(), timeout, user }
    const args = Object.entries(options).map(([name, value]) => `-${name}=${value}`)
    this.#child = spawn('go-writer', args, { stdio: ['pipe', 'pipe', 'inherit'] })
    this.#closed = once(this.#child, 'close')
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      const [key = '', result] = line.split(' ')
      this[result === 'ok' ? 'acknowledged' : 'failed'].add(key)
      this.#lastLine = line
      this.#results.emit('result')
    })
  }

  /** Resolves when `count` further puts have had this outcome. */
  async waitFor(count: number, outcome: 'acknowledged' | 'failed'): Promise<void> {
    const target = this[outcome].size + count
    const signal = AbortSignal.timeout(waitMs)
    while (this[outcome].size < target) {
      await once(this.#results, 'result', { signal }).catch(() =>
        assert.fail(`too few puts were ${outcome}; the last result was: ${this.#lastLine}`),
      )
    }
  }

  /** Resolves when every put has ended. */
  async finish(): Promise<void> {
    this.#child.stdin.end()
    assert.deepEqual(await this.#closed, [0, null], 'go-writer has failed')
  }

  [Symbol.dispose](): void {
    this.#child.kill()
  }
}

interface Scene {
  readonly writer: Writer
  readonly leader: ClusterMember
  readonly followers: readonly ClusterMember[]
  readonly admin: Connection
}

interface Fault {
  /** The timeout of each put, as a Go duration. */
  readonly timeout: string
  /** Whether the fault is pointless unless puts have failed and were still applied. */
  readonly appliesFailedPuts?: true
  disturb(scene: Scene): Promise<void>
}

const restartOf = (signal: NodeJS.Signals): Fault => ({
  timeout: '2s',
  async disturb({ leader }) {
    await leader.stop(signal)
    await leader.start()
  },
})

const faults: Readonly<Record<string, Fault>> = {
  'lost-quorum': {
    timeout: '300ms',
    appliesFailedPuts: true,
    async disturb({ writer, followers }) {
      for (const follower of followers) follower.suspend()
      await writer.waitFor(200, 'failed')
      for (const follower of followers) follower.resume()
    },
  },
  'stopped-leader': restartOf('SIGTERM'),
  'killed-leader': restartOf('SIGKILL'),
  // The client logs in again and repeats a put whose token or auth revision is outdated.
  'outdated-tokens': {
    timeout: '60s',
    async disturb({ writer, admin }) {
      for (let count = 0; count < 5; count++) {
        await admin.auth.userChangePassword(writerUser, callOptions)
        await writer.waitFor(120, 'acknowledged')
      }
    },
  },
}

async function enableAuth(endpoints: readonly string[]): Promise<void> {
  await using connection = await connected(endpoints)
  for (const user of [root, writerUser]) {
    await connection.auth.userAdd(user, callOptions)
    await connection.auth.userGrantRole({ user: user.name, role: 'root' }, callOptions)
  }
  await connection.auth.authEnable(callOptions)
}

/** Runs one fault, prints its counts, and returns whether every put was applied at most once. */
async function runFault(name: string, fault: Fault): Promise<boolean> {
  await using cluster = await startProcessCluster({
    programs: ['tsctl', 'tsctl', 'tsctl'],
    flags: [longElectionTimeoutFlag],
  })
  const leader = await waitForLeader(cluster.members)
  const followers = cluster.members.filter((member) => member !== leader)
  await enableAuth(cluster.endpoints)
  await using admin = await connected(cluster.endpoints, { user: root })
  // With one endpoint, the client would pause before its second attempt. With three, it does not.
  const endpoints = cluster.members.map(() => leader.endpoint)
  using writer = new Writer('key/', endpoints, fault.timeout)
  await writer.waitFor(50, 'acknowledged')
  await fault.disturb({ writer, leader, followers, admin })
  await writer.waitFor(50, 'acknowledged')
  await writer.finish()

  const range = { key: bytes('key/'), range_end: bytes('key0') }
  const { kvs } = await admin.kv.range(range, callOptions)
  const stored = new Set(kvs.map(({ key }) => key.toString()))
  const counts = {
    acknowledged: writer.acknowledged.size,
    failed: writer.failed.size,
    failedButApplied: [...writer.failed].filter((key) => stored.has(key)).length,
    missing: [...writer.acknowledged].filter((key) => !stored.has(key)).length,
    appliedTwice: kvs.filter(({ version }) => version !== '1').length,
  }
  console.log(name, JSON.stringify(counts))
  assert(!fault.appliesFailedPuts || counts.failedButApplied > 0, `${name} has had no effect`)
  return counts.missing === 0 && counts.appliedTwice === 0
}

for (let round = 0; round < Number(flags.rounds); round++) {
  for (const [name, fault] of Object.entries(faults))
    if (!(await runFault(name, fault))) process.exitCode = 1
}
