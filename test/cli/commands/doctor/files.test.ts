// doctor --from: what it says of directories of real members that an upgrade trips over, and of
// those that are well or damaged; and that it leaves every byte as it was.
import { createHash } from 'node:crypto'
import { copyFile, cp, mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { connected } from '../../../connection/connecting.js'
import { startEmbedded } from '../../../support/embedded.js'
import { run } from '../../framework/run.js'

interface Row {
  step: string
  result: string
  problem?: string
  seen: string
}

const fixture = (name: string): string =>
  path.join(import.meta.dirname, '../../../../fixtures/members', name)

let parent = ''
beforeAll(async () => {
  parent = await mkdtemp(path.join(tmpdir(), 'doctor-'))
})
afterAll(() => rm(parent, { recursive: true, force: true }))

/** Names and contents of everything at a path. */
async function digestOf(place: string): Promise<string> {
  const names = await readdir(place, { recursive: true, withFileTypes: true }).catch(() => [])
  const files = names
    .filter((one) => one.isFile())
    .map((one) => path.join(one.parentPath, one.name))
  const hash = createHash('sha256')
  for (const file of files.length > 0 ? files.sort() : [place]) {
    hash.update(file).update(await readFile(file))
  }
  return hash.digest('hex')
}

async function examined(place: string): Promise<{ code: number; rows: Row[] }> {
  const before = await digestOf(place)
  const { code, stdout } = await run(['doctor', '--from', place, '-w', 'json'])
  expect(await digestOf(place)).toBe(before)
  return { code, rows: JSON.parse(`${stdout}`) }
}

const problems = (rows: readonly Row[]) => rows.flatMap(({ problem }) => problem ?? [])

describe('finds what an upgrade trips over', () => {
  test.each([
    ['returning-member', 'returningMembers', 'm1 (http://127.0.0.1:44589)'],
    ['promoted-learners', 'forgottenPromotion', '51a77eeeae778ef (http://127.0.0.1:41715)'],
  ])('%s', async (name, problem, member) => {
    const { code, rows } = await examined(fixture(name))
    expect([code, problems(rows)]).toEqual([1, [problem, 'oldRequests']])
    expect(rows.find((row) => row.problem === problem)?.seen).toContain(member)
  })
})

describe('the directory of a member that is well', () => {
  test('says so, with its version, and a snapshot of it too', async () => {
    await using server = await startEmbedded()
    await using client = await connected(server.endpoint)
    const old = Buffer.concat([
      Buffer.from('k8s\0\x0a\x25\x0a\x0epolicy/v1beta1\x12\x13PodDisruptionBudget', 'latin1'),
    ])
    for (const name of ['a', 'b']) {
      await client.kv.put({ key: Buffer.from(`/registry/x/${name}`), value: old })
    }
    const hidden = Buffer.from('k8s:enc:aescbc:v1:key1:x')
    await client.kv.put({ key: Buffer.from('/registry/x/c'), value: hidden })
    await client.close()
    const words = ['doctor', '--from', server.endpoint, '-w', 'json']
    const { stdout } = await run(words, { connection: 'real' })
    expect(problems(JSON.parse(`${stdout}`))).toEqual(['oldStoredVersion'])
    expect(`${stdout}`).toContain('1 encrypted, so their types are unknown')
    const running = await run(['doctor', '--from', server.dataDir])
    expect(running.stderr).toMatch(/^Error: .* is in use by process \d+: stop it/)
    await server.stop()
    const { code, rows } = await examined(server.dataDir)
    expect([code, problems(rows)]).toEqual([0, ['oldStoredVersion']])
    expect(rows.at(-1)?.seen).toBe(
      '2 stored as policy/v1beta1 PodDisruptionBudget, which Kubernetes 1.25 and later cannot read',
    )
    const copy = path.join(parent, 'copy.db')
    await copyFile(server.dbFile, copy)
    expect((await examined(copy)).rows[0]?.seen).toContain('restore it with --skip-hash-check')
  })
})

describe('damage', () => {
  const broken = async (name: string): Promise<string> => {
    const dir = path.join(parent, name)
    await cp(fixture('returning-member'), dir, { recursive: true })
    return dir
  }
  const log = 'member/wal/0000000000000000-0000000000000000.wal'

  test('in the log is told and not mended', async () => {
    const dir = await broken('log')
    const bytes = await readFile(path.join(dir, log))
    bytes[300] = (bytes[300] ?? 0) ^ 0xff
    await writeFile(path.join(dir, log), bytes)
    expect(problems((await examined(dir)).rows)).toContain('damagedLog')
  })

  test('in the database is told and not mended', async () => {
    const dir = await broken('database')
    await truncate(path.join(dir, 'member/snap/db'), 8192)
    expect(problems((await examined(dir)).rows)).toContain('damagedDatabase')
  })

  test('in a .snap file leaves it under its name', async () => {
    const dir = await broken('snap')
    const file = path.join(dir, 'member/snap/0000000000000001-0000000000000001.snap')
    await truncate(file, 100)
    expect((await examined(dir)).rows.map(({ step }) => step)).toContain('log')
  })
})

test.each([
  ['/nowhere', 'open /nowhere: no such file or directory'],
  [import.meta.dirname, 'is not a data directory of etcd'],
])('%s is refused', async (place, message) => {
  const { code, stderr } = await run(['doctor', '--from', place])
  expect([code, stderr]).toEqual([1, expect.stringContaining(message)])
})
