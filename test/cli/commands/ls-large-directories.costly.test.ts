// Tests `ls` on directories with many keys, where it batches many range requests. The output must
// be the same on every server, with a low limit of operations per transaction, and for a user who
// may read only the listed prefix.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { run } from '../../support/cli/run.js'
import { open } from '../../support/clients/connecting.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const names = Array.from({ length: 30 }, (_, index) => `shard-${index}`)

/**
 * Writes forty keys into each directory, and into the first one enough to be skipped. The
 * neighboring keys show up if a listing reads outside `/app/`.
 */
async function fill({ kv }: Connection, opsMax: number): Promise<void> {
  for (const name of names) {
    const length = name === 'shard-0' ? 1000 : 40
    const keys = Array.from({ length }, (_, index) => `/app/${name}/${index}`)
    const success = ['/ap', '/app', '/app0', '/application/x', ...keys].map((key) => ({
      request_put: { key: Buffer.from(key), value: Buffer.from('x') },
    }))
    for (let index = 0; index < success.length; index += opsMax)
      await kv.txn({ success: success.slice(index, index + opsMax) })
  }
}

async function runLs(env: Record<string, string>, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(['ls', ...args], { connection: 'real', env })
  expect([code, stderr]).toEqual([0, ''])
  return stdout.toString()
}

const expected = names
  .map((name) => `${name}/\n`)
  .sort()
  .join('')

const serverConfigs = [
  ['with default limits', {}, []],
  ['limited to nine operations per transaction', { maxTxnOps: 9 }, ['--max-txn-ops=9']],
] as const

const opsMaxOf = ({ maxTxnOps = 128 }: { maxTxnOps?: number }): number => maxTxnOps

describe.each(serverConfigs)('a bundled server %s', (_what, config) => {
  const opsMax = opsMaxOf(config)
  const server = suiteServer({ config })
  let connection: Connection
  beforeAll(async () => {
    connection = await open(server.endpoint)
    await fill(connection, opsMax)
  })
  afterAll(() => connection.close())

  test('lists directories at the current and at an older revision', async () => {
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    const { header } = await connection.kv.deleteRange({
      key: Buffer.from('/app/shard-7'),
      range_end: Buffer.from('/app/shard-8'),
    })
    expect(await runLs(env, '/app')).toBe(expected.replace('shard-7/\n', ''))
    expect(await runLs(env, '/app', '--from', String(Number(header?.revision) - 1))).toBe(expected)
  })

  test('counts the keys of each directory with few requests', async () => {
    const keys = Array.from({ length: 300 }, (_, index) => [
      `/few/${index}`,
      `/few/${index}/a`,
      `/few/${index}/b`,
    ])
    const puts = keys.flat().map((key) => ({ request_put: { key: Buffer.from(key) } }))
    while (puts.length > 0) await connection.kv.txn({ success: puts.splice(0, opsMax) })
    let callCount = 0
    const withCallCount =
      <A extends unknown[], B>(call: (...args: A) => B) =>
      (...args: A): B => {
        callCount++
        return call(...args)
      }
    const { rangeRaw, manyRanges, rangeStream } = connection
    const countingConnection = {
      ...connection,
      rangeRaw: withCallCount(rangeRaw),
      manyRanges: withCallCount(manyRanges),
      rangeStream: withCallCount(rangeStream),
      close: async () => {},
    }
    const { stdout } = await run(['ls', '-l', '/few'], { connection: () => countingConnection })
    const lines = keys.flatMap((_, index) => [`       1 ${index}`, `       2 ${index}/`])
    expect(stdout.toString().trimEnd().split('\n').sort()).toEqual(lines.sort())
    // With a limit of nine operations per transaction, each directory costs one request.
    expect(callCount).toBeLessThan('maxTxnOps' in config ? 330 : 30)
  })

  test('lists directories for a user who may read only that prefix', async () => {
    const { auth } = connection
    for (const name of ['root', 'reader']) {
      await auth.userAdd({ name, password: 'p' })
      await auth.roleAdd({ name })
      await auth.userGrantRole({ user: name, role: name })
    }
    const perm = { key: Buffer.from('/app/'), range_end: Buffer.from('/app0') }
    await auth.roleGrantPermission({ name: 'reader', perm: { permType: 0, ...perm } })
    const changed = { key: Buffer.from('/app/shard-1/1'), value: Buffer.from('y') }
    const { header } = await connection.kv.put(changed)
    await auth.authEnable()
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_USER: 'reader:p' }
    expect(await runLs(env, '/app')).toBe(expected.replace('shard-7/\n', ''))
    const diff = ['diff', '/app', '--from', String(Number(header?.revision) - 1), '--keys-only']
    const { stdout, stderr } = await run(diff, { connection: 'real', env })
    expect([`${stdout}`, stderr]).toEqual(['~ /app/shard-1/1\n', ''])
  })
})

describeWithEtcd('a real etcd', () => {
  const configs = repetitions({ always: serverConfigs.slice(1), all: [...serverConfigs] })
  test.each(configs)('%s returns the same listing', async (_what, config, flags) => {
    await using etcd = await startRealEtcd({ flags })
    const connection = await open(etcd.endpoint)
    await fill(connection, opsMaxOf(config))
    await connection.close()
    expect(await runLs({ ETCDCTL_ENDPOINTS: etcd.endpoint }, '/app')).toBe(expected)
  })
})
