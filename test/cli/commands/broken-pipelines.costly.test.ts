// Tests the ways in which a pipeline that changes many keys (`import`, `copy`, `rollback`) can
// break. The commands run with --prune and --yes, so accepting a broken input would delete keys.
// Each case must leave the cluster at its previous revision.
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { openEnd } from '../../../src/protocol/etcd/key-order.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { open } from '../../support/clients/connecting.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()
const otherServer = suiteServer()
let connection: Connection
const dir = suiteDir()
/** The output of `export app`: three keys, of which the last has a lease. */
let fullExport = ''
beforeAll(async () => {
  connection = await open(server.endpoint)
  const onOther = createTsctl({ server: otherServer })
  await onOther('put app/a new')
  await onOther('put app/b new')
  await onOther('put app/c new --ttl 600s')
  const { stdout } = await tsctl('export app', { server: otherServer })
  fullExport = stdout
  await onOther('snapshot save', tempPath('other.db'))
  await onOther('export app --to-dir', tempPath('folder'))
})
afterAll(() => connection.close())
beforeEach(async () => {
  await connection.kv.deleteRange({ key: openEnd, range_end: openEnd })
  const success = ['app/a', 'app/b', 'app/z', 'application', 'new/a'].map((key) => ({
    request_put: { key: Buffer.from(key), value: Buffer.from('old') },
  }))
  await connection.kv.txn({ success })
})

const tempPath = (name: string): string => path.join(dir, name)

const tsctl = createTsctl({ server })

async function clusterState(): Promise<{ revision: number; keys: string[] }> {
  const { header, kvs } = await connection.kv.range({ key: openEnd, range_end: openEnd })
  return { revision: Number(header?.revision), keys: kvs.map(({ key }) => `${key}`) }
}

const lines = (text: string): string[] => text.trimEnd().split('\n')
const withoutLine = (index: number): string =>
  `${lines(fullExport)
    .filter((_line, one) => one !== index)
    .join('\n')}\n`

describe('import of a broken input', () => {
  test.each<[string, () => string | Buffer | Promise<Buffer>, RegExp]>([
    ['an export that failed and wrote nothing', () => '', /is empty|complete/],
    [
      'the error of an export',
      () => 'Error: context deadline exceeded\n',
      /holds only an error message|may be incomplete/,
    ],
    [
      'an error page from a proxy',
      () => '<html><body>502 Bad Gateway</body></html>\n',
      /is HTML or XML/,
    ],
    [
      'an export that ended after its first line',
      () => `${lines(fullExport)[0]}\n`,
      /not complete/,
    ],
    ['an export that ended between two keys', () => withoutLine(4), /not complete/],
    ['an export that ended in a key', () => fullExport.slice(0, -30), /not a JSON object/],
    ['a filter that dropped a key', () => withoutLine(2), /not complete/],
    ['a filter that dropped the first line', () => withoutLine(0), /header line .* missing/],
    [
      'a filter that kept only one key',
      () => `${lines(fullExport)[1]}\n`,
      /complete|already start with app\//,
    ],
    ['a sort that mixed the lines', () => lines(fullExport).toSorted().join('\n'), /reordered/],
    ['two exports in one', () => fullExport + fullExport, /unexpected data after "end"/],
    ['a compressed export', () => gzipSync(fullExport), /is compressed: unpack it first/],
    ['a backup instead of an export', () => readFile(tempPath('other.db')), /but a snapshot/],
    [
      'the JSON output of get',
      () => '{"header":{"revision":3},"kvs":[]}\n',
      /complete|has no keys/,
    ],
    ['an export of a prefix without keys', () => emptyExport, /has no keys below "nothing"/],
    [
      'a value that is over the request limit',
      () => fullExport.replace('"new"', `"${'x'.repeat(2_000_000)}"`),
      /nothing written: app\/a has 2000005 bytes/,
    ],
    [
      'a key outside the exported prefix',
      () => fullExport.replace('"app/a"', '"apart"'),
      /the key "apart" is not below the export's prefix "app"/,
    ],
  ])('rejects %s and writes nothing', async (what, input, expectedError) => {
    const before = await clusterState()
    const stdin = await input()
    await writeFile(tempPath('input'), stdin)
    const all = [['-'], [tempPath('input')], ['-', '--to-prefix', 'app']]
    // The inputs share the ways to pass them, by the length of their descriptions.
    const always = all.filter((_, index) => index === what.length % all.length)
    for (const args of repetitions({ always, all })) {
      const { code, stderr } = await tsctl('import', ...args, '--prune', '--yes', { stdin })
      expect(stderr).toMatch(expectedError)
      expect(code).toBeGreaterThan(0)
      expect(await clusterState()).toEqual(before)
    }
    await tsctl('import - --yes', { stdin })
    expect((await clusterState()).keys).toEqual(expect.arrayContaining(before.keys))
  })

  const emptyExport = [
    '{"tsctlExport":1,"from":"x","prefix":"nothing","separator":"/","revision":9,"count":0}',
    '{"end":0}\n',
  ].join('\n')
})

const noLeader = async (): Promise<never> => {
  throw new EtcdError('noLeader')
}

describe('a command that must not be executed', () => {
  test.each<[string, string[], RegExp]>([
    ['no yes', ['import', 'FOLDER', '--prune'], /^7 .*would delete 1 key and write 2/],
    [
      'a JSON file without a target prefix',
      ['import', 'JSON', '--prune', '--yes'],
      /^1 .*complete/,
    ],
    [
      'a copy from a misspelled prefix',
      ['copy', 'apq', 'new', '--prune', '--yes'],
      /^1 .*has no keys/,
    ],
    [
      'a rollback to the backup of another cluster',
      ['rollback', 'new', '--from', 'BACKUP', '--prune', '--yes'],
      /^1 .*has no keys below "new"/,
    ],
    [
      'a rollback to another cluster',
      ['rollback', 'new', '--from', 'OTHER', '--prune', '--yes'],
      /^1 .*has no keys below "new"/,
    ],
    ['a missing backup', ['rollback', 'app', '--from', 'NONE', '--prune', '--yes'], /^1 /],
    ['a folder that is not an export', ['import', 'DIR', '--prune', '--yes'], /^1 .*interrupted/],
    [
      'an expired lease',
      ['import', 'RUNOUT', '--prune', '--yes', '--leases', 'renew'],
      /^1 .*the TTL of the lease on app\/c is unknown/,
    ],
  ])('fails and writes nothing, given %s', async (_what, args, expectedError) => {
    await writeFile(tempPath('a.json'), '{"a":"1"}')
    await writeFile(tempPath('run-out'), fullExport.replace(/,"ttl":\d+/, ''))
    const names: Record<string, string> = {
      FOLDER: tempPath('folder'),
      JSON: tempPath('a.json'),
      BACKUP: tempPath('other.db'),
      DIR: dir,
      OTHER: `http://${otherServer.endpoint}`,
      NONE: tempPath('none.db'),
      RUNOUT: tempPath('run-out'),
    }
    const before = await clusterState()
    const { code, stderr } = await tsctl(args.map((arg) => names[arg] ?? arg))
    expect(`${code} ${stderr.trimEnd().split('\n').at(-1)}`).toMatch(expectedError)
    expect(await clusterState()).toEqual(before)
  })
})

test('import writes nothing if the leader is lost before the first write', async () => {
  const before = await clusterState()
  const real = await open(server.endpoint)
  const { code, stderr } = await tsctl(['import', '-', '--prune', '--yes'], {
    stdin: fullExport,
    connection: () => ({
      rangeRaw: real.rangeRaw.bind(real),
      kv: { txn: noLeader },
      auth: real.auth,
    }),
  })
  expect(stderr).toContain('no leader')
  expect(code).toBe(1)
  expect(await clusterState()).toEqual(before)
  await real.close()
})

test('import writes nothing if the user may write only some of the keys', async () => {
  await using secured = await startEmbedded({ storage: 'memory' })
  const root = createTsctl({ server: secured })
  for (const args of [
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
    expect(await root.summary(args)).toMatch(/^0/)
  }
  const { code, stderr } = await tsctl(['import', '-', '--prune', '--yes', '--user', 'u:u'], {
    server: secured,
    stdin: fullExport,
  })
  expect(`${code} ${stderr}`).toContain('1 1 key has a lease')
  expect(stderr).toMatch(/nothing written: this user has no write permission for app\/z\n$/)
  expect(await root.summary('get app --prefix --user root:r')).toBe('0 | app/a\nold\napp/z\nold')
})
