// What a screen gets for its questions, from a running server and from a backup.
import { execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { listSubdirectories } from '../../../../src/cli/ui/model/directory-entries.js'
import {
  type CommandBase,
  equivalentCommand,
  type ViewLocation,
} from '../../../../src/cli/ui/model/equivalent-command.js'
import type { ChangeIntent, WriteResult } from '../../../../src/cli/ui/model/protocol.js'
import type { Source } from '../../../../src/data/keyspace/source.js'
import { tsctl } from '../../../conformance/tools.js'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { madeBackup } from '../../../support/made-backup.js'
import { type PageServer, startPageServer } from '../../../support/page-server.js'

let server: Embedded
let page: PageServer
let env: Record<string, string>

beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  env = { ETCDCTL_ENDPOINTS: server.endpoint }
  page = await startPageServer(['ui', '--write'], env)
})
afterAll(async () => {
  await page[Symbol.asyncDispose]()
  await server[Symbol.asyncDispose]()
})
beforeEach(async () => {
  await run('del', '', '--prefix')
})

async function run(...words: string[]): Promise<string> {
  const { code, stdout, lastError } = await tsctl.run(words, env)
  expect(`${code} ${lastError}`, words.join(' ')).toBe('0 ')
  return stdout
}

async function revision(): Promise<number> {
  return JSON.parse(await run('get', 'nothing', '-w', 'json')).header.revision
}

/** What a shell makes of a command of tsctl. */
const shellWords = (line: string): string[] =>
  execFileSync('sh', ['-c', `tsctl() { printf '%s\\0' "$@"; }; ${line}`])
    .toString()
    .split('\0')
    .slice(0, -1)

const rowsAt = (prefix: string, at?: string) =>
  page.ask('rows', { prefix, after: undefined, at }).then(({ rows }) => rows)

const now = undefined

describe('keys', () => {
  test('come with their values, from the level on', async () => {
    await run('put', '/app/mode', 'live')
    await run('put', '/app/db/host', 'a\n b')
    await run('put', '/apple', 'other')
    const rows = await rowsAt('/app/')
    expect(rows.map(({ key, value }) => [key, value?.text])).toEqual([
      ['/app/db/host', 'a b'],
      ['/app/mode', 'live'],
    ])
    expect((await page.ask('levels', { prefix: '', at: now })).names).toEqual(['/app/'])
    expect(await page.ask('counts', { prefixes: ['/app/', ''], at: now })).toEqual({
      counts: [2, 3],
    })
  })

  test('a key of any bytes comes back as it was', async () => {
    await run('put', 'a\udcff/\udc80', '1')
    const [row] = await rowsAt('')
    expect(row?.key).toBe('a\udcff/\udc80')
    expect(await page.ask('value', { key: row?.key ?? '', at: now })).toMatchObject({ stored: '1' })
  })

  test('everything on a level in order, and what the keys hold', async () => {
    for (const key of ['a/b', 'a/b/1', 'a/b/2', 'a/c', 'ab']) await run('put', key, `of ${key}`)
    const below = { prefix: 'a/', at: now }
    const [b, level, c] = [
      { path: 'a/b', isLevel: false },
      { path: 'a/b/', isLevel: true },
      { path: 'a/c', isLevel: false },
    ]
    const all = { names: [b, level, c], hasMore: false }
    expect(await page.ask('names', { ...below, after: undefined })).toEqual(all)
    expect((await page.ask('names', { ...below, after: 'a/b' })).names).toEqual([level, c])
    expect((await page.ask('names', { ...below, after: 'a/b/' })).names).toEqual([c])
    const { rows } = await page.ask('previews', { keys: ['a/c', 'a/d'], at: now })
    expect(rows.map((row) => row?.value?.text)).toEqual(['of a/c', undefined])
  })

  test('a thousand at a time, each once', async () => {
    const puts = Array.from({ length: 1500 }, (_, at) => `put big/${at} ${at}`)
    for (let from = 0; from < puts.length; from += 100) {
      const { code } = await tsctl.run(
        ['txn'],
        env,
        `\n${puts.slice(from, from + 100).join('\n')}\n\n\n`,
      )
      expect(code).toBe(0)
    }
    const first = await page.ask('rows', { prefix: 'big/', after: undefined, at: now })
    expect([first.rows.length, first.hasMore]).toEqual([1000, true])
    const after = first.rows.at(-1)?.key
    const rest = await page.ask('rows', { prefix: 'big/', after, at: now })
    expect([rest.rows.length, rest.hasMore]).toEqual([500, false])
    const keys = [...first.rows, ...rest.rows].map(({ key }) => key)
    expect(new Set(keys).size).toBe(1500)
    const end = await page.ask('rows', { prefix: 'big/', after: undefined, at: now, skip: 1400 })
    expect([end.rows.map(({ key }) => key), end.after]).toEqual([keys.slice(1400), keys[1399]])
    // Others have deleted what stood there.
    const gone = await page.ask('rows', { prefix: 'big/', after: undefined, at: now, skip: 9000 })
    expect([gone.skipped, gone.after, gone.rows.at(-1)]).toEqual([500, keys[499], end.rows.at(-1)])
    const last = { prefix: 'big/', after: undefined, at: now, before: '' }
    const { names } = await page.ask('names', last)
    expect(names.slice(-500).map(({ path }) => path)).toEqual(keys.slice(-500))
    const asked = { prefix: 'big/', after: undefined, at: now, near: keys[1200], max: 100 }
    const near = await page.ask('rows', asked)
    expect([near.skipped, near.rows[50]?.key, near.hasMore]).toEqual([1150, keys[1200], true])
    // Keys of a moment have the same numbers, whatever has become of them.
    const at = String(await revision())
    await run('del', 'big/', '--prefix')
    const then = await page.ask('rows', { prefix: 'big/', after: undefined, at, skip: 1400 })
    expect([then.skipped, then.rows.map(({ key }) => key)]).toEqual([1400, keys.slice(1400)])
  })

  test('a secret of Kubernetes is covered until it is asked for', async () => {
    const key = '/registry/secrets/default/password'
    await run('put', key, 'hunter2')
    expect((await rowsAt('/registry/'))[0]?.value).toEqual({ text: 'secret', isDescription: true })
    const covered = await page.ask('value', { key, at: now })
    expect(JSON.stringify(covered)).not.toContain('hunter2')
    expect(JSON.stringify(await page.ask('history', { key }))).not.toContain('hunter2')
    const shown = await page.ask('value', { key, at: now, isRevealed: true })
    expect(shown?.stored).toBe('hunter2')
  })
})

describe('the past', () => {
  test('shows what has changed since, and what each change did', async () => {
    await run('put', '/app/limits', '{"burst":400}')
    await run('put', '/app/old', 'x')
    const at = String(await revision())
    await run('put', '/app/limits', '{"burst":1200,"queue":64}')
    await run('del', '/app/old')
    await run('put', '/app/new', 'y')
    const rows = await rowsAt('/app/', at)
    expect(
      rows.map(({ key, mark, oldValue, value }) => [key, mark, oldValue?.text, value?.text]),
    ).toEqual([
      ['/app/limits', 'changed', '{"burst":400}', '{"burst":1200,"queue":64}'],
      ['/app/new', 'added', undefined, 'y'],
      ['/app/old', 'deleted', 'x', undefined],
    ])
    const { marks } = await page.ask('marks', { prefixes: ['', '/app/', '/b/'], at })
    expect(marks).toEqual([
      { added: 1, changed: 1, deleted: 1 },
      { added: 1, changed: 1, deleted: 1 },
      { added: 0, changed: 0, deleted: 0 },
    ])
    const { changes } = await page.ask('history', { key: '/app/limits' })
    expect(changes[0]?.summary).toBe('burst 400 → 1200, + queue 64')
    const { lines } = await page.ask('difference', { key: '/app/limits', from: at, to: now })
    expect(lines.filter(({ mark }) => mark !== ' ').map(({ mark, text }) => mark + text)).toEqual([
      '-  "burst": 400',
      '+  "burst": 1200,',
      '+  "queue": 64',
    ])
  })

  test('a moment that cannot be read is refused', async () => {
    await expect(rowsAt('', '999999')).rejects.toThrow('999999')
    await expect(rowsAt('', 'x')).rejects.toThrow('x is neither a revision nor a time')
  })
})

describe('a change', () => {
  const planned = (intent: ChangeIntent) => page.ask('plan', intent)
  async function written(intent: ChangeIntent): Promise<WriteResult> {
    const plan = await planned(intent)
    expect(plan.refusal).toBeUndefined()
    return page.ask('write', { plan: plan.id })
  }
  const value = (key: string) => run('get', key, '--print-value-only')

  test('is shown first, written once, and undone', async () => {
    await run('put', 'mode', 'live')
    const at = await revision()
    const intent = { what: 'put', key: 'mode', value: 'test', revision: at } as const
    const plan = await planned(intent)
    expect(plan.items).toEqual([{ key: 'mode', mark: 'changed', summary: 'live → test' }])
    expect(await value('mode')).toBe('live\n')
    const done = await page.ask('write', { plan: plan.id })
    expect(await value('mode')).toBe('test\n')
    await expect(page.ask('write', { plan: plan.id })).rejects.toThrow('make a new one')
    await written({ what: 'undo', write: done.id })
    expect(await value('mode')).toBe('live\n')
  })

  test('never writes over what somebody else has done meanwhile', async () => {
    await run('put', 'mode', 'live')
    const at = await revision()
    const plan = await planned({ what: 'put', key: 'mode', value: 'test', revision: at })
    await run('put', 'mode', 'theirs')
    const { skippedKeys, undoableWrites: count } = await page.ask('write', { plan: plan.id })
    expect([count, skippedKeys]).toEqual([0, [{ key: 'mode', reason: 'changed' }]])
    expect(await value('mode')).toBe('theirs\n')
    const late = planned({ what: 'put', key: 'mode', value: 'test', revision: at })
    await expect(late).rejects.toThrow('somebody else')
  })

  test('puts a level back; newer keys stay', async () => {
    await run('put', '/app/a', '1')
    await run('put', '/app/b', '2')
    const at = String(await revision())
    await run('put', '/app/a', '9')
    await run('del', '/app/b')
    await run('put', '/app/c', '3')
    const done = await written({ what: 'putBack', key: undefined, prefix: '/app/', at })
    expect(done).toMatchObject({ undoableWrites: 2, deleted: 0 })
    expect(await run('get', '/app/', '--prefix')).toBe('/app/a\n1\n/app/b\n2\n/app/c\n3\n')
    await written({ what: 'undo', write: done.id })
    expect(await run('get', '/app/', '--prefix')).toBe('/app/a\n9\n/app/c\n3\n')
  })

  test('deletes the keys that were listed, and none that came later', async () => {
    await run('put', '/app/a', '1')
    const plan = await planned({ what: 'deleteLevel', prefix: '/app/' })
    await run('put', '/app/b', '2')
    expect(await page.ask('write', { plan: plan.id })).toMatchObject({ deleted: 1 })
    expect(await run('get', '', '--prefix')).toBe('/app/b\n2\n')
  })

  test('is told as a command that does the same', async () => {
    const [, lease = ''] = /^lease (\w+)/.exec(await run('lease', 'grant', '600')) ?? []
    await run('put', 'k', 'v', '--lease', lease)
    const at = await revision()
    const pasted = async (intent: ChangeIntent): Promise<void> => {
      await run(...shellWords((await planned(intent)).command))
    }
    await pasted({ what: 'put', key: 'k', value: '-1', revision: at })
    const [pair] = JSON.parse(await run('get', 'k', '-w', 'json')).kvs
    expect(pair).toMatchObject({ value: btoa('-1'), lease: expect.any(Number) })
    await pasted({ what: 'putBack', key: 'k', prefix: '', at: String(at - 1) })
    expect(await run('get', 'k')).toBe('')
    // With keys below it, and a name that could be a flag.
    for (const name of ['-it/s "me"', '-it/s "me"/below', '/all/a'])
      await run('put', '--', name, '1')
    const then = String(await revision())
    for (const name of ['-it/s "me"', '-it/s "me"/below', '/all/a'])
      await run('put', '--', name, '2')
    await pasted({ what: 'putBack', key: '-it/s "me"', prefix: '', at: then })
    expect(await run('get', '--prefix', '--', '-')).toBe('-it/s "me"\n1\n-it/s "me"/below\n2\n')
    await pasted({ what: 'deleteLevel', prefix: '-it/' })
    await pasted({ what: 'putBack', key: undefined, prefix: '', at: then })
    expect(await run('get', '', '--prefix', '--print-value-only')).toBe('1\n1\n1\n')
    await pasted({ what: 'delete', key: '-it/s "me"' })
    expect(await run('get', '', '--prefix', '--count-only', '-w', 'fields')).toContain(
      '"Count" : 2',
    )
  })

  test('of an object of Kubernetes is refused', async () => {
    const key = '/registry/configmaps/default/hello'
    await run('put', key, 'k8s\0')
    const at = await revision()
    await expect(planned({ what: 'put', key, value: 'x', revision: at })).rejects.toThrow('kubectl')
    await expect(planned({ what: 'delete', key })).rejects.toThrow('kubectl')
  })
})

test('a protected prefix and a read-only cluster are what they are everywhere', async () => {
  const home = await mkdtemp(path.join(tmpdir(), 'screen-'))
  const contexts = { XDG_CONFIG_HOME: home }
  const set = async (name: string, ...flags: string[]): Promise<void> => {
    const words = ['context', 'set', name, '--endpoints', server.endpoint, ...flags]
    expect((await tsctl.run(words, contexts)).code).toBe(0)
  }
  await set('prod', '--protect', '/orders/')
  await set('archive', '--read-only')
  await run('put', '/orders/1', 'x')
  {
    await using guarded = await startPageServer(['--context', 'prod', 'ui', '--write'], contexts)
    const plan = await guarded.ask('plan', { what: 'delete', key: '/orders/1' })
    expect(plan.refusal).toContain('the context prod protects /orders/')
    await expect(guarded.ask('write', { plan: plan.id })).rejects.toThrow('protects /orders/')
  }
  {
    await using reading = await startPageServer(['--context', 'archive', 'ui', '--write'], contexts)
    expect(await reading.ask('start', {})).toMatchObject({ canWrite: false, name: 'archive' })
    await expect(reading.ask('plan', { what: 'delete', key: 'x' })).rejects.toThrow('is read-only')
  }
  expect(await run('get', '/orders/1')).toBe('/orders/1\nx\n')
  await rm(home, { recursive: true })
})

test('a backup is looked at as a cluster is, at every revision that it has', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'screen-'))
  await run('put', '/app/mode', 'live')
  const at = String(await revision())
  await run('put', '/app/mode', 'test')
  const file = path.join(dir, 'backup.db')
  await run('snapshot', 'save', file)
  await using backup = await startPageServer(['ui', '/app/mode', '--from', file])
  const start = { kind: 'file', key: '/app/mode', prefix: '/app/', canWrite: false }
  expect(await backup.ask('start', {})).toMatchObject(start)
  const value = (moment?: string) => backup.ask('value', { key: '/app/mode', at: moment })
  expect([(await value())?.stored, (await value(at))?.stored]).toEqual(['test', 'live'])
  await expect(backup.ask('cluster', {})).rejects.toThrow('a file has no members')
  expect((await backup.ask('timeline', {})).problem).toBeUndefined()
  await rm(dir, { recursive: true })
})

describe('a cluster and its backup', () => {
  let home: string
  let page: PageServer
  let contexts: Record<string, string>
  const minute = 60_000
  const began = Date.parse('2026-12-23T10:00:00Z')

  /** In the snapshot; the next ones are a minute apart. */
  let first: number
  beforeAll(async () => {
    home = await mkdtemp(path.join(tmpdir(), 'screen-'))
    contexts = { XDG_CONFIG_HOME: home }
    const folder = path.join(home, 'backup')
    await mkdir(folder)
    await run('put', '/line/mode', 'old')
    first = await revision()
    const backup = await madeBackup(folder, server.endpoint)
    for (const value of ['live', 'test']) await run('put', '/line/mode', value)
    await backup.follow((at) => began + (at - first) * minute)
    await run('put', '/line/mode', 'live')
    await run('compact', String(first + 2))
    const set = ['context', 'set', 'prod', '--endpoints', server.endpoint, '--backup', folder]
    expect((await tsctl.run(set, contexts)).code).toBe(0)
    page = await startPageServer(['--context', 'prod', 'ui', '--from', `prod@${first}`], contexts)
  })
  afterAll(async () => {
    await page[Symbol.asyncDispose]()
    await rm(home, { recursive: true })
  })

  test('are one line of moments, with times where they are known', async () => {
    const { gaps, snapshots, ...line } = await page.ask('timeline', {})
    expect([line.oldest, gaps, snapshots]).toEqual([1, [], [first]])
    expect(line.newest).toBe(await revision())
    const { at } = await page.ask('start', {})
    expect(at).toBe(String(first))
    const value = async (moment: string) =>
      (await page.ask('value', { key: '/line/mode', at: moment }))?.stored
    expect([await value(String(first)), await value(String(first + 1))]).toEqual(['old', 'live'])
    const { revision: found, time } = await page.ask('moment', { at: '2026-12-23T10:01:30Z' })
    expect([found, time?.to]).toEqual([first + 1, began + minute])
  })

  test('are places to go to, and files that nobody has named are none', async () => {
    const { initialSource: own, clusters, backups } = await page.ask('sources', {})
    expect([own, clusters.map(({ name }) => name)]).toEqual([undefined, ['prod']])
    const [backup] = backups
    expect(backup).toMatchObject({ of: 'prod', span: { from: began, to: began + 2 * minute } })
    const folder = backup?.folder ?? ''
    expect(await page.ask('start', {}, folder)).toMatchObject({ kind: 'file', canWrite: false })
    const key = { key: '/line/mode', at: undefined }
    expect((await page.ask('value', key, folder))?.stored).toBe('test')
    const { changes } = await page.ask('history', { key: '/line/mode' }, folder)
    expect(changes.map(({ summary, time }) => [summary, time])).toEqual([
      ['live → test', began + 2 * minute],
      ['old → live', began + minute],
      ['old', undefined],
    ])
    const { rows } = await page.ask('recent', { prefix: '/line/' }, folder)
    expect(rows.map(({ value }) => value?.text)).toEqual(['test'])
    await expect(page.ask('start', {}, '/etc')).rejects.toThrow('no context and no backup /etc')
  })

  test('come with the command that shows the same', async () => {
    const folder = path.join(home, 'backup')
    const [mode, name] = ['/line/mode', "-it's"]
    await run('put', '--', name, 'mine')
    await run('put', mode, 'live')
    const file = path.join(home, 'keys of today.db')
    await run('snapshot', 'save', file)
    const keys = { view: 'keys', in: '' } as const
    const [then, time] = [String(first + 1), '2026-12-23T10:01:30Z']
    const cluster = await page.ask('start', {})
    const there = await page.ask('start', {}, folder)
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
      ['live', there, { ...keys, key: mode, at: then }],
      ['live', there, { ...keys, key: mode, at: time }],
      ['test', there, { ...keys, key: mode }],
      ['+test', there, { ...keys, key: mode, from: String(first) }],
      ['mode', there, { ...keys, in: '/line/', at: time }],
      ['mine', saved, { ...keys, key: name }],
      [mode, saved, { ...keys, in: '/line/', find: 'live' }],
    ]
    const wrong: unknown[] = []
    for (const [text, beginning, looking] of shown) {
      const line = equivalentCommand(looking, beginning)
      const { code, stdout, lastError } = await tsctl.run(shellWords(line), contexts)
      if (code !== 0 || !stdout.includes(text)) wrong.push([line, text, stdout, lastError])
    }
    expect(wrong).toEqual([])
  })
})

test('old revisions of a cluster are read when somebody asks, from a member that is named', async () => {
  await run('put', '/app/a', 'x'.repeat(1000))
  await run('put', '/app/a', 'y')
  const past = async () =>
    (await page.ask('space', { prefix: '/app/', at: now })).total.pastBytes ?? 'not known'
  expect(await past()).toBe('not known')
  const { copy } = (await page.ask('file', {})) ?? {}
  expect(copy).toMatchObject({ name: 'default', role: 'leader' })
  expect(copy?.size).toBeGreaterThan(1000)
  const read = await page.ask('oldRevisions', {})
  expect(read.revision).toBe(await revision())
  expect(await past()).toBeGreaterThanOrEqual(1000)
})

test('a user who may read one prefix sees that, and no answer tells a password', async () => {
  await using closed = await startEmbedded({ storage: 'memory' })
  const as = (user: string) => ({ ETCDCTL_ENDPOINTS: closed.endpoint, ETCDCTL_USER: user })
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
      ETCDCTL_ENDPOINTS: closed.endpoint,
    })
    expect(`${code} ${lastError}`, line).toBe('0 ')
  }
  {
    await using own = await startPageServer(['ui'], root)
    const { roles } = await own.ask('access', {})
    // No list of roles has this one.
    const all = { canRead: true, canWrite: true, range: '' }
    expect(roles.find(({ name }) => name === 'root')?.grants).toEqual([
      expect.objectContaining(all),
    ])
  }
  await using eva = await startPageServer(['ui', '/app/'], as('eva:hunter2'))
  const all = { after: undefined, at: now }
  const answers = [
    await eva.ask('start', {}),
    await eva.ask('rows', { prefix: '/app/', ...all }),
    await eva.ask('timeline', {}),
    await eva.ask('access', {}),
    await eva.ask('recent', { prefix: '/app/' }),
  ] as const
  expect(answers[0]).toMatchObject({
    prefix: '/app/',
    command: expect.stringContaining('--user eva'),
  })
  expect(answers[1].rows.map(({ key }) => key)).toEqual(['/app/mode'])
  expect(answers[3].problem).toContain('role root')
  expect(JSON.stringify(answers)).not.toMatch(/hunter/)
  // 502 would mean: ask again in a moment.
  const refused = { status: 409, message: expect.stringContaining('eva') }
  await expect(eva.ask('rows', { prefix: '', ...all })).rejects.toMatchObject(refused)
  expect((await tsctl.run(['put', '/app/mode', 'test'], root)).code).toBe(0)
  const value = () => eva.ask('value', { key: '/app/mode', at: now })
  await expect.poll(async () => (await value())?.stored).toBe('test')
  // The last change is shown, and can be put back, although what was before it is compacted.
  const written = (await value())?.revision
  expect((await tsctl.run(['compaction', `${written}`], root)).code).toBe(0)
  const key = '/app/mode'
  const [last] = (await eva.ask('history', { key })).changes
  const ends = { from: String(last?.from), to: String(last?.to) }
  const { lines } = await eva.ask('difference', { key, ...ends })
  expect(lines).toEqual([{ mark: ' ', text: 'test' }])
  // A password that changes is a thing to say, and to go on from.
  const change = async (password: string): Promise<void> => {
    const words = ['user', 'passwd', 'eva', '--interactive=false']
    expect((await tsctl.run(words, root, `${password}\n`)).code).toBe(0)
  }
  await change('hunter3')
  await expect(value()).rejects.toThrow('password')
  await change('hunter2')
  expect((await value())?.stored).toBe('test')
})

test('a picture that may hold a program is text; others are pictures', async () => {
  await run('put', '/svg', '<svg xmlns="http://www.w3.org/2000/svg" onload="alert(1)"/>')
  const svg = await page.ask('value', { key: '/svg', at: now })
  expect([svg?.imageUrl, svg?.kind, svg?.isText]).toEqual([undefined, 'text', true])
})

test('levels are not looked for among all keys of a very large level', async () => {
  // A source that tells how far it was read.
  let read = 0
  async function* pairs() {
    for (; read < 1_000_000; read += 1000) {
      yield Array.from({ length: 1000 }, (_, at) => ({ key: Buffer.from(`a/${read + at}`) }))
    }
  }
  const source = { pairs } as Partial<Source> as Source
  expect(await listSubdirectories([source], 'a/')).toEqual({ names: [], isTruncated: true })
  expect(read).toBeLessThan(30_000)
})

test('keys that differ in a slash are keys of their own', async () => {
  const keys = ['/', '//', '//a', '/a', '/a/', '/a//', '/a//b', '/a/b', 'a', 'a/']
  for (const key of keys) await run('put', key, `of ${key}`)
  expect((await rowsAt('')).map(({ key }) => key)).toEqual(keys)
  expect((await rowsAt('/a/')).map(({ key }) => key)).toEqual(['/a/', '/a//', '/a//b', '/a/b'])
  expect((await page.ask('value', { key: '/a/', at: now }))?.stored).toBe('of /a/')
  const plan = await page.ask('plan', { what: 'deleteLevel', prefix: '/a//' })
  expect(plan.items.map(({ key }) => key)).toEqual(['/a//', '/a//b'])
})

test('a backup goes on, and forgets, while it is looked at', async () => {
  const folder = await mkdtemp(path.join(tmpdir(), 'screen-'))
  const since = Date.now() - 3_600_000
  await run('put', 'followed', '1')
  const begun = await madeBackup(folder, server.endpoint)
  await run('put', 'followed', '2')
  const old = String(await revision())
  await begun.follow(() => since)
  await using backup = await startPageServer(['ui', '--from', folder])
  const value = async (at?: string) => (await backup.ask('value', { key: 'followed', at }))?.stored
  const words = async () =>
    (await backup.ask('history', { key: 'followed' })).changes.map((change) => change.summary)
  expect([await value(), await value(old), await words()]).toEqual(['2', '2', ['1 → 2', '1']])
  await run('put', 'followed', '3')
  // Otherwise the next snapshot has what is older, too.
  await run('compact', String(await revision()))
  const next = await madeBackup(folder, server.endpoint)
  await run('put', 'followed', '4')
  await next.follow(() => Date.now())
  // As a reload does.
  expect((await backup.ask('start', {})).revision).toBe(await revision())
  expect([await value(), await value(old)]).toEqual(['4', '2'])
  await run('backup', 'prune', folder, '--keep-for', '1m')
  expect(await words()).toEqual(['3 → 4', '3'])
  await expect(value(old)).rejects.toThrow('the oldest available revision is')
  await rm(folder, { recursive: true })
})
