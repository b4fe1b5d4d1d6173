// Tests the lease rule for every kind of source and every command that makes a plan. Each case has
// leased keys on both sides. A `*` marks a key with a lease:
//
//     key       source    target
//     plain     new       old
//     extra     -         old
//     lock      new*      -
//     shared    new*      old
//     held      new       old*
//     live      -         old*
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { startBackedUpCluster } from '../../../support/backups/backed-up-cluster.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const cluster = suiteResource(() => startBackedUpCluster())
const other = suiteServer()
let sourceRevision = 0

/** These IDs are the same number after `JSON.parse`. A client may also choose a negative one. */
const [lockLease, nearLease, negativeLease] = ['7789154479424942851', '7789154479424942852', '-5']
const targetLease = '9'

const file = (name: string): string => path.join(cluster.dir, name)

const tsctl = createTsctl(() => ({
  server: cluster,
  env: { XDG_STATE_HOME: cluster.dir, NO_COLOR: '1' },
  placeholders: {
    FILES: cluster.dir,
    REVISION: `${sourceRevision}`,
    OTHER: `http://${other.endpoint}`,
  },
}))

async function putSource(prefix: string): Promise<void> {
  await cluster.put(`${prefix}/plain`, 'new')
  await cluster.put(`${prefix}/held`, 'new')
  await cluster.put(`${prefix}/lock`, 'new', lockLease)
  await cluster.put(`${prefix}/shared`, 'new', negativeLease)
}

async function resetTarget(): Promise<void> {
  await cluster.delete('/app/', '/app0')
  for (const name of ['plain', 'extra', 'shared']) await cluster.put(`/app/k/${name}`, 'old')
  for (const name of ['held', 'live']) await cluster.put(`/app/k/${name}`, 'old', targetLease)
}

async function dump(prefix = '/app/k/'): Promise<string> {
  const { kvs } = await cluster.connection.kv.range(prefixRange(Buffer.from(prefix)))
  const format = ({ key, value, lease }: (typeof kvs)[number]): string =>
    `${key.subarray(prefix.length)}=${value}${lease === '0' ? '' : '*'}`
  return kvs.map(format).join(' ')
}

const untouched = 'extra=old held=old* live=old* plain=old shared=old'

const settingsFiles = {
  'settings.json': '{"plain": "new", "held": "new"}',
  'settings.yaml': 'plain: new\nheld: new\n',
  'settings.env': 'plain=new\nheld=new\n',
  'settings.properties': 'plain=new\nheld=new\n',
  'consul.json': JSON.stringify(['plain', 'held'].map((key) => ({ key, flags: 0, value: 'bmV3' }))),
}

async function writeSourceFiles(): Promise<void> {
  const save = async (name: string, line: string): Promise<string> => {
    const { stdout } = await tsctl(line)
    await writeFile(file(name), stdout)
    return stdout
  }
  await tsctl('snapshot save FILES/snapshot.db')
  await save('export.jsonl', 'export /app/k')
  await save('export.yaml', 'export /app/k --format yaml')
  await tsctl('export /app/k --to-dir FILES/export')
  const json = await save('get.json', 'get k/ --prefix -w json')
  await writeFile(file('gateway.json'), json.replace(/:(-?\d+)/g, ':"$1"'))
  const jsonl = await save('get.jsonl', 'get k/ --prefix -w jsonl')
  const toDecimal = (quote: string): string =>
    jsonl.replace(/"lease":"(\w+)"/, (_, id) => `"lease":${quote}${BigInt(`0x${id}`)}${quote}`)
  await writeFile(file('number.jsonl'), toDecimal(''))
  await writeFile(file('decimal.jsonl'), toDecimal('"'))
  await writeFile(file('unsorted.jsonl'), jsonl.trim().split('\n').reverse().join('\n'))
  for (const [name, text] of Object.entries(settingsFiles)) await writeFile(file(name), text)
  await mkdir(file('plain'))
  for (const name of ['plain', 'held']) await writeFile(file(`plain/${name}`), 'new\n')
}

beforeAll(async () => {
  for (const ID of [lockLease, negativeLease, targetLease])
    await cluster.connection.lease.leaseGrant({ ID, TTL: '3600' })
  await cluster.record(() => Promise.all(['k', '/app/k'].map(putSource)))
  sourceRevision = await cluster.revision()
  await writeSourceFiles()
  await tsctl('copy /app/k --to OTHER --leases renew')
})
beforeEach(resetTarget)

const exports = ['FILES/export.jsonl', 'FILES/export.yaml', 'FILES/export']
const stores = ['FILES/snapshot.db', 'FILES/backup', ...exports]
const keyLists = ['get.json', 'gateway.json', 'get.jsonl', 'number.jsonl', 'decimal.jsonl']

const allCompleteSources = [
  ...[...stores, 'REVISION', 'OTHER'].map((source) => `rollback /app/k --from ${source}`),
  ...stores.map((source) => `copy /app/k --from ${source}`),
  ...['', ' --from REVISION'].map((source) => `copy k /app/k${source}`),
  'copy /app/k /app/k --from OTHER --to SELF',
  ...exports.map((source) => `import ${source}`),
]
/** `always` has every command and every source. */
const completeSources = repetitions({
  always: [
    ...['FILES/backup', 'REVISION', 'OTHER'].map((source) => `rollback /app/k --from ${source}`),
    ...['FILES/snapshot.db', 'FILES/export'].map((source) => `copy /app/k --from ${source}`),
    'copy k /app/k',
    ...['FILES/export.jsonl', 'FILES/export.yaml'].map((source) => `import ${source}`),
  ],
  all: allCompleteSources,
})
const listedSources = [...keyLists, 'unsorted.jsonl'].map(
  (name) => `import FILES/${name} --to-prefix /app`,
)
const leaselessFiles = repetitions({ always: ['settings.json'], all: Object.keys(settingsFiles) })
const leaselessSources = [...leaselessFiles, 'plain --files'].map(
  (name) => `import FILES/${name} --to-prefix /app/k`,
)

describe.each([
  {
    lines: completeSources,
    skipped: '3 keys have a lease and are skipped',
    dropped: 'held=new lock=new plain=new shared=new',
    kept: 'held=old* live=old* plain=new shared=old',
  },
  {
    lines: listedSources,
    skipped: '3 keys have a lease and are skipped',
    dropped: 'held=new live=old* lock=new plain=new shared=new',
    kept: 'held=old* live=old* plain=new shared=old',
  },
  {
    lines: leaselessSources,
    skipped: '1 key has a lease and is skipped',
    dropped: 'held=new live=old* plain=new',
    kept: 'held=old* live=old* plain=new',
  },
])('with --prune, "$skipped" and --leases drop gives $dropped', (expected) => {
  test.each(expected.lines)('%s', async (template) => {
    const line = `${template.replace('SELF', `http://${cluster.endpoint}`)} --prune --yes`
    // The preview and --leases drop hardly depend on the source, so every third source has them.
    const isSampled = expected.lines.indexOf(template) % repetitions({ always: 3, all: 1 }) === 0
    const preview = isSampled ? await tsctl(`${line} --dry-run`) : undefined
    expect(await dump()).toBe(untouched)
    const { code, stderr } = await tsctl(line)
    expect([code, await dump()], stderr).toEqual([7, expected.kept])
    expect(stderr).toContain(expected.skipped)
    expect(stderr).toContain('1 key has a lease and is not deleted')
    if (preview === undefined) return
    expect(preview.stdout).not.toMatch(/held|live|lock/)
    expect(preview.stderr).toBe(stderr.replace(/^Error: .*--leases skip.*\n/m, ''))
    const dropping = await tsctl(`${line} --leases drop`)
    expect([dropping.code, await dump()]).toEqual([0, expected.dropped])
    expect(dropping.stderr).toMatch(/taken off .*: \/app\/k\/held/)
  })
})

test.each([
  ['--changes CHANGES', 'held=old* live=old* plain=new shared=old'],
  ['--changes CHANGES --leases keep', 'held=new lock=new* plain=new shared=new*'],
  ['--deleted', untouched],
  ['--deleted --leases keep', 'extra=old held=old* live=old* lock=new* plain=old shared=old'],
  ['--from SOURCE --prune --leases renew', 'held=new lock=new* plain=new shared=new*'],
])('rollback %s', async (flags, expected) => {
  await cluster.delete('/app/', '/app0')
  await putSource('/app/k')
  const source = await cluster.revision()
  await resetTarget()
  const changes = `${source + 1}-${await cluster.revision()}`
  const line = flags.replace('CHANGES', changes).replace('SOURCE', String(source))
  const { code, stderr } = await tsctl(`rollback /app/k ${line} --yes`)
  expect([code, await dump()]).toEqual([flags.includes('--leases') ? 0 : 7, expected])
  expect(/ha(s|ve) a lease and (is|are) skipped/.test(stderr)).toBe(!flags.includes('--leases'))
})

test('a move leaves a key at its old name if either name has a lease', async () => {
  await putSource('/app/from')
  const { code, stderr } = await tsctl('copy /app/from /app/k --move --yes')
  expect([code, stderr]).toEqual([7, expect.stringContaining('3 keys have a lease')])
  expect(await dump('/app/from/')).toBe('held=new lock=new* shared=new*')
  expect(await dump()).toBe('extra=old held=old* live=old* plain=new shared=old')
})

test('without --prune, only a key that it would delete is reported as kept', async () => {
  expect((await tsctl('copy k /app/k')).stderr).toContain('1 key is not in the source and is kept')
})

test('diff lists the keys that a plan changes and those that it skips', async () => {
  const sides = '/app/k --to FILES/get.json --file-prefix /app'
  const keysOf = async (line: string) => (await tsctl(line)).stdout.match(/\w+$/gm)?.join(' ')
  expect(await keysOf(`diff ${sides} --keys-only`)).toBe('extra held live lock plain shared')
  await tsctl('import FILES/get.json --to-prefix /app --prune --yes')
  expect(await keysOf(`diff ${sides} --keys-only`)).toBe('held live lock shared')
})

test.each([
  ['extra', 'old'],
  ['plain', 'new'],
])('the key %s gains a lease after the plan was made, and is left alone', async (name, value) => {
  const { connection: real } = cluster
  // The permission check is the last call before the first write.
  const authStatus = () =>
    cluster.put(`/app/k/${name}`, value, targetLease).then(() => real.auth.authStatus())
  const connection = () => ({ ...real, auth: { authStatus }, close: async () => {} })
  const { code, stderr } = await tsctl('copy k /app/k --prune --yes', { connection })
  expect([code, stderr]).toEqual([7, expect.stringContaining(`and skipped: /app/k/${name}`)])
  expect(await dump()).toContain(`${name}=${value}*`)
})

test.each([
  'copy k/lock /app/k/lock --leases renew',
  'copy k/lock /app/k/lock --leases keep',
  'copy k /app/k --prune --leases drop',
])('the printed undo of `%s` restores every key and lease', async (line) => {
  const { stderr } = await tsctl(`${line} --yes`, { terminal: { columns: 120 } })
  expect(await dump()).not.toBe(untouched)
  const [, undo = ''] = /undo: tsctl --endpoints \S+ (.*)/.exec(stderr) ?? []
  await tsctl(`${undo} --yes`)
  expect(await dump()).toBe(untouched)
})

test('--leases renew grants one lease for each 64-bit ID of JSON Lines', async () => {
  const lines = [lockLease, lockLease, nearLease].map(
    (id, index) => `{"key":"/app/n/${index}","value":"","lease":${id},"ttl":600}`,
  )
  await tsctl('import - --leases renew', { stdin: lines.join('\n') })
  const { kvs } = await cluster.connection.kv.range(prefixRange(Buffer.from('/app/n/')))
  const leases = kvs.map(({ lease }) => lease)
  expect(leases.map((lease) => leases.indexOf(lease))).toEqual([0, 0, 2])
})

test.each([
  ['import FILES/get.json --to-prefix /app --leases renew', '', 'the TTL of the lease on'],
  ['import -', '{"key":"/app/k/a","value":"","lease":"none"}', 'line 1: the field "lease"'],
  ['import -', '{"header":{},"kvs":[{"key":"YQ==","lease":true}]}', 'line 1: the field "lease"'],
  [
    'import -',
    '{"tsctlExport":1,"count":1}\n{"key":"/app/k/a","value":"","lease":"0x1"}\n{"end":1}',
    'line 2: the field "lease"',
  ],
])('`%s` writes nothing if a lease is unusable: %s', async (line, stdin, message) => {
  expect(await tsctl(line, { stdin })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(message),
  })
  expect(await dump()).toBe(untouched)
})

test.each(['export.jsonl', 'get.json', 'get.jsonl'])(
  'the test server loads no leased key from %s',
  async (name) => {
    await using server = await startServer({ load: { keys: [file(name)] } })
    const names: string[] = []
    for await (const { key } of (await server.etcd()).list('')) names.push(path.basename(key))
    expect(names).toEqual(['held', 'plain'])
  },
)

test.each([
  'copy /app/from /app/k',
  'import FILES/from.jsonl --to-prefix /app/k',
  'import FILES/settings.json --to-prefix /app/k',
  'rollback /app/k --from SOURCE',
])('`%s --prune` keeps a leased key of the target, and succeeds', async (template) => {
  await cluster.delete('/app/', '/app0')
  for (const key of ['from/plain', 'from/held', 'k/plain', 'k/held'])
    await cluster.put(`/app/${key}`, 'new')
  await writeFile(file('from.jsonl'), (await tsctl('export /app/from')).stdout)
  const line = `${template.replace('SOURCE', String(await cluster.revision()))} --prune`
  await cluster.put('/app/k/live', 'old', targetLease)
  for (const flags of ['--yes', '--yes --exit-code', '--yes --leases skip --exit-code']) {
    await cluster.put('/app/k/extra', 'old')
    const { code, stderr } = await tsctl(`${line} ${flags}`)
    expect([code, await dump()], stderr).toEqual([0, 'held=new live=old* plain=new'])
  }
  expect((await tsctl(`${line} --dry-run --exit-code`)).code).toBe(0)
})

test('`rollback --changes` fails if it keeps a leased key that those revisions created', async () => {
  await cluster.put('/app/k/new', 'new', targetLease)
  expect((await tsctl(`rollback --changes ${await cluster.revision()} --yes`)).code).toBe(7)
  expect(await dump()).toContain('new=new*')
})

describe('a key that keeps its value', () => {
  const changed = 'gained=v* lost=v renewed=v* same=v*'
  let revision = 0
  beforeEach(async () => {
    await cluster.delete('/app/', '/app0')
    await cluster.put('/app/k/gained', 'v')
    for (const name of ['lost', 'renewed', 'same'])
      await cluster.put(`/app/k/${name}`, 'v', lockLease)
    revision = await cluster.revision()
    await tsctl('snapshot save FILES/leases.db')
    await writeFile(file('leases.jsonl'), (await tsctl('export /app/k')).stdout)
    await cluster.put('/app/k/lost', 'v')
    for (const name of ['gained', 'renewed']) await cluster.put(`/app/k/${name}`, 'v', targetLease)
  })

  test.each([
    ['--from BEFORE', 7, changed],
    ['--from BEFORE --leases skip', 0, changed],
    ['--from BEFORE --leases keep', 0, 'gained=v lost=v* renewed=v* same=v*'],
    ['--from BEFORE --leases drop', 0, 'gained=v lost=v renewed=v* same=v*'],
    ['--from FILES/leases.db --leases renew', 0, 'gained=v lost=v* renewed=v* same=v*'],
    ['--from FILES/leases.jsonl --leases drop', 0, 'gained=v lost=v renewed=v* same=v*'],
    ['--changes CHANGES', 7, changed],
    ['--changes CHANGES --leases keep', 0, 'gained=v lost=v* renewed=v* same=v*'],
    ['--changes CHANGES --leases drop', 0, 'gained=v lost=v renewed=v* same=v*'],
  ])(
    '`rollback %s` exits with %i and leaves %s, also if repeated',
    async (flags, code, expected) => {
      const line = `rollback /app/k ${flags} --yes`
        .replace('BEFORE', `${revision}`)
        .replace('CHANGES', `${revision + 1}-${revision + 3}`)
      expect([(await tsctl(line)).code, await dump()]).toEqual([code, expected])
      expect(await tsctl(line)).toMatchObject({ code, stdout: 'nothing to change\n' })
    },
  )

  test('the preview lists it', async () => {
    const { stdout } = await tsctl(
      `rollback /app/k --from ${revision} --leases keep --dry-run --diff`,
    )
    expect(stdout.match(/^~ \S+/gm)).toEqual(['~ /app/k/gained', '~ /app/k/lost'])
  })

  test.each([
    'diff /app/k --from FILES/leases.db --exit-code',
    'copy /app/k --from FILES/leases.db --leases renew',
    'import FILES/leases.jsonl --leases renew',
  ])('`%s` compares only values', async (line) => {
    expect([(await tsctl(line)).code, await dump()]).toEqual([0, changed])
  })
})
