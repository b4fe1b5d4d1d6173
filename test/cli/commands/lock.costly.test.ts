// Tests `lock`: argument parsing, and locks over a real socket. It covers the order of waiters, the
// handling of the child command, mutual exclusion with the real etcdctl, and lost leases.
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parseLockOptions } from '../../../src/cli/commands/lock.js'
import { listProcesses } from '../../../src/platform/process/process-list.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { AdvancingClock } from '../../../src/sdk/test-server/clock.js'
import { liveRun } from '../../support/cli/live-run.js'
import { failing, lastLine, run } from '../../support/cli/run.js'
import { etcdctl } from '../../support/cli/tools.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { suiteDir, testDir } from '../../support/disks/test-dirs.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { eventually } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import { queueKeys, waitForQueueLength } from './queue-keys.js'

test.each([
  [['name'], { ttl: 10 }, { name: 'name', command: [], ttlSeconds: 10 }],
  [[''], { ttl: 10 }, { name: '', command: [] }],
  [['name', 'echo', 'a b'], { ttl: 3 }, { command: ['echo', 'a b'], ttlSeconds: 3 }],
  [['name'], { ttl: -1 }, { ttlSeconds: -1, waitMs: undefined }],
  [['name'], { ttl: 10, wait: 0 }, { waitMs: 0 }],
])('parses lock %j %j', (args, flags, expected) => {
  expect(parseLockOptions(flags, args)).toMatchObject(expected)
})

test.each([
  [[], 128, 'lock takes a lock name argument and an optional command to execute'],
  [['--ttl=2'], 128, 'lock takes a lock name argument and an optional command to execute'],
  [['n', '--wait=-1s'], 128, '--wait must not be negative'],
])('rejects lock %j', async (argv, code, message) => {
  const result = await run(['lock', ...argv])
  expect(result).toMatchObject({ code, dialled: [] })
  expect(lastLine(result)).toBe(`Error: ${message}`)
})

test('rejects a non-numeric TTL with the error message of Go', async () => {
  const { code, stderr } = await run(['lock', 'n', '--ttl=x'])
  expect(code).toBe(1)
  expect(stderr).toMatch(
    /^Error: invalid argument "x" for "--ttl" flag: strconv.ParseInt: parsing "x": invalid syntax\n/,
  )
})

async function* silentStream(_request: unknown, { signal }: { signal: AbortSignal }) {
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve))
}

/** Returns a fake connection on which the lock is free, and the list of keys deleted through it. */
function freeLock(kv: Record<string, () => Promise<unknown>>) {
  const deleted: string[] = []
  const first = { response_range: { kvs: [{ key: Buffer.from('n/1f'), create_revision: '5' }] } }
  const responses = [{ response_put: {} }, first]
  const connection = () => ({
    clock: systemClock,
    lease: { leaseGrant: async () => ({ ID: '31', TTL: '10' }) },
    keepAlive: silentStream,
    watch: silentStream,
    kv: {
      txn: async () => ({ header: { revision: '5' }, succeeded: true, responses }),
      deleteRange: async ({ key }: { key: Buffer }) => ({
        deleted: String(deleted.push(key.toString())),
      }),
      ...kv,
    },
  })
  return { deleted, connection }
}

test('fails if the lock key disappears right after it is created', async () => {
  const { deleted, connection } = freeLock({ range: async () => ({ kvs: [] }) })
  const result = await run(['lock', 'n'], { connection })
  expect(result).toMatchObject({ code: 1, stderr: 'Error: lock lost on init\n', closedCount: 1 })
  expect(deleted).toEqual(['n/1f'])
})

test('releases the lock if an error occurs while acquiring it', async () => {
  const txn = failing(new Error('etcdserver: permission denied'))
  const { deleted, connection } = freeLock({ txn })
  const result = await run(['lock', 'n', 'true'], { connection })
  expect([result.code, lastLine(result)]).toEqual([1, 'Error: etcdserver: permission denied'])
  expect(deleted).toEqual(['n/1f'])
})

test.each([
  [
    'true',
    1,
    'the command has succeeded, but the lock may stay held until its --ttl has passed\nError: etcdserver: no leader\n',
  ],
  ['false', 1, 'Error: exit status 1\n'],
])(
  'reports the right error if the lock cannot be released after running %s',
  async (command, code, stderr) => {
    const deleteRange = failing(new Error('etcdserver: no leader'))
    const { connection } = freeLock({ deleteRange })
    const env = { PATH: process.env.PATH ?? '' }
    expect(await run(['lock', 'n', command], { connection, env })).toMatchObject({ code, stderr })
  },
)

test.each([
  ['was deleted before the command ended', false, 1],
  ['may have been deleted by an earlier attempt to release it', true, 0],
])('the key %s', async (_name, isRepeated, code) => {
  async function deleteRange(_request?: unknown, call?: { onUnknownOutcome(): void }) {
    if (isRepeated) call?.onUnknownOutcome()
    return { deleted: '0' }
  }
  const { connection } = freeLock({ deleteRange })
  const env = { PATH: process.env.PATH ?? '' }
  expect((await run(['lock', 'n', 'true'], { connection, env })).code).toBe(code)
})

test('--wait 0 does not exit with 7 if the cluster is unreachable', async () => {
  const argv = ['lock', 'n', '--wait=0', '--endpoints=unix:missing.sock', '--command-timeout=100ms']
  const result = await run(argv, { connection: 'real' })
  expect([result.code, lastLine(result)]).toEqual([1, 'Error: context deadline exceeded'])
})

test('--wait does not exit with 7 if the cluster stops responding during the wait', async () => {
  const held = { response_range: { kvs: [{ key: Buffer.from('n/1'), create_revision: '4' }] } }
  const txn = async () => ({ header: { revision: '5' }, succeeded: true, responses: [{}, held] })
  const fake = freeLock({ txn, range: () => new Promise(() => {}) }).connection()
  const lease = { ...fake.lease, leaseRevoke: failing(new Error('context deadline exceeded')) }
  const result = await run(['lock', 'n', '--wait=50ms'], { connection: () => ({ ...fake, lease }) })
  expect([result.code, lastLine(result)]).toEqual([1, 'Error: context deadline exceeded'])
})

interface RunningServer extends AsyncDisposable {
  readonly endpoint: string
  readonly port: number
}

const startBundled = (): Promise<RunningServer> => startEmbedded({ storage: 'memory' })

/** Defines the lock tests for one kind of server. Each test uses its own lock name. */
function lockTests(
  startServer: () => Promise<RunningServer>,
  { includesAllCases }: { includesAllCases: boolean },
): void {
  const server = suiteResource(() => startServer())
  const dir = suiteDir()
  let env: Record<string, string>
  let name: string
  let count = 0
  beforeAll(() => {
    env = { ETCDCTL_ENDPOINTS: server.endpoint, PATH: process.env.PATH ?? '' }
  })
  beforeEach(() => {
    count++
    name = `lock${count}`
  })

  const tsctl = createTsctl(() => ({ env }))
  const keys = () => queueKeys({ name, env })
  const waitForKeyCount = (keyCount: number) => waitForQueueLength(keyCount, { name, env })
  const sh = (script: string): string[] => ['--', 'sh', '-c', script]

  test.each(['SIGINT', 'SIGTERM'] as const)('holds the lock until %s', async (signal) => {
    const lock = liveRun(['lock', name], env)
    await lock.waitForOutput(/\n\n/)
    const [key] = await keys()
    expect(lock.stdout()).toBe(`${key}\n\n`)
    expect(key).toMatch(new RegExp(`^${name}/[1-9a-f][0-9a-f]*$`))
    lock.interrupt(signal)
    expect(await lock.code).toBe(0)
    expect(await keys()).toEqual([])
    expect(lock.stderr()).toBe('')
  })

  test('uses the TTL from --ttl and prints the lock key as JSON', async () => {
    const lock = liveRun(['lock', name, '--ttl=33', '-w', 'json'], env)
    await lock.waitForOutput(/\n/)
    const { kvs } = JSON.parse(lock.stdout().replace(/"lease":(\d+)/, '"lease":"$1"'))
    expect(Buffer.from(kvs[0].key, 'base64').toString()).toBe(
      `${name}/${BigInt(kvs[0].lease).toString(16)}`,
    )
    const lease = BigInt(kvs[0].lease).toString(16)
    expect((await tsctl('lease timetolive', lease)).stdout).toMatch(/TTL\(33s\)/)
    lock.interrupt()
    expect(await lock.code).toBe(0)
  })

  test('waiters acquire the lock in order of arrival', async () => {
    const order = path.join(dir, name)
    const holder = liveRun(['lock', name], env)
    await holder.waitForOutput(/\n\n/)
    const waiting: Promise<unknown>[] = []
    for (const number of [1, 2, 3]) {
      waiting.push(tsctl('lock', name, ...sh(`echo ${number} >> ${order}`)))
      await waitForKeyCount(number + 1)
    }
    holder.interrupt()
    await Promise.all(waiting)
    expect(await readFile(order, 'utf8')).toBe('1\n2\n3\n')
  })

  if (!includesAllCases) return

  test('if the middle waiter gives up, the last one still waits for the holder', async () => {
    const holder = liveRun(['lock', name], env)
    await holder.waitForOutput(/\n\n/)
    const second = liveRun(['lock', name], env)
    await waitForKeyCount(2)
    const third = liveRun(['lock', name], env)
    await waitForKeyCount(3)
    second.interrupt()
    await second.code
    await tsctl("put 'a later event' 1")
    expect(third.stdout()).toBe('')
    holder.interrupt()
    await third.waitForOutput(/\n\n/)
    third.interrupt()
    expect(await third.code).toBe(0)
  })

  test('passes the lock key and revision to the command, and releases the lock when it exits', async () => {
    const outputFile = path.join(dir, name)
    const script = `echo "$ETCD_LOCK_KEY $ETCD_LOCK_REV" > ${outputFile}`
    expect(await tsctl('lock', name, ...sh(script))).toMatchObject({ code: 0, stderr: '' })
    const [, revision] =
      /^lock\d+\/[0-9a-f]+ (\d+)\n$/.exec(await readFile(outputFile, 'utf8')) ?? []
    const { stdout } = await tsctl('get nothing -w json')
    // Acquiring the lock creates one revision, and releasing it creates the next.
    expect(JSON.parse(stdout).header.revision).toBe(Number(revision) + 1)
    expect(await keys()).toEqual([])
  })

  test('without a command, exits when the lease is lost', async () => {
    const lock = liveRun(['lock', name, '--ttl=600'], env)
    await lock.waitForOutput(/\n\n/)
    await tsctl('lease revoke', leaseIdOf(await keys()))
    expect(await lock.code).toBe(1)
    expect(lock.stderr()).toBe('Error: session expired\n')
  })

  test('exits when its key is deleted', async () => {
    const lock = liveRun(['lock', name, '--ttl=600'], env)
    await lock.waitForOutput(/\n\n/)
    await tsctl('del --prefix', `${name}/`)
    expect([await lock.code, lock.stderr()]).toEqual([1, 'Error: session expired\n'])
  })

  test('a waiter stops waiting when its lease is lost', async () => {
    const holder = liveRun(['lock', name], env)
    await holder.waitForOutput(/\n\n/)
    const [held] = await keys()
    const clock = new AdvancingClock(systemClock)
    const waiter = liveRun(['lock', name, '--ttl=600'], env, { clock })
    await waitForKeyCount(2)
    await tsctl('lease revoke', leaseIdOf((await keys()).filter((key) => key !== held)))
    // The waiter learns of the loss from its next renewal, which is due after a third of the TTL.
    clock.shift(200_000)
    clock.runDueTimers()
    expect(await waiter.code).toBe(1)
    expect(waiter.stderr()).toBe('Error: mutex: session is expired\n')
    holder.interrupt()
    expect(await holder.code).toBe(0)
  })

  test.each([
    ['at once', ''],
    // The behavior of the child does not depend on the server, so this case runs on only one kind.
    ...(startServer === startBundled
      ? [['with SIGKILL if it ignores SIGTERM', "trap '' TERM;"]]
      : []),
  ])('terminates the command %s when the lease is lost', async (_how, trap) => {
    const readyFile = path.join(dir, name)
    const script = `${trap} echo $$ > ${readyFile}; while :; do sleep 0.02; done`
    const lock = liveRun(['lock', name, '--ttl=600', ...sh(script)], env)
    const pid = await waitForPid(readyFile)
    await tsctl('lease revoke', leaseIdOf(await keys()))
    expect(await lock.code).toBe(1)
    expect(lock.stderr()).toBe(
      'the lock was lost (its lease ended, or its key was deleted), ' +
        'so the command was terminated\nError: session expired\n',
    )
    expect(isAlive(pid)).toBe(false)
  })

  test('terminates the command if the server is unreachable for longer than the TTL', async () => {
    await using proxy = await startCuttingProxy({
      target: { host: '127.0.0.1', port: server.port },
    })
    const readyFile = path.join(dir, name)
    const script = `echo $$ > ${readyFile}; while :; do sleep 0.02; done`
    const proxyEnv = { ...env, ETCDCTL_ENDPOINTS: `127.0.0.1:${proxy.port}` }
    const clock = new AdvancingClock(systemClock)
    const lock = liveRun(['lock', name, '--ttl=600', ...sh(script)], proxyEnv, { clock })
    const pid = await waitForPid(readyFile)
    proxy.refuse()
    clock.shift(600_000)
    clock.runDueTimers()
    expect(await lock.code).toBe(1)
    // The notice of the outage is due at about the time when the lease expires.
    expect(lock.stderr()).toMatch(
      /^(the (cluster is unavailable|lease could not).*\n)*the lock .* was terminated\nError: session expired\n$/,
    )
    expect(isAlive(pid)).toBe(false)
  })

  test('replaces a non-positive TTL with the default and prints a warning', async () => {
    const result = await tsctl('lock', name, '--ttl=0', ...sh('exit 0'))
    expect(result).toMatchObject({
      code: 0,
      stderr: '--ttl=0 is not positive, so the default of 60 seconds is used\n',
    })
  })

  test('a signal while waiting deletes the key of the waiter', async () => {
    const holder = liveRun(['lock', name], env)
    await holder.waitForOutput(/\n\n/)
    const waiter = liveRun(['lock', name], env)
    await waitForKeyCount(2)
    waiter.interrupt()
    expect(await waiter.code).toBe(1)
    expect(waiter.stderr()).toBe('Error: context canceled\n')
    expect(waiter.stdout()).toBe('')
    expect(await keys()).toHaveLength(1)
    holder.interrupt()
    await holder.code
  })

  test.each(['0', '1ms'])('--wait %s obtains a free lock', async (wait) => {
    expect(await tsctl('lock', name, '--wait', wait, ...sh('exit 3'))).toMatchObject({ code: 3 })
  })

  test.each([
    ['0', 'is held'],
    ['100ms', 'is still held after 0.1s'],
  ])('--wait %s gives up on a held lock, and leaves no key or lease', async (wait, state) => {
    const holder = liveRun(['lock', name], env)
    await holder.waitForOutput(/\n\n/)
    const listLeases = async () => (await tsctl('lease list')).stdout.split('\n').slice(1)
    const heldKeys = await keys()
    const leases = await listLeases()
    const file = path.join(dir, name)
    const result = await tsctl('lock', name, '--wait', wait, ...sh(`touch ${file}`))
    expect(result).toMatchObject({ code: 7, stderr: `Error: the lock "${name}" ${state}\n` })
    expect(await keys()).toEqual(heldKeys)
    expect(leases).toEqual(expect.arrayContaining(await listLeases()))
    await expect(readFile(file)).rejects.toThrow('ENOENT')
    holder.interrupt()
    await holder.code
  })

  test.each([
    ['runs the command if the lock is released in time', 0, 3],
    ['does not run the command if the process was suspended for longer', 7_200_000, 7],
  ])('--wait %s', async (_what, suspendedMs, code) => {
    const holder = liveRun(['lock', name], env)
    await holder.waitForOutput(/\n\n/)
    let offsetMs = 0
    const clock = { ...systemClock, now: () => systemClock.now() + offsetMs }
    const argv = ['lock', name, '--ttl=1d', '--wait=1h', ...sh('exit 3')]
    const waiter = liveRun(argv, env, { clock })
    await waitForKeyCount(2)
    offsetMs = suspendedMs
    holder.interrupt()
    expect([await holder.code, await waiter.code]).toEqual([0, code])
  })

  test('a lost lease also ends the processes that the command started', async () => {
    const file = path.join(dir, `${name}.pid`)
    const lock = liveRun(
      ['lock', name, '--ttl=600', ...sh(`sleep 600 & echo $! >${file}; wait`)],
      env,
    )
    const pid = await eventually('the command runs', async () => {
      return Number(await readFile(file, 'utf8')) || undefined
    })
    await tsctl('lease revoke', leaseIdOf(await keys()))
    expect(await lock.code).toBe(1)
    const running = await listProcesses({ pid, marker: 'none' })
    expect(running?.some((other) => other.pid === pid)).toBe(false)
  })

  test('terminates the command when the key is deleted', async () => {
    const lock = liveRun(['lock', name, '--ttl=600', ...sh(`touch ${dir}/${name}; sleep 600`)], env)
    await eventually('the command runs', () => readFile(`${dir}/${name}`))
    await tsctl('del --prefix', `${name}/`)
    expect([await lock.code, lock.stderr()]).toEqual([
      1,
      'the lock was lost (its lease ended, or its key was deleted), ' +
        'so the command was terminated\nError: session expired\n',
    ])
  })

  test('as etcdctl, a command continues with a warning when the key is deleted', async () => {
    const flag = path.join(testDir(), 'finish')
    const script = 'until [ -e "$0" ]; do sleep 0.05; done; rm -r "$(dirname "$0")"'
    const lock = liveRun(['lock', name, '--ttl=600', '--', 'sh', '-c', script, flag], env, {
      program: 'etcdctl',
    })
    await waitForKeyCount(1)
    await tsctl('del --prefix', `${name}/`)
    await eventually('the warning', async () => lock.stderr() || undefined)
    await writeFile(flag, '')
    expect([await lock.code, lock.stderr()]).toEqual([
      0,
      expect.stringMatching(/^Warning: .* gone/),
    ])
  })

  test('does not overwrite an existing ETCD_LOCK_KEY', async () => {
    const outputFile = path.join(dir, name)
    const argv = ['lock', name, ...sh(`echo $ETCD_LOCK_KEY > ${outputFile}`)]
    await run(argv, { env: { ...env, ETCD_LOCK_KEY: 'mine' }, connection: 'real' })
    expect(await readFile(outputFile, 'utf8')).toBe('mine\n')
  })

  test.each([
    ['exit 7', 7, 'exit status 7'],
    ['kill -KILL $$', 255, 'signal: killed'],
    ['kill -TERM $$', 255, 'signal: terminated'],
  ])('reports a command that ends with %s and releases the lock', async (script, code, message) => {
    const result = await tsctl('lock', name, ...sh(script))
    expect(result).toMatchObject({ code, stderr: `Error: ${message}\n` })
    expect(await keys()).toEqual([])
  })

  test('reports a missing command and releases the lock', async () => {
    const result = await tsctl('lock', name, 'no-such-command-zz')
    expect(result).toMatchObject({
      code: 1,
      stderr: 'Error: exec: "no-such-command-zz": executable file not found in $PATH\n',
    })
    expect(await keys()).toEqual([])
  })

  test('forwards SIGTERM and exits with the exit code of the command', async () => {
    const readyFile = path.join(dir, name)
    const script = `trap 'exit 9' TERM; echo $$ > ${readyFile}; while :; do sleep 0.02; done`
    const lock = liveRun(['lock', name, ...sh(script)], env)
    await waitForPid(readyFile)
    lock.interrupt('SIGTERM')
    expect(await lock.code).toBe(9)
    expect(lock.stderr()).toBe('Error: exit status 9\n')
    expect(await keys()).toEqual([])
  })

  test('keeps the lock while the command ignores the signal', async () => {
    const readyFile = path.join(dir, name)
    const script = `trap 'echo stay >> ${readyFile}' TERM; echo $$ > ${readyFile}
      until grep -q go ${readyFile}; do sleep 0.02; done`
    const lock = liveRun(['lock', name, ...sh(script)], env)
    await waitForPid(readyFile)
    for (const times of [1, 2]) {
      lock.interrupt('SIGTERM')
      await eventually('the command knows', async () => {
        return (await readFile(readyFile, 'utf8')).split('stay').length > times || undefined
      })
    }
    expect(await keys()).toHaveLength(1)
    await writeFile(readyFile, 'go')
    expect(await lock.code).toBe(0)
  })

  describeWithEtcd('with etcdctl', () => {
    const etcdctlEnv = () => ({ ETCDCTL_ENDPOINTS: server.endpoint })

    test('etcdctl waits while tsctl holds the lock', async () => {
      const ours = liveRun(['lock', name], env)
      await ours.waitForOutput(/\n\n/)
      const theirs = etcdctl.start(['lock', name], etcdctlEnv())
      await waitForKeyCount(2)
      expect(theirs.stdout()).toBe('')
      ours.interrupt()
      await theirs.waitForOutput(/\n\n/)
      expect(await ours.code).toBe(0)
      await theirs.end()
      expect(await keys()).toEqual([])
    })

    test('tsctl waits while etcdctl holds the lock', async () => {
      const theirs = etcdctl.start(['lock', name], etcdctlEnv())
      await theirs.waitForOutput(/\n\n/)
      const ours = liveRun(['lock', name], env)
      await waitForKeyCount(2)
      expect(ours.stdout()).toBe('')
      await theirs.end()
      await ours.waitForOutput(/\n\n/)
      ours.interrupt()
      expect(await ours.code).toBe(0)
    })

    test('contenders increment a counter without losing an update', async () => {
      const file = path.join(dir, name)
      await writeFile(file, '0')
      // Without mutual exclusion, a read between another process's read and write would lose an
      // update.
      const increment = sh(`n=$(cat ${file}); sleep 0.01; echo $((n+1)) > ${file}`)
      const count = repetitions({ always: 6, all: 20 })
      const rounds = repetitions({ always: 1, all: 2 })
      const contender = async (index: number): Promise<void> => {
        for (let round = 0; round < rounds; round++) {
          const argv = ['lock', name, ...increment]
          const isOurs = index % 2 === 0
          const { code } = isOurs ? await tsctl(argv) : await etcdctl.run(argv, etcdctlEnv())
          expect(code).toBe(0)
        }
      }
      await Promise.all(Array.from({ length: count }, (_, index) => contender(index)))
      expect(await readFile(file, 'utf8')).toBe(`${count * rounds}\n`)
      expect(await keys()).toEqual([])
    })
  })

  const waitForPid = (file: string): Promise<number> =>
    eventually('the command runs', async () => {
      const text = await readFile(file, 'utf8')
      return text.endsWith('\n') ? Number(text) : undefined
    })
}

const leaseIdOf = ([key]: readonly string[]): string => key?.split('/')[1] ?? ''

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

describe('lock on the bundled server', () => lockTests(startBundled, { includesAllCases: true }))
describeWithEtcd('lock on a real etcd', () =>
  lockTests(() => startRealEtcd(), { includesAllCases: repetitions({ always: false, all: true }) }),
)
