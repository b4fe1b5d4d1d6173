// Ways in which a pipeline that changes many keys can break. Each is run with --prune and a yes, so
// that what it took for the truth would be deleted, and each leaves the cluster at its revision.
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { Etcd } from '../../../src/sdk/client/client.js'
import { open } from '../../data/keyspace/stores.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { liveTsctl } from '../framework/live-tsctl.js'
import { run, type Surroundings } from '../framework/run.js'

let server: Embedded
let other: Embedded
let etcd: Etcd
let dir = ''
/** What `export app` gives: three keys, the last with a lease. */
let whole = ''
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  other = await startEmbedded({ storage: 'memory' })
  etcd = new Etcd(server.endpoint)
  dir = await mkdtemp(path.join(tmpdir(), 'pipelines-'))
  const there = liveTsctl(() => other)
  await there('put', 'app/a', 'new')
  await there('put', 'app/b', 'new')
  await there('put', 'app/c', 'new', '--ttl', '600s')
  const { stdout } = await tsctl({ server: other }, 'export', 'app')
  whole = stdout.toString()
  await there('snapshot', 'save', at('other.db'))
  await there('export', 'app', '--to-dir', at('folder'))
})
afterAll(async () => {
  await etcd.close()
  await server[Symbol.asyncDispose]()
  await other[Symbol.asyncDispose]()
  await rm(dir, { recursive: true, force: true })
})
beforeEach(async () => {
  await etcd.deletePrefix('')
  for (const key of ['app/a', 'app/b', 'app/z', 'application', 'new/a']) await etcd.put(key, 'old')
})

const at = (name: string): string => path.join(dir, name)

function tsctl(
  { server: to = server, ...around }: Surroundings & { server?: Embedded },
  ...words: string[]
) {
  const env = { ETCDCTL_ENDPOINTS: to.endpoint, ...around.env }
  return run(words, { connection: 'real', ...around, env })
}

async function state(): Promise<{ revision: number; keys: string[] }> {
  const { stdout } = await tsctl({}, 'get', '', '--prefix', '-w', 'json')
  const { header, kvs = [] } = JSON.parse(stdout.toString())
  const keys = kvs.map(({ key }: { key: string }) => Buffer.from(key, 'base64').toString())
  return { revision: header.revision, keys }
}

const lines = (text: string): string[] => text.trimEnd().split('\n')
const withoutLine = (index: number): string =>
  `${lines(whole)
    .filter((_line, one) => one !== index)
    .join('\n')}\n`

describe('an input that is broken', () => {
  test.each<[string, () => string | Buffer | Promise<Buffer>, RegExp]>([
    ['an export that failed and wrote nothing', () => '', /is empty|complete/],
    ['the error of an export', () => 'Error: context deadline exceeded\n', /complete/],
    ['a page of a proxy', () => '<html><body>502 Bad Gateway</body></html>\n', /complete/],
    ['an export that ended after its first line', () => `${lines(whole)[0]}\n`, /not complete/],
    ['an export that ended between two keys', () => withoutLine(4), /not complete/],
    ['an export that ended in a key', () => whole.slice(0, -30), /not a JSON object/],
    ['a filter that dropped a key', () => withoutLine(2), /not complete/],
    ['a filter that dropped the first line', () => withoutLine(0), /complete/],
    ['a sort that mixed the lines', () => lines(whole).toSorted().join('\n'), /complete/],
    ['two exports in one', () => whole + whole, /nothing may follow the end/],
    ['a compressed export', () => gzipSync(whole), /is compressed: unpack it first/],
    ['a backup instead of an export', () => readFile(at('other.db')), /not UTF-8/],
    ['the answer of get', () => '{"header":{"revision":3},"kvs":[]}\n', /complete/],
    ['an export of a prefix without keys', () => emptyExport, /has no keys below "?nothing/],
    [
      'a value that is over the request limit',
      () => whole.replace('"new"', `"${'x'.repeat(2_000_000)}"`),
      /nothing written: app\/a has 2000005 bytes/,
    ],
    [
      'a key that is not of the prefix',
      () => whole.replace('"app/a"', '"apart"'),
      /not below the prefix/,
    ],
  ])('%s', async (_what, input, why) => {
    const before = await state()
    const stdin = await input()
    await writeFile(at('input'), stdin)
    for (const words of [['-'], [at('input')], ['-', '--to-prefix', 'app']]) {
      const { code, stderr } = await tsctl({ stdin }, 'import', ...words, '--prune', '--yes')
      expect(stderr).toMatch(why)
      expect(code).toBeGreaterThan(0)
      expect(await state()).toEqual(before)
    }
    await tsctl({ stdin }, 'import', '-', '--yes')
    expect((await state()).keys).toEqual(expect.arrayContaining(before.keys))
  })

  const emptyExport = [
    '{"tsctlExport":1,"from":"x","prefix":"nothing","separator":"/","revision":9,"count":0}',
    '{"end":0}\n',
  ].join('\n')
})

const noLeader = async (): Promise<never> => {
  throw new EtcdError('noLeader')
}

describe('a command that cannot be right', () => {
  test.each<[string, string[], RegExp]>([
    ['no yes', ['import', 'FOLDER', '--prune'], /^7 .*would delete 1 key and write 2/],
    ['a prefix of nothing', ['import', 'JSON', '--prune', '--yes'], /^1 .*complete/],
    ['a copy of a wrong name', ['copy', 'ap', 'new', '--prune', '--yes'], /^1 .*has no keys/],
    [
      'a rollback to the backup of another cluster',
      ['rollback', 'new', '--from', 'BACKUP', '--prune', '--yes'],
      /^1 .*has no keys below new/,
    ],
    [
      'a rollback to another cluster',
      ['rollback', 'new', '--from', 'OTHER', '--prune', '--yes'],
      /^1 .*has no keys below new/,
    ],
    [
      'a backup that is not there',
      ['rollback', 'app', '--from', 'NONE', '--prune', '--yes'],
      /^1 /,
    ],
    ['a folder that is no export', ['import', 'DIR', '--prune', '--yes'], /^1 .*interrupted/],
    [
      'a lease that has run out',
      ['import', 'RUNOUT', '--prune', '--yes', '--leases', 'renew'],
      /^1 .*how long the lease of app\/c lives is not known/,
    ],
  ])('%s', async (_what, words, why) => {
    await writeFile(at('a.json'), '{"a":"1"}')
    await writeFile(at('run-out'), whole.replace(/,"ttl":\d+/, ''))
    const names: Record<string, string> = {
      FOLDER: at('folder'),
      JSON: at('a.json'),
      BACKUP: at('other.db'),
      DIR: dir,
      OTHER: `http://${other.endpoint}`,
      NONE: at('none.db'),
      RUNOUT: at('run-out'),
    }
    const before = await state()
    const { code, stderr } = await tsctl({}, ...words.map((word) => names[word] ?? word))
    expect(`${code} ${stderr.trimEnd().split('\n').at(-1)}`).toMatch(why)
    expect(await state()).toEqual(before)
  })
})

test('a leader that is lost before the first write', async () => {
  const before = await state()
  const real = await open(server.endpoint)
  const { code, stderr } = await tsctl(
    {
      stdin: whole,
      connection: () => ({
        rangeRaw: real.rangeRaw.bind(real),
        kv: { txn: noLeader },
        auth: real.auth,
      }),
    },
    ...['import', '-', '--prune', '--yes'],
  )
  expect(stderr).toContain('no leader')
  expect(code).toBe(1)
  expect(await state()).toEqual(before)
  await real.close()
})

test('a user who may write only some of the keys', async () => {
  await using secured = await startEmbedded({ storage: 'memory' })
  const root = liveTsctl(() => secured)
  for (const words of [
    'put app/a old',
    'put app/z old',
    'user add root:r',
    'user grant-role root root',
    'role add some',
    'role grant-permission some read app/ --prefix',
    'role grant-permission some read app',
    'role grant-permission some readwrite app/a',
    'role grant-permission some readwrite app/b',
    'user add u:u',
    'user grant-role u some',
    'auth enable',
  ]) {
    expect(await root(...words.split(' '))).toMatch(/^0/)
  }
  const { code, stderr } = await tsctl(
    { server: secured, stdin: whole },
    ...['import', '-', '--prune', '--yes', '--user', 'u:u'],
  )
  expect(`${code} ${stderr}`).toContain('1 1 key has a lease')
  expect(stderr).toMatch(/nothing written: this user may not write app\/z\n$/)
  expect(await root('get', 'app', '--prefix', '--user', 'root:r')).toBe(
    '0 | app/a\nold\napp/z\nold',
  )
})
