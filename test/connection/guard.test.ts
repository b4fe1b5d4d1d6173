// What a context forbids is not sent, whichever command asks for it, and what only reads is.
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { rangesOverlap } from '../../src/connection/guard.js'
import { prefixRange } from '../../src/connection/key-range.js'
import { type Run, run } from '../cli/framework/run.js'
import { type Embedded, startEmbedded } from '../support/embedded.js'

let server: Embedded
let other: Embedded
let folder: string
const open = async (...words: string[]): Promise<Run> =>
  run(words, { env: { ETCDCTL_ENDPOINTS: server.endpoint }, connection: 'real' })

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  other = await startEmbedded({ storage: 'memory' })
  folder = await mkdtemp(path.join(tmpdir(), 'guard-'))
  await writeFile(path.join(folder, 'new.env'), 'NEW=1\n')
  const text = `contexts:
  ro: { endpoints: ["${server.endpoint}"], readOnly: true }
  kube: { endpoints: ["${server.endpoint}"], protect: [/registry/, /one] }
  other: { endpoints: ["${other.endpoint}"] }
`
  await mkdir(path.join(folder, 'tsctl'))
  await writeFile(path.join(folder, 'tsctl', 'config.yaml'), text)
})
afterAll(async () => {
  await server[Symbol.asyncDispose]()
  await other[Symbol.asyncDispose]()
  await rm(folder, { recursive: true, force: true })
})

const inContext = (name: string, words: readonly string[], stdin = ''): Promise<Run> => {
  const env = { XDG_CONFIG_HOME: folder, TSCTL_CONTEXT: name }
  return run(words, { env, stdin, connection: 'real' })
}

/** Whatever a write would change: revision, users, members, leases. */
async function state(): Promise<string> {
  const parts = [
    ['get', 'x', '-w', 'json'],
    ['user', 'list'],
    ['role', 'list'],
    ['member', 'list'],
    ['lease', 'list'],
    ['alarm', 'list'],
  ]
  const texts: string[] = []
  for (const words of parts) texts.push(`${(await open(...words)).stdout}`)
  return texts.join('').replace(/"raft_term":\d+/, '')
}

describe('a read-only context', () => {
  const refused = 'Error: the context ro is read-only: nothing was written\n'

  test.each([
    ['put a 1'],
    ['put a 1 --ttl 10s'],
    ['put a 1 --if-absent'],
    ['del a'],
    ['txn', '\nput a 1\n\n\n'],
    ['compaction 1'],
    ['lease grant 10'],
    ['lease revoke 1'],
    ['lease keep-alive 1'],
    ['lease keep-alive 1 --once'],
    ['lock a'],
    ['elect a b'],
    ['member add m --peer-urls=http://127.0.0.1:1'],
    ['member remove 1'],
    ['member update 1 --peer-urls=http://127.0.0.1:1'],
    ['member promote 1'],
    ['user add u:p'],
    ['user delete u'],
    ['user passwd u --interactive=false', 'p\n'],
    ['user grant-role u r'],
    ['user revoke-role u r'],
    ['role add r'],
    ['role delete r'],
    ['role grant-permission r read a'],
    ['role revoke-permission r a'],
    ['auth enable'],
    ['auth disable'],
    ['defrag'],
    ['move-leader 1'],
    ['downgrade enable 3.5'],
    ['downgrade cancel'],
    ['check perf'],
    ['check datascale'],
    ['import FOLDER/new.env'],
    ['copy seed new'],
    ['rollback seed --from 2'],
    ['rollback --changes LATEST'],
  ])('%s', async (line, stdin = '') => {
    await open('put', 'seed/a', '1')
    const latest = JSON.parse(`${(await open('put', 'seed/a', '2', '-w', 'json')).stdout}`)
    const before = await state()
    const { revision } = latest.header
    const words = line.replace('FOLDER', folder).replace('LATEST', revision).split(' ')
    const got = await inContext('ro', words, stdin)
    expect(got.stderr).toContain(refused)
    expect(got.stderr).toContain('tsctl context set ro --read-only=false')
    expect(got.code).toBe(7)
    expect(await state()).toBe(before)
  })

  test.each([
    ['get a'],
    ['txn', '\nget a\n\n\n'],
    ['watch a --count 1 --rev 2'],
    ['lease list'],
    ['lease timetolive 1'],
    ['member list'],
    ['endpoint status'],
    ['endpoint health'],
    ['endpoint hashkv'],
    ['alarm list'],
    ['downgrade validate 3.6'],
    ['user list'],
    ['auth status'],
    ['ls'],
    ['export'],
    ['copy seed new --dry-run'],
    ['snapshot save FOLDER/saved.db'],
  ])('lets %s pass', async (line, stdin = '') => {
    await open('put', 'a', '1')
    const got = await inContext('ro', line.replace('FOLDER', folder).split(' '), stdin)
    expect(got.stderr).not.toContain('is read-only')
  })

  test('is read from by commands that write elsewhere', async () => {
    await open('put', 'from/a', '1')
    const got = await inContext('ro', ['copy', 'from', '--to', 'other'])
    expect(got).toMatchObject({ code: 0, stderr: '' })
    expect(`${(await inContext('other', ['get', 'from/a', '--print-value-only'])).stdout}`).toBe(
      '1\n',
    )
  })
})

describe('protected keys', () => {
  beforeEach(async () => {
    await open('put', '/registry/pods/a', '1')
    await open('put', '/one', '1')
    await open('put', '/other/a', '1')
    await open('put', '/onerous', '1')
  })
  const keys = async (): Promise<string> =>
    `${(await open('get', '/', '--prefix', '--keys-only')).stdout}`

  test.each([
    ['del /registry/pods/a'],
    ['del /registry/ --prefix'],
    ['del / --prefix'],
    ['del --from-key /other'],
    ['del /a /z'],
    ['del /one'],
    ['txn', '\ndel /registry/pods/a\n\n\n'],
    ['txn', '\n\ndel /registry/pods/a\n\n'],
    ['copy /other /registry --prune --yes'],
    ['rollback /registry --from 1 --prune --yes'],
  ])('%s is refused', async (line, stdin = '') => {
    const before = await keys()
    const got = await inContext('kube', line.split(' '), stdin)
    expect(got.stderr).toMatch(
      /^Error: the context kube protects \/(registry\/|one) from deletion: nothing was deleted$/m,
    )
    expect(got.code).toBe(7)
    expect(await keys()).toBe(before)
  })

  test('so is the revoke lease that they hang on', async () => {
    const [, id = ''] =
      /lease (\S+) granted/.exec(`${(await open('lease', 'grant', '600')).stdout}`) ?? []
    await open('put', '/registry/events/a', '1', `--lease=${id}`)
    const got = await inContext('kube', ['lease', 'revoke', id])
    expect(got).toMatchObject({ code: 7 })
    await open('put', '/registry/events/a', '1')
    expect(await inContext('kube', ['lease', 'revoke', id])).toMatchObject({ code: 0, stderr: '' })
  })

  test.each([
    ['del /other/a'],
    ['del /onerous'],
    ['put /registry/pods/a 2'],
    ['del /other/ --prefix'],
  ])('lets %s pass', async (line) => {
    expect(await inContext('kube', line.split(' '))).toMatchObject({ code: 0, stderr: '' })
  })

  test('nothing is written when a part of a plan is refused', async () => {
    await open('put', '/new/1', '1')
    const before = await keys()
    const got = await inContext('kube', ['copy', '/new', '/registry/pods', '--prune', '--yes'])
    expect(got.code).toBe(7)
    expect(await keys()).toBe(before)
  })
})

test('ranges that have a key in common overlap', () => {
  const one = (key: string) => ({ key: Buffer.from(key), range_end: Buffer.alloc(0) })
  const below = (prefix: string) => prefixRange(Buffer.from(prefix))
  expect(rangesOverlap(one('a'), one('a'))).toBe(true)
  expect(rangesOverlap(one('a'), one('b'))).toBe(false)
  expect(rangesOverlap(one('a/'), below('a/'))).toBe(true)
  expect(rangesOverlap(one('a'), below('a/'))).toBe(false)
  expect(rangesOverlap(below('a'), below('a/b'))).toBe(true)
  expect(rangesOverlap(below('a/'), below('a0'))).toBe(false)
  expect(rangesOverlap(below(''), one('z'))).toBe(true)
})
