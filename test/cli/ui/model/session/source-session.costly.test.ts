// These tests check the results of the methods that both UIs call, against a running server and
// against a backup.
import { execFileSync } from 'node:child_process'
import { mkdir } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import {
  type CommandBase,
  equivalentCommand,
  type ViewLocation,
} from '../../../../../src/cli/ui/model/equivalent-command.js'
import { listSubdirectories } from '../../../../../src/cli/ui/model/keys/directory-entries.js'
import type { ChangeIntent, WriteResult } from '../../../../../src/cli/ui/model/protocol.js'
import type { Connection } from '../../../../../src/connection/connect.js'
import type { Source } from '../../../../../src/data/keyspace/sources/source.js'
import { openEnd } from '../../../../../src/protocol/etcd/key-order.js'
import { put } from '../../../../data/backup/random-writes.js'
import { startSyntheticBackup } from '../../../../support/backups/synthetic-backup.js'
import { tsctl } from '../../../../support/cli/tools.js'
import { connected } from '../../../../support/clients/connecting.js'
import { suiteDir, testDir } from '../../../../support/disks/test-dirs.js'
import { type EmbeddedServer, startEmbedded } from '../../../../support/servers/embedded.js'
import { startWebUiServer, type WebUiServer } from '../../../../support/servers/web-ui-server.js'

let server: EmbeddedServer
let connection: Connection
let page: WebUiServer
let env: Record<string, string>

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  connection = await connected(server.endpoint)
  env = { ETCDCTL_ENDPOINTS: server.endpoint }
  page = await startWebUiServer(['ui', '--write'], env)
})
afterAll(async () => {
  await page[Symbol.asyncDispose]()
  await connection.close()
  await server[Symbol.asyncDispose]()
})
beforeEach(async () => {
  await connection.kv.deleteRange({ key: openEnd, range_end: openEnd })
})

async function run(...args: string[]): Promise<string> {
  const { code, stdout, lastError } = await tsctl.run(args, env)
  expect(`${code} ${lastError}`, args.join(' ')).toBe('0 ')
  return stdout
}

async function revision(): Promise<number> {
  return Number((await connection.kv.range({ key: openEnd })).header?.revision)
}

const write = (key: string, value: string) => connection.kv.txn({ success: [put(key, value)] })

/** Splits each tsctl command line into arguments as a shell does. */
function splitWithShell(...lines: string[]): string[][] {
  const script = [`tsctl() { printf '%s\\0' "$@"; printf '\\1'; }`, ...lines].join('\n')
  const commands = `${execFileSync('sh', ['-c', script])}`.split('\x01').slice(0, -1)
  expect(commands).toHaveLength(lines.length)
  return commands.map((command) => command.split('\0').slice(0, -1))
}

const rowsAt = (prefix: string, at?: string) =>
  page.call('rows', { prefix, after: undefined, at }).then(({ rows }) => rows)

const now = undefined

describe('keys', () => {
  test('lists the keys under a prefix with their values', async () => {
    await write('/app/mode', 'live')
    await run('put', '/app/db/host', 'a\n b')
    await write('/apple', 'other')
    const rows = await rowsAt('/app/')
    expect(rows.map(({ key, value }) => [key, value?.text])).toEqual([
      ['/app/db/host', 'a b'],
      ['/app/mode', 'live'],
    ])
    expect((await page.call('levels', { prefix: '', at: now })).names).toEqual(['/app/'])
    expect(await page.call('counts', { prefixes: ['/app/', ''], at: now })).toEqual({
      counts: [2, 3],
    })
  })

  test('round-trips a key with non-UTF-8 bytes', async () => {
    await run('put', 'a\udcff/\udc80', '1')
    const [row] = await rowsAt('')
    expect(row?.key).toBe('a\udcff/\udc80')
    expect(await page.call('value', { key: row?.key ?? '', at: now })).toMatchObject({
      stored: '1',
    })
  })

  test('lists the entries of a directory in order, and previews their values', async () => {
    for (const key of ['a/b', 'a/b/1', 'a/b/2', 'a/c', 'ab']) await write(key, `of ${key}`)
    const below = { prefix: 'a/', at: now }
    const [b, directory, c] = [
      { path: 'a/b', isDirectory: false },
      { path: 'a/b/', isDirectory: true },
      { path: 'a/c', isDirectory: false },
    ]
    const all = { names: [b, directory, c], hasMore: false }
    expect(await page.call('names', { ...below, after: undefined })).toEqual(all)
    expect((await page.call('names', { ...below, after: 'a/b' })).names).toEqual([directory, c])
    expect((await page.call('names', { ...below, after: 'a/b/' })).names).toEqual([c])
    const { rows } = await page.call('previews', { keys: ['a/c', 'a/d'], at: now })
    expect(rows.map((row) => row?.value?.text)).toEqual(['of a/c', undefined])
  })

  test('pages by 1000 keys without duplicates', async () => {
    const puts = Array.from({ length: 1500 }, (_, at) => put(`big/${at}`, `${at}`))
    for (let from = 0; from < puts.length; from += 125) {
      await connection.kv.txn({ success: puts.slice(from, from + 125) })
    }
    const first = await page.call('rows', { prefix: 'big/', after: undefined, at: now })
    expect([first.rows.length, first.hasMore]).toEqual([1000, true])
    const after = first.rows.at(-1)?.key
    const rest = await page.call('rows', { prefix: 'big/', after, at: now })
    expect([rest.rows.length, rest.hasMore]).toEqual([500, false])
    const keys = [...first.rows, ...rest.rows].map(({ key }) => key)
    expect(new Set(keys).size).toBe(1500)
    const end = await page.call('rows', { prefix: 'big/', after: undefined, at: now, skip: 1400 })
    expect([end.rows.map(({ key }) => key), end.after]).toEqual([keys.slice(1400), keys[1399]])
    // The offset is past the end, as if another client had deleted those keys.
    const pastEnd = await page.call('rows', {
      prefix: 'big/',
      after: undefined,
      at: now,
      skip: 9000,
    })
    expect([pastEnd.skipped, pastEnd.after, pastEnd.rows.at(-1)]).toEqual([
      500,
      keys[499],
      end.rows.at(-1),
    ])
    const last = { prefix: 'big/', after: undefined, at: now, before: '' }
    const { names } = await page.call('names', last)
    expect(names.slice(-500).map(({ path }) => path)).toEqual(keys.slice(-500))
    const params = { prefix: 'big/', after: undefined, at: now, near: keys[1200], max: 100 }
    const near = await page.call('rows', params)
    expect([near.skipped, near.rows[50]?.key, near.hasMore]).toEqual([1150, keys[1200], true])
    // At a past revision, keys keep their offsets even if they were deleted later.
    const at = String(await revision())
    await run('del', 'big/', '--prefix')
    const then = await page.call('rows', { prefix: 'big/', after: undefined, at, skip: 1400 })
    expect([then.skipped, then.rows.map(({ key }) => key)]).toEqual([1400, keys.slice(1400)])
  })

  test('has the remaining TTL of the lease of a key', async () => {
    const id = (await run('lease', 'grant', '6000', '--columns=id')).trim()
    expect((await page.call('ttl', { lease: id })).seconds).toBeGreaterThan(5000)
    await run('lease', 'revoke', id)
    expect(await page.call('ttl', { lease: id })).toEqual({ seconds: 0 })
  })

  test('masks a Kubernetes secret until it is explicitly revealed', async () => {
    const key = '/registry/secrets/default/password'
    await write(key, 'hunter2')
    expect((await rowsAt('/registry/'))[0]?.value).toEqual({ text: 'secret', isDescription: true })
    const masked = await page.call('value', { key, at: now })
    expect(JSON.stringify(masked)).not.toContain('hunter2')
    expect(JSON.stringify(await page.call('history', { key }))).not.toContain('hunter2')
    const shown = await page.call('value', { key, at: now, isRevealed: true })
    expect(shown?.stored).toBe('hunter2')
  })
})

describe('past revisions', () => {
  test('shows which keys have changed since a revision, and how', async () => {
    await write('/app/limits', '{"burst":400}')
    await write('/app/old', 'x')
    const at = String(await revision())
    await write('/app/limits', '{"burst":1200,"queue":64}')
    await run('del', '/app/old')
    await write('/app/new', 'y')
    const rows = await rowsAt('/app/', at)
    expect(
      rows.map(({ key, mark, oldValue, value }) => [key, mark, oldValue?.text, value?.text]),
    ).toEqual([
      ['/app/limits', 'changed', '{"burst":400}', '{"burst":1200,"queue":64}'],
      ['/app/new', 'added', undefined, 'y'],
      ['/app/old', 'deleted', 'x', undefined],
    ])
    const { marks } = await page.call('marks', { prefixes: ['', '/app/', '/b/'], at })
    expect(marks).toEqual([
      { added: 1, changed: 1, deleted: 1 },
      { added: 1, changed: 1, deleted: 1 },
      { added: 0, changed: 0, deleted: 0 },
    ])
    const { changes } = await page.call('history', { key: '/app/limits' })
    expect(changes[0]?.summary).toBe('burst 400 → 1200, + queue 64')
    const { lines } = await page.call('difference', { key: '/app/limits', from: at, to: now })
    expect(lines.filter(({ mark }) => mark !== ' ').map(({ mark, text }) => mark + text)).toEqual([
      '-  "burst": 400',
      '+  "burst": 1200,',
      '+  "queue": 64',
    ])
  })

  test('rejects a future revision and an invalid moment', async () => {
    await expect(rowsAt('', '999999')).rejects.toThrow('999999')
    await expect(rowsAt('', 'x')).rejects.toThrow('"x" is neither a revision nor a time')
  })
})

describe('a change', () => {
  const createPlan = (intent: ChangeIntent) => page.call('plan', intent)
  async function written(intent: ChangeIntent): Promise<WriteResult> {
    const plan = await createPlan(intent)
    expect(plan.refusal).toBeUndefined()
    return page.call('write', { plan: plan.id })
  }
  const value = (key: string) => run('get', key, '--print-value-only')

  test('is previewed, written only once, and can be undone', async () => {
    await write('mode', 'live')
    const at = await revision()
    const intent = { what: 'put', key: 'mode', value: 'test', revision: at } as const
    const plan = await createPlan(intent)
    expect(plan.items).toEqual([{ key: 'mode', mark: 'changed', summary: 'live → test' }])
    expect(await value('mode')).toBe('live\n')
    const done = await page.call('write', { plan: plan.id })
    expect(await value('mode')).toBe('test\n')
    await expect(page.call('write', { plan: plan.id })).rejects.toThrow('preview the change again')
    await written({ what: 'undo', write: done.id })
    expect(await value('mode')).toBe('live\n')
  })

  test('never overwrites a concurrent change by another client', async () => {
    await write('mode', 'live')
    const at = await revision()
    const plan = await createPlan({ what: 'put', key: 'mode', value: 'test', revision: at })
    await write('mode', 'theirs')
    const { skippedKeys, writtenCount: count } = await page.call('write', { plan: plan.id })
    expect([count, skippedKeys]).toEqual([0, [{ key: 'mode', reason: 'changed' }]])
    expect(await value('mode')).toBe('theirs\n')
    const stalePlan = createPlan({ what: 'put', key: 'mode', value: 'test', revision: at })
    await expect(stalePlan).rejects.toThrow('another client has changed')
  })

  test('restores a directory and keeps newer keys', async () => {
    await write('/app/a', '1')
    await write('/app/b', '2')
    const at = String(await revision())
    await write('/app/a', '9')
    await run('del', '/app/b')
    await write('/app/c', '3')
    const done = await written({ what: 'restore', key: undefined, prefix: '/app/', at })
    expect(done).toMatchObject({ writtenCount: 2, deletedCount: 0 })
    expect(await run('get', '/app/', '--prefix')).toBe('/app/a\n1\n/app/b\n2\n/app/c\n3\n')
    await written({ what: 'undo', write: done.id })
    expect(await run('get', '/app/', '--prefix')).toBe('/app/a\n9\n/app/c\n3\n')
  })

  test('deletes only the keys that the plan listed', async () => {
    await write('/app/a', '1')
    const plan = await createPlan({ what: 'deleteLevel', prefix: '/app/' })
    await write('/app/b', '2')
    expect(await page.call('write', { plan: plan.id })).toMatchObject({ deletedCount: 1 })
    expect(await run('get', '', '--prefix')).toBe('/app/b\n2\n')
  })

  test('leaves a leased key alone in a restore and in an undo', async () => {
    const [, lease = ''] = /^lease (\w+)/.exec(await run('lease', 'grant', '600')) ?? []
    await write('k', 'old')
    const at = await revision()
    const plan = await createPlan({ what: 'put', key: 'k', value: 'new', revision: at })
    const { id } = await page.call('write', { plan: plan.id })
    await run('put', 'k', 'new', '--lease', lease)
    const notes = [expect.stringContaining('was changed again')]
    expect(await createPlan({ what: 'undo', write: id })).toMatchObject({ items: [], notes })
    for (const moment of [at, at - 1]) {
      const plan = await createPlan({ what: 'restore', key: 'k', prefix: '', at: String(moment) })
      expect(plan).toMatchObject({ items: [], restore: { options: [{ kind: 'leased' }] } })
    }
    expect((await createPlan({ what: 'delete', key: 'k' })).notes.join()).toContain('has a lease')
  })

  test('comes with an equivalent CLI command', async () => {
    const [, lease = ''] = /^lease (\w+)/.exec(await run('lease', 'grant', '600')) ?? []
    await run('put', 'k', 'v', '--lease', lease)
    const at = await revision()
    const runEquivalentCommand = async (intent: ChangeIntent): Promise<void> => {
      await run(...splitWithShell((await createPlan(intent)).command).flat())
    }
    await runEquivalentCommand({ what: 'put', key: 'k', value: '-1', revision: at })
    const [kv] = JSON.parse(await run('get', 'k', '-w', 'json')).kvs
    expect(kv).toMatchObject({ value: btoa('-1'), lease: expect.any(Number) })
    await write('k', 'permanent')
    await runEquivalentCommand({ what: 'restore', key: 'k', prefix: '', at: String(at - 1) })
    expect(await run('get', 'k')).toBe('')
    // This key has other keys below it, and its name looks like a flag.
    for (const name of ['-it/s "me"', '-it/s "me"/below', '/all/a'])
      await run('put', '--', name, '1')
    const then = String(await revision())
    for (const name of ['-it/s "me"', '-it/s "me"/below', '/all/a'])
      await run('put', '--', name, '2')
    await runEquivalentCommand({ what: 'restore', key: '-it/s "me"', prefix: '', at: then })
    expect(await run('get', '--prefix', '--', '-')).toBe('-it/s "me"\n1\n-it/s "me"/below\n2\n')
    await runEquivalentCommand({ what: 'deleteLevel', prefix: '-it/' })
    await runEquivalentCommand({ what: 'restore', key: undefined, prefix: '', at: then })
    expect(await run('get', '', '--prefix', '--print-value-only')).toBe('1\n1\n1\n')
    await runEquivalentCommand({ what: 'delete', key: '-it/s "me"' })
    expect(await run('get', '', '--prefix', '--count-only', '-w', 'fields')).toContain(
      '"Count" : 2',
    )
  })

  test('to a Kubernetes object is rejected', async () => {
    const key = '/registry/configmaps/default/hello'
    await run('put', key, 'k8s\0')
    const at = await revision()
    await expect(createPlan({ what: 'put', key, value: 'x', revision: at })).rejects.toThrow(
      'kubectl',
    )
    await expect(createPlan({ what: 'delete', key })).rejects.toThrow('kubectl')
  })
})

test('the command for deleting a directory ends with the separator', async () => {
  await write('/db/a', '1')
  await write('/db2/a', '1')
  const { command } = await page.call('plan', { what: 'deleteLevel', prefix: '/db' })
  expect(command).toMatch(/ del \/db\/ --prefix$/)
})

test('enforces protected prefixes and read-only contexts as the CLI does', async () => {
  const home = testDir()
  const contexts = { XDG_CONFIG_HOME: home }
  const set = async (name: string, ...flags: string[]): Promise<void> => {
    const args = ['context', 'set', name, '--endpoints', server.endpoint, ...flags]
    expect((await tsctl.run(args, contexts)).code).toBe(0)
  }
  await set('prod', '--protect', '/orders/')
  await set('archive', '--read-only')
  await write('/orders/1', 'x')
  {
    await using guarded = await startWebUiServer(['--context', 'prod', 'ui', '--write'], contexts)
    const plan = await guarded.call('plan', { what: 'delete', key: '/orders/1' })
    expect(plan.refusal).toContain('the context prod protects /orders/')
    await expect(guarded.call('write', { plan: plan.id })).rejects.toThrow('protects /orders/')
  }
  {
    await using reading = await startWebUiServer(
      ['--context', 'archive', 'ui', '--write'],
      contexts,
    )
    expect(await reading.call('start', {})).toMatchObject({ canWrite: false, name: 'archive' })
    await expect(reading.call('plan', { what: 'delete', key: 'x' })).rejects.toThrow('is read-only')
  }
  expect(await run('get', '/orders/1')).toBe('/orders/1\nx\n')
})

test('browses a snapshot file like a cluster, at each of its revisions', async () => {
  const dir = testDir()
  await write('/app/mode', 'live')
  const at = String(await revision())
  await write('/app/mode', 'test')
  const file = path.join(dir, 'backup.db')
  await run('snapshot', 'save', file)
  await using backup = await startWebUiServer(['ui', '/app/mode', '--from', file])
  const start = { kind: 'file', key: '/app/mode', prefix: '/app/', canWrite: false }
  expect(await backup.call('start', {})).toMatchObject(start)
  const value = (moment?: string) => backup.call('value', { key: '/app/mode', at: moment })
  expect([(await value())?.stored, (await value(at))?.stored]).toEqual(['test', 'live'])
  await expect(backup.call('cluster', {})).rejects.toThrow('a file has no members')
  expect((await backup.call('timeline', {})).problem).toBeUndefined()
})

describe('a cluster and its backup', () => {
  const home = suiteDir()
  let page: WebUiServer
  let contexts: Record<string, string>
  const minute = 60_000
  const startTimeMs = Date.parse('2026-12-23T10:00:00Z')

  /** The revision of the snapshot. The following revisions are one minute apart. */
  let first: number
  beforeAll(async () => {
    contexts = { XDG_CONFIG_HOME: home }
    const folder = path.join(home, 'backup')
    await mkdir(folder)
    await write('/line/mode', 'old')
    first = await revision()
    const backup = await startSyntheticBackup(folder, server.endpoint)
    for (const value of ['live', 'test']) await run('put', '/line/mode', value)
    await backup.follow((at) => startTimeMs + (at - first) * minute)
    await write('/line/mode', 'live')
    await run('compact', String(first + 2))
    const set = ['context', 'set', 'prod', '--endpoints', server.endpoint, '--backup', folder]
    expect((await tsctl.run(set, contexts)).code).toBe(0)
    page = await startWebUiServer(['--context', 'prod', 'ui', '--from', `prod@${first}`], contexts)
  })
  afterAll(() => page[Symbol.asyncDispose]())

  test('form one timeline, with timestamps where they are known', async () => {
    const { gaps, snapshots, ...line } = await page.call('timeline', {})
    expect([line.oldest, gaps, snapshots]).toEqual([1, [], [first]])
    expect(line.newest).toBe(await revision())
    const { at } = await page.call('start', {})
    expect(at).toBe(String(first))
    const value = async (moment: string) =>
      (await page.call('value', { key: '/line/mode', at: moment }))?.stored
    expect([await value(String(first)), await value(String(first + 1))]).toEqual(['old', 'live'])
    const { revision: resolvedRevision, time } = await page.call('moment', {
      at: '2026-12-23T10:01:30Z',
    })
    expect([resolvedRevision, time?.to]).toEqual([first + 1, startTimeMs + minute])
  })

  test('are both available as sources, while other paths are rejected', async () => {
    const { initialSource: own, clusters, backups } = await page.call('sources', {})
    expect([own, clusters.map(({ name }) => name)]).toEqual([undefined, ['prod']])
    const [backup] = backups
    expect(backup).toMatchObject({
      of: 'prod',
      span: { from: startTimeMs, to: startTimeMs + 2 * minute },
    })
    const folder = backup?.folder ?? ''
    expect(await page.call('start', {}, folder)).toMatchObject({ kind: 'file', canWrite: false })
    const key = { key: '/line/mode', at: undefined }
    expect((await page.call('value', key, folder))?.stored).toBe('test')
    const { changes } = await page.call('history', { key: '/line/mode' }, folder)
    expect(changes.map(({ summary, time }) => [summary, time])).toEqual([
      ['live → test', startTimeMs + 2 * minute],
      ['old → live', startTimeMs + minute],
      ['old', undefined],
    ])
    const { rows } = await page.call('recent', { prefix: '/line/' }, folder)
    expect(rows.map(({ value }) => value?.text)).toEqual(['test'])
    await expect(page.call('start', {}, '/etc')).rejects.toThrow('no context or backup named /etc')
  })

  test('provide an equivalent CLI command for each view', async () => {
    const folder = path.join(home, 'backup')
    const [mode, name] = ['/line/mode', "-it's"]
    await run('put', '--', name, 'mine')
    await run('put', mode, 'live')
    const file = path.join(home, 'keys of today.db')
    await run('snapshot', 'save', file)
    const keys = { view: 'keys', in: '' } as const
    const [then, time] = [String(first + 1), '2026-12-23T10:01:30Z']
    const cluster = await page.call('start', {})
    const backupStart = await page.call('start', {}, folder)
    const saved = { command: 'tsctl', from: file }
    const shown: [string, CommandBase, ViewLocation][] = [
      ['/line/', cluster, keys],
      ['mine', cluster, { ...keys, key: name }],
      [name, cluster, { ...keys, find: 'mine' }],
      ['+test', cluster, { ...keys, key: mode, from: then, to: String(first + 2) }],
      ['live', cluster, { ...keys, key: mode, at: String(first + 3), isPointInTime: true }],
      ['mine', cluster, { ...keys, key: name, at: time }],
      [name, cluster, { ...keys, at: then }],
      [mode, cluster, { ...keys, in: '/line/', at: then, find: 'live' }],
      ['/line/', cluster, { ...keys, view: 'space', at: time }],
      ['live', backupStart, { ...keys, key: mode, at: then }],
      ['live', backupStart, { ...keys, key: mode, at: time }],
      ['test', backupStart, { ...keys, key: mode }],
      ['+test', backupStart, { ...keys, key: mode, from: String(first) }],
      ['mode', backupStart, { ...keys, in: '/line/', at: time }],
      ['mine', saved, { ...keys, key: name }],
      [mode, saved, { ...keys, in: '/line/', find: 'live' }],
    ]
    const failures: unknown[] = []
    const commands = splitWithShell(
      ...shown.map(([, start, view]) => equivalentCommand(view, start)),
    )
    for (const [index, [text]] of shown.entries()) {
      const args = commands[index] ?? []
      const { code, stdout, lastError } = await tsctl.run(args, contexts)
      if (code !== 0 || !stdout.includes(text)) failures.push([args, text, stdout, lastError])
    }
    expect(failures).toEqual([])
  })
})

test('reads the old revisions of a cluster only on request, and names the member that it reads', async () => {
  await run('put', '/app/a', 'x'.repeat(1000))
  await write('/app/a', 'y')
  const past = async () =>
    (await page.call('space', { prefix: '/app/', at: now, usesCopy: true })).total.pastBytes ??
    'not known'
  expect(await past()).toBe('not known')
  const { copy } = (await page.call('file', {})) ?? {}
  expect(copy).toMatchObject({ memberName: 'default', role: 'leader' })
  expect(copy?.size).toBeGreaterThan(1000)
  const read = await page.call('oldRevisions', {})
  expect(read.revision).toBe(await revision())
  expect(await past()).toBeGreaterThanOrEqual(1000)
})

test('a user restricted to one prefix sees only that prefix, and no result contains a password', async () => {
  await using authServer = await startEmbedded({ storage: 'memory' })
  const as = (user: string) => ({ ETCDCTL_ENDPOINTS: authServer.endpoint, ETCDCTL_USER: user })
  const root = as('root:hunter1')
  for (const line of [
    'put /app/mode live',
    'put /other x',
    'user add root:hunter1',
    'user grant-role root root',
    'role add reader',
    'role grant-permission reader read /app/ --prefix',
    'user add eva:hunter2',
    'user grant-role eva reader',
    'auth enable',
  ]) {
    const { code, lastError } = await tsctl.run(line.split(' '), {
      ETCDCTL_ENDPOINTS: authServer.endpoint,
    })
    expect(`${code} ${lastError}`, line).toBe('0 ')
  }
  {
    await using own = await startWebUiServer(['ui'], root)
    const { permissions } = await own.call('access', {})
    // etcd does not list this implicit permission of the root role.
    const rootRole = { name: 'root', grants: ['readwrite all keys'] }
    expect(permissions).toMatchObject({ roles: expect.arrayContaining([rootRole]) })
  }
  await using eva = await startWebUiServer(['ui', '/app/'], as('eva:hunter2'))
  const all = { after: undefined, at: now }
  const results = [
    await eva.call('start', {}),
    await eva.call('rows', { prefix: '/app/', ...all }),
    await eva.call('timeline', {}),
    await eva.call('access', {}),
    await eva.call('recent', { prefix: '/app/' }),
  ] as const
  expect(results[0]).toMatchObject({
    prefix: '/app/',
    command: expect.stringContaining('--user eva'),
  })
  expect(results[1].rows.map(({ key }) => key)).toEqual(['/app/mode'])
  expect(results[3].permissions).toEqual({ problem: expect.stringContaining('root role') })
  expect(JSON.stringify(results)).not.toMatch(/hunter/)
  // Status 502 would mean that the request can be retried.
  const expectedError = { status: 409, message: expect.stringContaining('eva') }
  await expect(eva.call('rows', { prefix: '', ...all })).rejects.toMatchObject(expectedError)
  expect((await tsctl.run(['put', '/app/mode', 'test'], root)).code).toBe(0)
  const value = () => eva.call('value', { key: '/app/mode', at: now })
  await expect.poll(async () => (await value())?.stored).toBe('test')
  // The latest change can be shown and restored even though the revision before it is compacted.
  const written = (await value())?.revision
  expect((await tsctl.run(['compaction', `${written}`], root)).code).toBe(0)
  const key = '/app/mode'
  const [last] = (await eva.call('history', { key })).changes
  const ends = { from: String(last?.from), to: String(last?.to) }
  const { lines } = await eva.call('difference', { key, ...ends })
  expect(lines).toEqual([{ mark: ' ', text: 'test' }])
  // A changed password is reported as an error, and the session recovers afterwards.
  const change = async (password: string): Promise<void> => {
    const args = ['user', 'passwd', 'eva', '--interactive=false']
    expect((await tsctl.run(args, root, `${password}\n`)).code).toBe(0)
  }
  await change('hunter3')
  await expect(value()).rejects.toThrow('password')
  await change('hunter2')
  expect((await value())?.stored).toBe('test')
})

test('treats an SVG image, which can contain scripts, as text', async () => {
  await write('/svg', '<svg xmlns="http://www.w3.org/2000/svg" onload="alert(1)"/>')
  const svg = await page.call('value', { key: '/svg', at: now })
  expect([svg?.imageUrl, svg?.kind, svg?.isText]).toEqual([undefined, 'text', true])
})

test('does not scan all keys of a very large directory for subdirectories', async () => {
  // This fake source records how many keys were read.
  let read = 0
  async function* pairs() {
    for (; read < 1_000_000; read += 1000) {
      yield Array.from({ length: 1000 }, (_, at) => ({ key: Buffer.from(`a/${read + at}`) }))
    }
  }
  const source = { keyValues: pairs } as Partial<Source> as Source
  expect(await listSubdirectories([source], 'a/')).toEqual({ names: [], isTruncated: true })
  expect(read).toBeLessThan(30_000)
})

test('treats keys that differ only in slashes as distinct', async () => {
  const keys = ['/', '//', '//a', '/a', '/a/', '/a//', '/a//b', '/a/b', 'a', 'a/']
  for (const key of keys) await write(key, `of ${key}`)
  expect((await rowsAt('')).map(({ key }) => key)).toEqual(keys)
  expect((await rowsAt('/a/')).map(({ key }) => key)).toEqual(['/a/', '/a//', '/a//b', '/a/b'])
  expect((await page.call('value', { key: '/a/', at: now }))?.stored).toBe('of /a/')
  const plan = await page.call('plan', { what: 'deleteLevel', prefix: '/a//' })
  expect(plan.items.map(({ key }) => key)).toEqual(['/a//', '/a//b'])
})

test('follows a backup that grows and is pruned while it is open', async () => {
  const folder = testDir()
  const since = Date.now() - 3_600_000
  await write('followed', '1')
  const firstBackup = await startSyntheticBackup(folder, server.endpoint)
  await write('followed', '2')
  const old = String(await revision())
  await firstBackup.follow(() => since)
  await using backup = await startWebUiServer(['ui', '--from', folder])
  const value = async (at?: string) => (await backup.call('value', { key: 'followed', at }))?.stored
  const changeSummaries = async () =>
    (await backup.call('history', { key: 'followed' })).changes.map((change) => change.summary)
  expect([await value(), await value(old), await changeSummaries()]).toEqual([
    '2',
    '2',
    ['1 → 2', '1'],
  ])
  await write('followed', '3')
  // Otherwise the next snapshot would also contain the older revisions.
  await run('compact', String(await revision()))
  const next = await startSyntheticBackup(folder, server.endpoint)
  await write('followed', '4')
  await next.follow(() => Date.now())
  // A browser reload sends the same request.
  expect((await backup.call('start', {})).revision).toBe(await revision())
  expect([await value(), await value(old)]).toEqual(['4', '2'])
  expect((await tsctl.run(['backup', 'prune', folder, '--keep-for', '0s'], env)).code).toBe(0)
  expect(await changeSummaries()).toEqual(['3 → 4', '3'])
  await expect(value(old)).rejects.toThrow('the oldest available revision is')
})
