// rollback and copy: what they change, what they leave alone, and how it is undone.
import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { liveTsctl } from '../framework/live-tsctl.js'
import { run } from '../framework/run.js'

let server: Embedded
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
})
afterAll(() => server[Symbol.asyncDispose]())

const tsctl = liveTsctl(() => server)

/** Every key below a prefix, as `key=value`. */
async function state(prefix: string): Promise<string> {
  const lines = (await tsctl('get', prefix, '--prefix')).replace(/^0( \| )?/, '').split('\n')
  return lines
    .map((line, at) => (at % 2 === 0 ? `${line}=` : `${line} `))
    .join('')
    .trim()
}

const revision = async (): Promise<number> =>
  JSON.parse((await tsctl('get', 'x', '-w', 'json')).slice(4)).header.revision

beforeEach(async () => {
  await tsctl('del', '', '--prefix')
  await tsctl(
    'txn',
    '--then',
    'put app/a 1',
    '--then',
    'put app/b 2',
    '--then',
    'put application 3',
  )
})

test('rollback --from puts back what was changed and deleted, and leaves what is new', async () => {
  const then = String(await revision())
  await tsctl('put', 'app/a', '9')
  await tsctl('del', 'app/b')
  await tsctl('put', 'app/c', '3')
  await tsctl('put', 'application', '9')
  expect(await tsctl('rollback', 'app', '--from', then, '--dry-run')).toMatch(
    /^0 \| ~ app\/a\n\+ app\/b \| 1 key/,
  )
  expect(await tsctl('rollback', 'app', '--from', then)).toMatch(
    /^0 \| 2 written, 0 deleted \| 1 key/,
  )
  expect(await state('app')).toBe('app/a=1 app/b=2 app/c=3 application=9')
  expect(await tsctl('rollback', 'app', '--from', then)).toMatch(/^0 \| nothing to change/)
  expect(await tsctl('rollback', 'app', '--from', then, '--prune')).toMatch(
    /^7 \| Error: nothing written/,
  )
  expect(await state('app/')).toBe('app/a=1 app/b=2 app/c=3')
  expect(await tsctl('rollback', 'app', '--from', then, '--prune', '--yes')).toBe(
    '0 | 0 written, 1 deleted',
  )
  expect(await state('app/')).toBe('app/a=1 app/b=2')
})

test('rollback --changes takes back revisions, except for keys that changed since', async () => {
  const before = await revision()
  await tsctl('put', 'app/a', '9')
  await tsctl('del', 'app/b')
  await tsctl('put', 'app/c', '3')
  await tsctl('put', 'app/d', '4')
  const changes = `${before + 1}-${before + 4}`
  await tsctl('put', 'app/d', '5')
  expect(await tsctl('rollback', '--changes', changes)).toMatch(/^7 /)
  expect(await tsctl('rollback', '--changes', changes, '--yes')).toBe(
    '0 | 2 written, 1 deleted | 1 key has changed since and is kept',
  )
  expect(await state('app/')).toBe('app/a=1 app/b=2 app/d=5')
})

test('copy --dry-run --diff shows how values would change, and changes none', async () => {
  await tsctl('put', 'new/a', '7')
  await tsctl('put', 'new/c', '8')
  const words = ['copy', 'app', 'new', '--prune', '--dry-run']
  expect(await tsctl(...words, '--diff')).toBe(
    '0 | ~ new/a\n    -7\n    +1\n+ new/b\n    +2\n- new/c\n    -8',
  )
  expect(await tsctl(...words)).toBe('0 | ~ new/a\n+ new/b\n- new/c')
  expect(await tsctl(...words, '--diff', '-w', 'csv')).toMatch(/^0 \| change,key,before,after\n/)
  expect(await tsctl('copy', 'app', 'new', '--diff')).toMatch(
    /^128 \| Error: --diff needs --dry-run/,
  )
  expect(await state('new')).toBe('new/a=7 new/c=8')
})

test('on a terminal copy says how many values it replaces, and asks nothing', async () => {
  const around = { connection: 'real', env: { ETCDCTL_ENDPOINTS: server.endpoint } } as const
  await tsctl('put', 'new/a', '7')
  const words = ['copy', 'app', 'new']
  const { code, stderr } = await run(words, { ...around, terminal: { columns: 80 } })
  expect(code).toBe(0)
  expect(stderr).toMatch(/^this changes 1 existing value\n/)
})

test('copy brings a prefix to another one, and --prune makes them equal', async () => {
  await tsctl('put', 'new/z', '26')
  expect(await tsctl('copy', 'app', 'new')).toMatch(/^0 \| 2 written, 0 deleted \| 1 key is not in/)
  expect(await state('new/')).toBe('new/a=1 new/b=2 new/z=26')
  await tsctl('put', 'app/a', '2')
  expect(await tsctl('copy', 'app', 'new', '--if-absent')).toMatch(/^0 \| nothing to change/)
  expect(await tsctl('copy', 'app', 'new', '--prune', '--yes')).toBe('0 | 1 written, 1 deleted')
  expect(await state('new/')).toBe('new/a=2 new/b=2')
  expect(await tsctl('copy', 'app', 'app/old', '--prune')).toMatch(/^128 .*overlap/)
})

test('copy goes into another cluster, with leases as --leases says', async () => {
  await using other = await startEmbedded({ storage: 'memory' })
  await tsctl('put', 'app/leased', '1', '--ttl', '500s')
  const to = ['--to', `http://${other.endpoint}`]
  expect(await tsctl('copy', 'app', ...to)).toMatch(
    /^0 \| 2 written, 0 deleted \| 1 key has a lease/,
  )
  expect(await tsctl('copy', 'app', ...to, '--leases', 'renew')).toBe('0 | 1 written, 0 deleted')
  const there = liveTsctl(() => other)
  expect(await there('get', 'app/leased', '--print-value-only')).toBe('0 | 1')
  const [id = ''] = /[0-9a-f]{16}/.exec(await there('lease', 'list')) ?? []
  expect(await there('lease', 'timetolive', id)).toContain('TTL(500s)')
})

test('--leases renew takes the time from a backup and from the log of a member', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'leases-'))
  const [backup, member] = [path.join(dir, 'backup.db'), path.join(dir, 'member')]
  await using other = await startEmbedded()
  await other.restart() // from now on its database says that it is alone
  const there = liveTsctl(() => other)
  await there('put', 'app/leased', '1', '--ttl', '500s')
  await there('snapshot', 'save', backup)
  // As a member leaves it that was killed: the lease is in the log alone.
  await cp(other.dataDir, member, { recursive: true })
  await rm(path.join(member, 'member/tsctl.lock'), { force: true })
  for (const [at, source] of [backup, member].entries()) {
    const to = `new${at}`
    const words = ['copy', 'app', to, '--from', source, '--leases', 'renew']
    expect(await tsctl(...words)).toBe('0 | 1 written, 0 deleted')
    const row = JSON.parse((await tsctl('get', `${to}/leased`, '-w', 'jsonl')).slice('0 | '.length))
    expect(await tsctl('lease', 'timetolive', row.lease)).toContain('TTL(500s)')
    expect(await tsctl('export', 'app', '--from', source)).toContain('"ttl":500')
  }
  await rm(dir, { recursive: true })
})
