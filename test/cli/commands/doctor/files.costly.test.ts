// Tests `doctor --from` on data directories that are healthy, damaged, or taken from real members
// whose upgrade would fail. The command must not change a single byte.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { copyFile, cp, mkdir, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { connected } from '../../../support/clients/connecting.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { splitWithShell } from '../../../support/programs/split-with-shell.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { freePorts, needsEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'
import { paste } from '../../advice/remedies/pasting.js'

interface Row {
  step: string
  result: string
  problem?: string
  seen: string
}

const fixture = (name: string): string =>
  path.join(import.meta.dirname, '../../../../fixtures/members', name)

const parent = suiteDir()

/** Returns a hash of the names and contents of all files at a path. */
async function digestOf(location: string): Promise<string> {
  const names = await readdir(location, { recursive: true, withFileTypes: true }).catch(() => [])
  const files = names
    .filter((one) => one.isFile())
    .map((one) => path.join(one.parentPath, one.name))
  const hash = createHash('sha256')
  for (const file of files.length > 0 ? files.sort() : [location]) {
    hash.update(file).update(await readFile(file))
  }
  return hash.digest('hex')
}

async function runDoctor(location: string): Promise<{ code: number; rows: Row[] }> {
  const before = await digestOf(location)
  const { code, stdout } = await run(['doctor', '--from', location, '-w', 'json'])
  expect(await digestOf(location)).toBe(before)
  return { code, rows: JSON.parse(`${stdout}`) }
}

const problems = (rows: readonly Row[]) => rows.flatMap(({ problem }) => problem ?? [])

describe('doctor --from finds problems that would break an upgrade', () => {
  test.each([
    ['returning-member', 'returningMembers', 'm1 (http://127.0.0.1:44589)'],
    ['promoted-learners', 'forgottenPromotion', '51a77eeeae778ef (http://127.0.0.1:41715)'],
  ])('in the fixture %s', async (name, problem, member) => {
    const { code, rows } = await runDoctor(fixture(name))
    expect([code, problems(rows)]).toEqual([1, [problem]])
    expect(rows.find((row) => row.problem === problem)?.seen).toContain(member)
  })
})

describe('the data directory of a healthy member', () => {
  test('passes with only a warning about outdated Kubernetes objects, and a copy of its database is recognized', async () => {
    await using server = await startEmbedded()
    await using client = await connected(server.endpoint)
    const old = Buffer.concat([
      Buffer.from('k8s\0\x0a\x25\x0a\x0epolicy/v1beta1\x12\x13PodDisruptionBudget', 'latin1'),
    ])
    for (const name of ['a', 'b']) {
      await client.kv.put({ key: Buffer.from(`/registry/x/${name}`), value: old })
    }
    const encrypted = Buffer.from('k8s:enc:aescbc:v1:key1:x')
    await client.kv.put({ key: Buffer.from('/registry/x/c'), value: encrypted })
    await client.close()
    const args = ['doctor', '--from', server.endpoint, '-w', 'json']
    const { stdout } = await run(args, { connection: 'real' })
    expect(problems(JSON.parse(`${stdout}`))).toEqual(['oldStoredVersion'])
    expect(`${stdout}`).toContain('cannot check the API version of 1 encrypted object')
    const running = await run(['doctor', '--from', server.dataDir])
    expect(running.stderr).toMatch(/^Error: .* is in use by process \d+: stop it/)
    await server.stop()
    const { code, rows } = await runDoctor(server.dataDir)
    expect([code, problems(rows)]).toEqual([0, ['oldStoredVersion']])
    expect(rows.at(-1)?.seen).toBe(
      '2 objects stored as policy/v1beta1 PodDisruptionBudget, ' +
        'which Kubernetes 1.25 and later cannot read',
    )
    const copy = path.join(parent, 'copy.db')
    await copyFile(server.dbFile, copy)
    expect((await runDoctor(copy)).rows[0]?.seen).toContain('restore it with --skip-hash-check')
  })
})

test('a malformed Kubernetes object is named, and the other checks are reported', async () => {
  await using server = await startEmbedded()
  await using client = await connected(server.endpoint)
  const old = 'k8s\0\x0a\x25\x0a\x0epolicy/v1beta1\x12\x13PodDisruptionBudget'
  for (const [name, text] of Object.entries({ a: `${old}\n`, b: old })) {
    await client.kv.put({
      key: Buffer.from(`/registry/x/${name}`),
      value: Buffer.from(text, 'latin1'),
    })
  }
  await server.stop()
  const { code, rows } = await runDoctor(server.dataDir)
  expect([code, problems(rows)]).toEqual([1, ['malformedObject', 'oldStoredVersion']])
  expect([rows[0]?.step, rows.at(-2)?.seen]).toEqual([
    'database',
    expect.stringMatching(/: .registry.x.a$/),
  ])
})

describe('damage', () => {
  const copyFixture = async (name: string): Promise<string> => {
    const dir = path.join(parent, name)
    await cp(fixture('returning-member'), dir, { recursive: true })
    return dir
  }
  const walFile = 'member/wal/0000000000000000-0000000000000000.wal'

  test('in the WAL is reported and not repaired', async () => {
    const dir = await copyFixture('log')
    const bytes = await readFile(path.join(dir, walFile))
    bytes[300] = (bytes[300] ?? 0) ^ 0xff
    await writeFile(path.join(dir, walFile), bytes)
    expect(problems((await runDoctor(dir)).rows)).toContain('damagedLog')
  })

  test('in the database is reported and not repaired', async () => {
    const dir = await copyFixture('database')
    await truncate(path.join(dir, 'member/snap/db'), 8192)
    expect(problems((await runDoctor(dir)).rows)).toContain('damagedDatabase')
  })

  test('that is a lost WAL is not taken for a failed join', async () => {
    const dir = await copyFixture('lost-wal')
    await rm(path.join(dir, 'member/wal'), { recursive: true })
    await rm(path.join(dir, 'member/snap/0000000000000001-0000000000000001.snap'))
    for (const sizeBytes of [undefined, 8192, 0]) {
      if (sizeBytes !== undefined) await truncate(path.join(dir, 'member/snap/db'), sizeBytes)
      const report = JSON.stringify((await runDoctor(dir)).rows)
      expect(report).toContain('confirm that the WAL is lost')
      expect(report).not.toContain('never joined')
    }
  })

  test('that leaves no data may also be a failed join of the bundled server', async () => {
    const dir = path.join(parent, 'no files')
    await mkdir(path.join(dir, 'member/snap'), { recursive: true })
    await writeFile(path.join(dir, 'member/tsctl.spare'), '')
    const { rows } = await runDoctor(dir)
    expect(problems(rows)).toEqual(['missingDatabase', 'damagedLog'])
    expect(JSON.stringify(rows)).toMatch(/never joined, compare its --initial-cl.*WAL is lost/)
  })

  test('in a .snap file does not cause the file to be renamed', async () => {
    const dir = await copyFixture('snap')
    const file = path.join(dir, 'member/snap/0000000000000001-0000000000000001.snap')
    await truncate(file, 100)
    expect((await runDoctor(dir)).rows.map(({ step }) => step)).toContain('log')
  })
})

test.each([
  ['/nowhere', 'open /nowhere: no such file or directory'],
  [import.meta.dirname, 'is not an etcd data directory'],
])('doctor --from rejects %s', async (location, message) => {
  const { code, stderr } = await run(['doctor', '--from', location])
  expect([code, stderr]).toEqual([1, expect.stringContaining(message)])
})

test('the directory of a failed join is not called damaged', needsEtcd, async () => {
  await using etcd = await startRealEtcd()
  await using client = await connected(etcd.endpoint)
  const [url, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  const { members } = await client.cluster.memberAdd({ peerURLs: [`${peerUrl}`], isLearner: true })
  const first = members.find(({ name }) => name !== '')?.peerURLs[0]
  const dir = path.join(parent, 'failed join')
  const flags = [
    ...['--name=two', `--data-dir=${dir}`, '--initial-cluster-state=existing'],
    ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`],
    ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
    `--initial-cluster=default=${first},two=${peerUrl},three=${url}`,
  ]
  expect(spawnSync('etcd', flags, { env: { PATH: process.env.PATH } }).status).toBe(1)

  let connectionCount = 0
  const connection = () => ({ id: connectionCount++ })
  const args = ['doctor', '--from', dir, `--endpoints=${etcd.endpoint}`]
  const { code, stdout, stderr } = await run(args, { connection })
  expect([code, stderr, connectionCount]).toEqual([1, 'Error: 2 failures\n', 0])
  expect(`${stdout}`).toMatch(/never joined.*compare its --initial-cluster/s)
  expect(`${stdout}`).not.toMatch(/damaged|WAL is lost/)
  const [list, confirmation] = `${stdout}`.match(/(?<=^ +)tsctl .*/gm) ?? []
  expect(await paste(`  ${list}`)).toContain(peerUrl)
  // A member that was started after the loss of its files leaves the same directory.
  const confirmed = await run(splitWithShell(confirmation), { connection: 'real' })
  expect(`${confirmed.stdout}`).toMatch(/is damaged.*never joined.* member replace /s)

  // etcd also creates an empty database for a member that has lost its own.
  const snapFile = path.join(dir, 'member/snap/0000000000000001-0000000000000001.snap')
  await writeFile(snapFile, '')
  expect((await runDoctor(dir)).rows[0]?.seen).toContain('is damaged')
  await rm(snapFile)

  const corrected = flags.map((flag) => flag.replace(`,three=${url}`, ''))
  await using _joined = await startRealEtcd({ flags: corrected })
  expect(await paste(`  ${list}`)).toContain('started, two')
})

test.each([
  { keys: [], advice: 'started without --initial-cluster-state=existing', offersRestore: false },
  { keys: ['only here'], advice: 'may lack writes that this member has', offersRestore: true },
])('an added member has begun its own cluster, with the keys $keys', async (expected) => {
  const [firstUrl, addedUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  const start = (name: string, url: string) =>
    startEmbedded({ config: { name, listenPeerUrls: [url], initialAdvertisePeerUrls: [url] } })
  await using first = await start('first', firstUrl)
  await using client = await connected(first.endpoint)
  await client.cluster.memberAdd({ peerURLs: [addedUrl], isLearner: true })
  await using added = await start('added', addedUrl)
  {
    await using own = await connected(added.endpoint)
    for (const key of expected.keys) await own.kv.put({ key: Buffer.from(key) })
  }
  await added.stop()
  const args = ['doctor', '--from', added.dataDir, `--endpoints=${first.endpoint}`]
  const { code, stdout } = await run(args, { connection: 'real' })
  expect([code, `${stdout}`]).toEqual([1, expect.stringContaining(expected.advice)])
  expect(`${stdout}`).toContain(' member replace ')
  expect(`${stdout}`.includes('snapshot restore')).toBe(expected.offersRestore)
})
