// Runs the built program while its first endpoint freezes after each successive HTTP/2 frame of a
// command, beside a healthy second member. Every command must end, and all but a put must succeed.
// No write is applied twice, and no lock has two holders. TSCTL_BINARY selects the executable.
import { type ChildProcess, execFile } from 'node:child_process'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Connection } from '../../src/connection/connection.js'
import { prefixRange } from '../../src/protocol/etcd/key-range.js'
import { connected } from '../support/clients/connecting.js'
import { gate } from '../support/grpc/harness.js'
import { freePorts } from '../support/network/free-ports.js'
import { type RelayedFrame, startFreezingRelay } from '../support/network/freezing-relay.js'
import { programArgv } from '../support/programs/program.js'
import { repetitions } from '../support/runner/repetitions.js'
import { startEmbeddedCluster } from '../support/servers/embedded-cluster.js'

interface Result {
  readonly code: unknown
  readonly stdout: string
  readonly stderr: string
}

/** One run of a command. */
interface Trial {
  /** A number that no other trial has. */
  readonly id: number
  readonly key: Buffer
  /** A connection of root, and an endpoint, that pass through no relay. */
  readonly direct: Connection
  readonly directEndpoint: string
  /** Resolves when a relay has forwarded a request that contains `text`. */
  waitForRequest(text: Buffer): Promise<void>
  run(...args: string[]): Promise<Result>
}

interface Row {
  readonly name: string
  readonly hasAuth?: true
  /** CI freezes after one in so many frames, and `SEED` selects which. */
  readonly stride?: number
  check(trial: Trial): Promise<void>
}

/** The longest timeout that the fast path accepts. A put that is frozen waits for all of it. */
const shortTimeout = '--command-timeout=10s'

/** Without pings, only a failover can save a call from a frozen member. */
const longTimeouts = ['--dial-timeout=60s', '--command-timeout=60s', '--keepalive-time=0']

const seed = Number(process.env.SEED ?? 1)

const root = { name: 'root', password: 'secret' }

const checkGet =
  (value: string, ...flags: string[]) =>
  async ({ key, direct, run }: Trial) => {
    await direct.kv.put({ key, value: Buffer.from(value) })
    const expected = { code: 0, stdout: `${key}\n${value}\n`, stderr: '' }
    expect(await run('get', `${key}`, ...flags)).toEqual(expected)
  }

const checkPut =
  (...flags: string[]) =>
  async ({ key, direct, run }: Trial) => {
    const result = await run('put', `${key}`, 'value', shortTimeout, ...flags)
    const [{ version = '0' } = {}] = (await direct.kv.range({ key })).kvs
    if (result.code === 0) return expect([result.stdout, version]).toEqual(['OK\n', '1'])
    expect(result).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/may have been applied/),
    })
    expect(['0', '1']).toContain(version)
  }

async function checkGrant({ id, direct: { lease }, run }: Trial): Promise<void> {
  // The TTL identifies the leases of this trial.
  const ttl = String(10_000 + id)
  const result = await run('lease', 'grant', ttl, ...longTimeouts)
  const { leases } = await lease.leaseLeases({})
  const all = await Promise.all(leases.map(({ ID }) => lease.leaseTimeToLive({ ID })))
  const lines = all
    .filter(({ grantedTTL }) => grantedTTL === ttl)
    .map(
      ({ ID }) => `lease ${BigInt(ID).toString(16).padStart(16, '0')} granted with TTL(${ttl}s)\n`,
    )
  expect(result).toEqual({ code: 0, stdout: lines.join(''), stderr: '' })
}

/** Another client has the lock until the command watches its key. The job lists the queue. */
async function checkLock({ key, direct, directEndpoint, waitForRequest, run }: Trial) {
  const queue = Buffer.from(`${key}/`)
  const rivalKey = Buffer.from(`${queue}rival`)
  await direct.kv.put({ key: rivalKey })
  const list = ['get', `${queue}`, '--prefix', '--keys-only', `--endpoints=${directEndpoint}`]
  const job = ['sh', '-c', 'echo "$ETCD_LOCK_KEY"; "$@"', 'sh', ...programArgv(), ...list]
  // A running watch leaves a frozen member only after a ping.
  const flags = ['--ttl=120', '--command-timeout=60s']
  const running = run('lock', `${key}`, ...flags, '--', ...job, '--command-timeout=60s')
  await Promise.race([waitForRequest(rivalKey), running])
  await direct.kv.deleteRange({ key: rivalKey })
  const result = await running
  const [ownKey] = result.stdout.split('\n')
  expect(result).toEqual({ code: 0, stdout: `${ownKey}\n${ownKey}\n\n`, stderr: '' })
  expect((await direct.kv.range(prefixRange(queue))).kvs).toEqual([])
}

/** A response with this value has three DATA frames. */
const largeValue = 'v'.repeat(40_000)

/** The rows that wait longest come first, so that the others run in the meantime. */
const rows: readonly Row[] = [
  { name: 'lock', check: checkLock, stride: 3 },
  { name: 'put on the fast path', check: checkPut(), stride: 2 },
  { name: 'put', check: checkPut('--prev-kv'), stride: 2 },
  { name: 'get on the fast path', check: checkGet(largeValue, shortTimeout) },
  { name: 'get', check: checkGet(largeValue, '--prefix', ...longTimeouts) },
  {
    name: 'a login',
    hasAuth: true,
    check: checkGet('value', `--user=${root.name}:${root.password}`, ...longTimeouts),
  },
  { name: 'lease grant', check: checkGrant },
]

const children: ChildProcess[] = []

function runProgram(args: readonly string[]): Promise<Result> {
  const [file = '', ...rest] = [...programArgv(), ...args]
  return new Promise((resolve) => {
    const child = execFile(
      file,
      rest,
      { env: { PATH: process.env.PATH } },
      (error, stdout, stderr) =>
        resolve({ code: error === null ? 0 : (error.code ?? error.signal), stdout, stderr }),
    )
    children.push(child)
  })
}

async function startMembers({ hasAuth }: { hasAuth: boolean }) {
  const cluster = await startEmbeddedCluster({
    programs: ['tsctl', 'tsctl'],
    flags: ['--bcrypt-cost=4'],
  })
  const [, directEndpoint] = cluster.endpoints
  const login = [
    `user add ${root.name}:${root.password}`,
    'user grant-role root root',
    'auth enable',
  ]
  for (const step of hasAuth ? login : []) {
    const args = [...step.split(' '), `--endpoints=${directEndpoint}`, ...longTimeouts]
    expect(await runProgram(args)).toMatchObject({ code: 0 })
  }
  const direct = await connected(directEndpoint, hasAuth ? { user: root } : {})
  return { cluster, direct, directEndpoint }
}

type Members = Awaited<ReturnType<typeof startMembers>>

let trialCount = 0

/**
 * Runs a row once, and returns how many frames the first endpoint has forwarded. Without
 * `frameCount`, that is every frame of the command, because the second endpoint is then closed.
 */
async function runTrial(
  { check }: Row,
  { cluster, direct, directEndpoint }: Members,
  { frameCount, onFrozen }: { frameCount?: number; onFrozen?(): void } = {},
): Promise<number> {
  const id = ++trialCount
  let awaited: { text: Buffer; resolve(): void } | undefined
  const onForwarded = ({ from, payload }: RelayedFrame): void => {
    if (from === 'client' && awaited && payload.includes(awaited.text)) awaited.resolve()
    if (first.isFrozen()) onFrozen?.()
  }
  using first = await startFreezingRelay(cluster.endpoints[0], { frameCount, onForwarded })
  using second = await startFreezingRelay(cluster.endpoints[1], { onForwarded })
  const other = frameCount === undefined ? `127.0.0.1:${await freePorts(1)}` : second.endpoint
  await check({
    id,
    key: Buffer.from(`key-${id}-end`),
    direct,
    directEndpoint,
    waitForRequest: (text) =>
      new Promise((resolve) => {
        awaited = { text, resolve }
      }),
    run: (...args) => runProgram([`--endpoints=${first.endpoint},${other}`, ...args]),
  })
  return first.frames.length
}

describe('the built program, with a member that freezes after each frame', () => {
  let members: Members[] = []
  beforeAll(async () => {
    members = await Promise.all([false, true].map((hasAuth) => startMembers({ hasAuth })))
  })
  afterAll(async () => {
    for (const child of children) child.kill('SIGKILL')
    for (const { cluster, direct } of members) {
      await direct.close()
      await cluster[Symbol.asyncDispose]()
    }
  })

  /** A trial starts once the previous one is frozen, so trials wait together but work in turn. */
  let lastTurn = Promise.resolve()
  async function inTurn<T>(work: (endTurn: () => void) => Promise<T>): Promise<T> {
    const previous = lastTurn
    const turn = gate()
    lastTurn = turn.opened
    await previous
    return work(turn.open).finally(turn.open)
  }

  for (const row of rows) {
    test(row.name, { concurrent: true }, async ({ expect }) => {
      const own = members[row.hasAuth ? 1 : 0]
      const total = await inTurn(() => runTrial(row, own))
      const stride = repetitions({ always: row.stride ?? 1, all: 1 })
      const frameCounts = [...Array(total).keys()].filter((it) => (it + seed) % stride === 0)
      const failures = await Promise.all(
        frameCounts.map((frameCount) =>
          inTurn((onFrozen) => runTrial(row, own, { frameCount, onFrozen })).then(
            () => [],
            ({ message, actual }) => ({ frameCount, message, stderr: actual?.stderr }),
          ),
        ),
      )
      expect(frameCounts.length).toBeGreaterThan(2)
      expect(failures.flat(), `of ${total} frames`).toEqual([])
    })
  }
})
