// ls where names have many keys, so that it asks about many places at once: the same answer from
// every server, with few operations in a transaction, and for a user who may read nothing else.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { open } from '../../data/keyspace/stores.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../support/real-etcd.js'
import { run } from '../framework/run.js'

const names = Array.from({ length: 30 }, (_, at) => `shard-${at}`)

/** Forty keys below each name. Keys around the level show if it is left. */
async function fill({ kv }: Connection): Promise<void> {
  for (const name of names) {
    const keys = Array.from({ length: 40 }, (_, at) => `/app/${name}/${at}`)
    const success = ['/ap', '/app', '/app0', '/application/x', ...keys].map((key) => ({
      request_put: { key: Buffer.from(key), value: Buffer.from('x') },
    }))
    for (let at = 0; at < success.length; at += 9)
      await kv.txn({ success: success.slice(at, at + 9) })
  }
}

async function listed(env: Record<string, string>, ...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(['ls', ...words], { connection: 'real', env })
  expect([code, stderr]).toEqual([0, ''])
  return stdout.toString()
}

const expected = names
  .map((name) => `${name}/\n`)
  .sort()
  .join('')

const kinds = [
  ['as usual', {}, []],
  ['that takes nine operations a transaction', { maxTxnOps: 9 }, ['--max-txn-ops=9']],
] as const

describe.each(kinds)('a bundled server %s', (_what, config) => {
  let server: Embedded
  let connection: Connection
  beforeAll(async () => {
    server = await startEmbedded({ storage: 'memory', config })
    connection = await open(server.endpoint)
    await fill(connection)
  })
  afterAll(async () => {
    await connection.close()
    await server[Symbol.asyncDispose]()
  })

  test('now, and at an older revision', async () => {
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    const { header } = await connection.kv.deleteRange({
      key: Buffer.from('/app/shard-7'),
      range_end: Buffer.from('/app/shard-8'),
    })
    expect(await listed(env, '/app')).toBe(expected.replace('shard-7/\n', ''))
    expect(await listed(env, '/app', '--from', String(Number(header?.revision) - 1))).toBe(expected)
  })

  test('counts their keys with few questions', async () => {
    const put = (key: string) => connection.kv.put({ key: Buffer.from(key) })
    const keys = Array.from({ length: 300 }, (_, at) => [
      `/few/${at}`,
      `/few/${at}/a`,
      `/few/${at}/b`,
    ])
    await Promise.all(keys.flat().map(put))
    let callCount = 0
    const counted =
      <A extends unknown[], B>(call: (...words: A) => B) =>
      (...words: A): B => {
        callCount++
        return call(...words)
      }
    const { rangeRaw, manyRanges, rangeStream } = connection
    const counting = {
      ...connection,
      rangeRaw: counted(rangeRaw),
      manyRanges: counted(manyRanges),
      rangeStream: counted(rangeStream),
      close: async () => {},
    }
    const { stdout } = await run(['ls', '-l', '/few'], { connection: () => counting })
    const lines = keys.flatMap((_, at) => [`       1 ${at}`, `       2 ${at}/`])
    expect(stdout.toString().trimEnd().split('\n').sort()).toEqual(lines.sort())
    // Where a transaction takes nine operations, each of the levels costs a question.
    expect(callCount).toBeLessThan('maxTxnOps' in config ? 330 : 30)
  })

  test('for a user who may read these keys only', async () => {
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
    expect(await listed(env, '/app')).toBe(expected.replace('shard-7/\n', ''))
    const diff = ['diff', '/app', '--from', String(Number(header?.revision) - 1), '--keys-only']
    const { stdout, stderr } = await run(diff, { connection: 'real', env })
    expect([`${stdout}`, stderr]).toEqual(['~ /app/shard-1/1\n', ''])
  })
})

describeWithEtcd('a real etcd', () => {
  test.each(kinds)('%s', async (_what, _config, flags) => {
    await using etcd = await startRealEtcd({ flags })
    const connection = await open(etcd.endpoint)
    await fill(connection)
    await connection.close()
    expect(await listed({ ETCDCTL_ENDPOINTS: etcd.endpoint }, '/app')).toBe(expected)
  })
})
