// Tests `import` and `diff` with hand-written files and ordinary folders, as a pipeline uses them.

import { mkdir, mkdtemp, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { storedPairs } from '../../../support/clients/stored-pairs.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
const dir = suiteDir()
beforeEach(async () => {
  await etcd.deletePrefix({ from: '' })
  const keys = { '/app': 'own', '/app/db/host': 'old', '/app/stale': '1', '/apple': 'other' }
  for (const [key, value] of Object.entries(keys)) await etcd.put(key, value)
})

const tsctl = createTsctl({ server })

/** Writes files into a new folder, and returns its path. */
async function writeFolder(contents: Record<string, string | Buffer>): Promise<string> {
  const folder = await mkdtemp(path.join(dir, 'case-'))
  for (const [name, content] of Object.entries(contents)) {
    await mkdir(path.dirname(path.join(folder, name)), { recursive: true })
    await writeFile(path.join(folder, name), content)
  }
  return folder
}

const writeInput = async (content: string | Buffer): Promise<string> =>
  path.join(await writeFolder({ input: content }), 'input')

const allKeys = (prefix?: string) => storedPairs(etcd, prefix)

const yaml = 'db:\n  host: new\nmode: live\n'
const plan = '~ /app/db/host\n+ /app/mode\n- /app/stale'
const prune = ['--to-prefix', '/app', '--prune']
const check = [...prune, '--dry-run', '--exit-code']

test('--prune makes the prefix match the file, and a second run writes nothing', async () => {
  const file = await writeInput(yaml)
  expect(await tsctl.summary('import', file, ...prune)).toMatch(/^7 .*would delete 1 key.*--yes/)
  expect(await tsctl.summary('import', file, ...prune, '--yes')).toBe('0 | 2 written, 1 deleted')
  expect(await allKeys()).toEqual([
    '/app=own',
    '/app/db/host=new',
    '/app/mode=live',
    '/apple=other',
  ])
  const { revision } = server.server.service.store
  expect(await tsctl.summary('import', file, ...prune, '--yes')).toBe('0 | nothing to change')
  expect(await tsctl.summary('import', file, ...check)).toBe('0')
  expect(server.server.service.store.revision).toBe(revision)
})

test('--prune keeps a key with a lease, which is not drift', async () => {
  await etcd.put('/app/leader', 'me', { ttl: '1h' })
  const file = await writeInput(yaml)
  const notice = '1 key has a lease and is not deleted'
  expect(await tsctl.summary('import', file, ...prune, '--yes')).toBe(
    `0 | 2 written, 1 deleted | ${notice}`,
  )
  expect(await etcd.get('/app/leader')).toBe('me')
  expect(await tsctl.summary('import', file, ...check)).toBe(`0 | ${notice}`)
})

test.each([
  [yaml, [], '--prune needs --to-prefix'],
  [yaml, ['--to-prefix='], '--prune needs --to-prefix'],
  ['{}', ['--to-prefix=/app'], 'has no keys'],
  ['db: {}\n', ['--to-prefix=/app'], 'has no keys'],
  ['# nothing yet\n', ['--to-prefix=/app'], 'expected an object'],
  ['{"error":"forbidden"}', ['--to-prefix=/app'], 'only an error message'],
])('--prune refuses %j with %j', async (content, flags, cause) => {
  const before = await allKeys()
  const output = await tsctl.summary(
    'import',
    await writeInput(content),
    '--prune',
    '--yes',
    ...flags,
  )
  expect(output).toMatch(/^(1|128) \| Error: /)
  expect(output).toContain(cause)
  expect(await allKeys()).toEqual(before)
})

test.each([
  ['YAML', yaml],
  ['a byte-order mark and CRLF', `\ufeff${yaml.replaceAll('\n', '\r\n')}`],
  ['UTF-16', Buffer.from(`\ufeff${yaml}`, 'utf16le')],
  ['comments and anchors', '# settings\ndb:\n  <<: &db { host: new } # primary\nmode: live\n'],
  ['JSON with comments', '{ // settings\n"mode": "live", "db": {"host": "new"}, }'],
  ['sorted JSON Lines', '{"key":"db/host","value":"new"}\n{"key":"mode","value":"live"}\n'],
  ['unsorted JSON Lines', '{"key":"mode","value":"live"}\n{"key":"db/host","value":"new"}\n'],
])('import and diff give the same plan for %s', async (_what, content) => {
  const file = await writeInput(content)
  expect(await tsctl.summary('import', file, ...check)).toBe(`7 | ${plan}`)
  const diff = ['diff', '--to', file, '--file-prefix', '/app', '--keys-only', '--exit-code']
  expect(await tsctl.summary(diff)).toBe(`7 | ${plan}`)
})

test.each(['simple', 'table', 'json', 'jsonl', 'yaml', 'csv', 'markdown'])(
  'a plan in the format %s has values only with --diff',
  async (format) => {
    const args = ['import', await writeInput('db:\n  host: s3cret\n'), ...check, '-w', format]
    const { code, shown } = await tsctl(args)
    expect([code, shown]).toEqual([7, expect.stringContaining('/app/db/host')])
    expect(shown).not.toMatch(/s3cret|old/)
    expect((await tsctl(args, '--diff')).shown).toContain('s3cret')
  },
)

describe('diff', () => {
  test('places a file of settings under the compared prefix', async () => {
    const file = await writeInput(yaml)
    expect(await tsctl.summary('diff /app --to', file, '--keys-only')).toBe(`0 | ${plan}`)
    const { stdout } = await tsctl('diff /app --from', file, '--to', '-', { stdin: 'mode: live' })
    expect(stdout).toBe('- /app/db/host\n    -new\n')
  })

  test.each(['json', 'jsonl'])('keeps the keys in the output of get -w %s', async (format) => {
    const file = await writeInput((await tsctl('get', '', '--prefix', '-w', format)).stdout)
    await etcd.put('/app/stale', '2')
    expect(await tsctl.summary('diff /app --from', file, '--keys-only')).toBe('0 | ~ /app/stale')
  })

  test.each([
    ['a: 1\na: 2\n', 'line 2: the name "a" appears twice'],
    [Buffer.from(yaml, 'utf16le'), 'UTF-16 without a byte-order mark'],
  ])('names the cause for %j', async (content, cause) => {
    expect(await tsctl.summary('diff /app --to', await writeInput(content))).toContain(cause)
  })
})

describe('an ordinary folder', () => {
  test('needs --files, and then gives the same plan as a file', async () => {
    const contents = { 'db/host': '\ufeffnew\r\n', mode: 'live\n', '.git/HEAD': 'x', 'mode~': 'x' }
    const folder = await writeFolder(contents)
    const refused = await tsctl('import', folder, ...check)
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringMatching(/--files.*%export/s)])
    expect(await tsctl.summary('import', folder, '--files', ...check)).toBe(`7 | ${plan}`)
    expect(await tsctl.summary('diff /app --to', folder, '--files', '--keys-only')).toBe(
      `0 | ${plan}`,
    )
    await tsctl('import', folder, '--files', ...prune, '--yes')
    expect(await tsctl.summary('import', await writeInput(yaml), ...check)).toBe('0')
  })

  test('keeps names, binary files and text of several lines as they are', async () => {
    await etcd.deletePrefix({ from: '' })
    const contents = { '100%': '', bin: Buffer.of(0xff, 0x0a), member: 'a\nb\n', win: 'a\r\nb\r\n' }
    expect(await tsctl.summary('import', await writeFolder(contents), '--files')).toMatch(
      /^0 \| 4 written.*win is saved with CRLF line endings/,
    )
    expect(await allKeys()).toEqual(['100%=', 'bin=\xff\n', 'member=a\nb\n', 'win=a\r\nb\r\n'])
  })

  test.each([
    [{ '.keep': '' }, 'contains no files'],
    [{ '%new/a': '1', b: '2' }, 'interrupted export'],
  ])('is refused if it has %j', async (contents, cause) => {
    const folder = await writeFolder(contents)
    expect(await tsctl.summary('import', folder, '--files', ...prune, '--yes')).toContain(cause)
  })

  test('is refused if a link leads out of it', async () => {
    const folder = await writeFolder({ a: '1' })
    await symlink(await writeInput('outside'), path.join(folder, 'link'))
    expect(await tsctl.summary('import', folder, '--files')).toMatch(/^1 .*link is a link to/)
  })
})
