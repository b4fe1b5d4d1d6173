// Tests that a bulk command fails if its result would be wrong or incomplete, and that the remedy
// in its message works. runtime/plans/exit-code.costly.test.ts has the keys that a plan skips.
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { startSyntheticBackup } from '../../support/backups/synthetic-backup.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()
let dir: string

/** `DIR` in the line stands for an empty folder. */
const tsctl = createTsctl(() => ({ server, placeholders: { DIR: dir } }))

const keysOf = async (prefix: string): Promise<string> =>
  (await tsctl.ok(`get ${prefix} --prefix`)).replaceAll(/(.*)\n(.*)\n/g, '$1=$2 ').trim()

const failure = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) })
const original = '/app/host=db1 /app/password=good'

beforeEach(async ({ onTestFinished }) => {
  dir = await mkdtemp(path.join(tmpdir(), 'tsctl-partial-'))
  onTestFinished(() => rm(dir, { recursive: true }))
  await tsctl.ok('del / --prefix --yes')
  await tsctl.ok('put /app/host db1')
  await tsctl.ok('put /app/password good')
})

describe('import', () => {
  test.each([
    ['host: db2\npassword: #k7q\n', '/app/host=db2 /app/password='],
    ['404: Not Found\n', `/app/404=Not Found ${original}`],
  ])('refuses %j before any write, unless it has --force', async (text, forced) => {
    expect(await tsctl('import - --to-prefix /app', { stdin: text })).toMatchObject(
      failure(1, '--force'),
    )
    expect(await keysOf('/app/')).toBe(original)
    await tsctl.ok('import - --to-prefix /app --force --strict', { stdin: text })
    expect(await keysOf('/app/')).toBe(forced)
  })

  test("refuses the items of Consul's export as lines, whose values are base64", async () => {
    const lines = (field: string, value: string) =>
      `{"key":"/app/password","flags":0,"${field}":"${value}"}\n`
    for (const value of ['c2VjcmV0', '/wABAgM='])
      expect(await tsctl('import -', { stdin: lines('value', value) })).toMatchObject(
        failure(1, 'valueBase64'),
      )
    expect(await keysOf('/app/')).toBe(original)
    for (const value of ['', 'plain']) await tsctl.ok('import -', { stdin: lines('value', value) })
    await tsctl.ok('import -', { stdin: lines('valueBase64', 'c2VjcmV0') })
    expect(await keysOf('/app/')).toBe('/app/host=db1 /app/password=secret')
  })

  test.each(['[]', '["beta"]'])('reads lines with the flags %s as text', async (flags) => {
    await tsctl.ok('import - --to-prefix /app', {
      stdin: `{"key":"blog","flags":${flags},"value":"true"}\n`,
    })
    expect(await keysOf('/app/')).toBe(`/app/blog=true ${original}`)
  })

  test('accepts a quoted # and a value that is empty on purpose', async () => {
    await tsctl.ok('import - --to-prefix /app --strict', { stdin: 'password: "#k7q"\nhost: ""\n' })
    expect(await keysOf('/app/')).toBe('/app/host= /app/password=#k7q')
  })

  test('refuses the output of get --keys-only, which diff accepts', async () => {
    const keys = await tsctl.ok('get /app/ --prefix --keys-only -w json')
    expect(await tsctl('import -', { stdin: keys })).toMatchObject(failure(1, '--force'))
    expect(await keysOf('/app/')).toBe(original)
    await tsctl.ok('diff /app --from - --keys-only', { stdin: keys })
    await tsctl.ok('import - --force --strict', { stdin: keys })
    expect(await keysOf('/app/')).toBe('/app/host= /app/password=')
  })

  test('reads broken JSON only with --format yaml', async () => {
    const [line, text] = ['import - --to-prefix /app', '{"host": db2}']
    for (const flags of ['', ' --force'])
      expect(await tsctl(line + flags, { stdin: text })).toMatchObject(failure(1, '--format yaml'))
    expect(await keysOf('/app/')).toBe(original)
    await tsctl.ok(`${line} --format yaml --strict`, { stdin: text })
    expect(await keysOf('/app/')).toBe('/app/host=db2 /app/password=good')
    const truncated = await tsctl(line, { stdin: '{"host": "db3"' })
    expect([truncated.code, truncated.stderr.includes('--format')]).toEqual([1, false])
  })
})

test('export --nested writes the other keys, and exits with 7 unless it has --leases skip', async () => {
  const stdout = await tsctl.ok('export /app --nested')
  await tsctl.ok('put /app/session s --ttl 1h')
  const expected = { ...failure(7, '--leases skip'), stdout }
  expect(await tsctl('export /app --nested')).toMatchObject(expected)
  expect(await tsctl.ok('export /app --nested --leases skip --strict')).toBe(stdout)
  expect(await tsctl('export /app --leases skip')).toMatchObject(failure(128, 'needs --nested'))
})

test.each(['find /app --deleted', 'history /app/'])(
  '%s prints the rest and exits with 4 if --since reaches into compacted history',
  async (line) => {
    await tsctl.ok('del /app/host')
    const revision = Number(await tsctl.ok('put /other 1 --columns revision'))
    await tsctl.ok(`compaction ${revision}`)
    await tsctl.ok('del /app/password')
    const result = await tsctl(`${line} --since ${revision}`)
    const remedy = `--since ${revision + 1}`
    expect(result).toMatchObject(failure(4, remedy))
    expect(result.stdout).toContain('/app/password')
    expect(await tsctl.ok(`${line} ${remedy} --strict`)).toContain('/app/password')
    expect(await tsctl.ok(line)).toContain('/app/password')
  },
)

test('a time before the start of a backup fails, although its snapshot has older changes', async () => {
  await using fresh = await startEmbedded({ storage: 'memory' })
  const at = `--endpoints ${fresh.endpoint}`
  for (const line of ['put /early 1', 'del /early']) await tsctl.ok(`${at} ${line}`)
  const writer = await startSyntheticBackup(dir, fresh.endpoint)
  await tsctl.ok(`${at} put /late 1`)
  await writer.follow(() => Date.now())
  const line = 'find /early --deleted --from DIR --expect-count 0 --since'
  expect(await tsctl(`${line} 1d`)).toMatchObject(failure(4, '--since 4'))
  await tsctl.ok(`${line} 4`)
})

test('export --manifest writes the rest and exits with 4 after such a --since', async () => {
  const key = '/registry/configmaps/shop/a'
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a', namespace: 'shop' } }
  const revision = Number(await tsctl.ok(`put ${key} ${JSON.stringify(object)} --columns revision`))
  await tsctl.ok(`compaction ${revision}`)
  await tsctl.ok(`del ${key}`)
  const line = 'export --manifest /registry/configmaps/ --deleted --since'
  const stdout = await tsctl.ok(`${line} ${revision + 1} --strict`)
  expect(stdout).toContain('kind: ConfigMap')
  expect(await tsctl(`${line} ${revision}`)).toMatchObject({ code: 4, stdout })
})

describe('export --to-dir', () => {
  const line = 'export /app --to-dir DIR'
  const read = (name: string): Promise<string> => readFile(path.join(dir, name), 'utf8')
  beforeEach(() => tsctl.ok(line).then(() => undefined))

  test('replaces a file that it did not write only with --prune', async () => {
    await writeFile(path.join(dir, 'notes'), 'mine')
    await tsctl.ok('put /app/notes theirs')
    await tsctl.ok('put /app/host db2')
    expect(await tsctl(line)).toMatchObject(failure(1, 'notes; move them, or add --prune'))
    expect([await read('notes'), await read('host')]).toEqual(['mine', 'db1'])
    await tsctl.ok(`${line} --prune --strict`)
    expect([await read('notes'), await read('host')]).toEqual(['theirs', 'db2'])
  })

  test.each(['80', '80\n'])('accepts a file with the value of its key, as %j', async (text) => {
    await writeFile(path.join(dir, 'port'), text)
    await tsctl.ok('import DIR')
    await tsctl.ok(`${line} --strict`)
    expect(await read('.tsctl-files')).toBe('host\npassword\nport\n')
  })

  test('removes no file after the list is lost, unless it has --prune', async () => {
    await rm(path.join(dir, '.tsctl-files'))
    await tsctl.ok('del /app/host')
    expect(await tsctl(line)).toMatchObject(failure(1, 'host; move them'))
    expect(await read('host')).toBe('db1')
    await tsctl.ok(`${line} --prune --strict`)
    await expect(read('host')).rejects.toThrow('ENOENT')
  })
})

describe('a prefix that is only a part of a name', () => {
  beforeEach(() => tsctl.ok('put /jobs/2025-01 done').then(() => undefined))

  test.each([
    'export /jobs/2025-',
    'export /jobs/2025- --nested',
    'export /jobs/2025- --format env',
    'copy /jobs/2025- /old/2025-',
    'copy /jobs/2025- /old/2025 --prune',
    'copy /jobs/2025- /old/2025- --move',
    'diff /jobs/2025- /old/2025-',
  ])('makes `%s` fail', async (line) => {
    expect(await tsctl(line)).toMatchObject({ ...failure(1, '--separator=-'), stdout: '' })
    expect(await keysOf('/old/')).toBe('')
  })

  test('is accepted with --separator, and an empty folder with a final /', async () => {
    expect(await tsctl.ok('export /jobs/2025- --separator=- --strict')).toContain('{"end":1}')
    await tsctl.ok('copy /jobs/2025- /old/2025- --separator=- --strict')
    expect(await keysOf('/old/')).toBe('/old/2025-01=done')
    for (const prefix of ['/jobs/2025-/', '/jobs/2026-'])
      expect(await tsctl.ok(`export ${prefix}`)).toContain('{"end":0}')
  })
})

test('diff --files fails if it cannot compare a key, unless it has --force', async () => {
  await mkdir(path.join(dir, 'conf'))
  for (const [name, text] of Object.entries({ host: 'db1', password: 'good', '.env': 'new' }))
    await writeFile(path.join(dir, 'conf', name), text)
  const line = 'diff /app --to DIR/conf --files'
  expect(await tsctl.ok(line)).toBe('')
  await tsctl.ok('put /app/.env old')
  expect(await tsctl(line)).toMatchObject(failure(1, '/app/.env (--force'))
  expect(await tsctl.ok(`${line} --force --strict`)).toBe('')
})

test('copy refuses a folder as the destination of a key', async () => {
  await tsctl.ok('put /new other')
  await writeFile(path.join(dir, 'app.jsonl'), await tsctl.ok('export /app'))
  for (const flags of ['', ' --from DIR/app.jsonl'])
    expect(await tsctl(`copy /app/host /new/${flags}`)).toMatchObject(failure(128, '/new/NAME'))
  expect(await keysOf('/new')).toBe('/new=other')
  await tsctl.ok('copy /app/host /new/name --strict')
  await tsctl.ok('copy /app /new/ --strict')
  expect(await keysOf('/new')).toBe('/new=other /new/host=db1 /new/name=db1 /new/password=good')
})
