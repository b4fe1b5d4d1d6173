// Tests `import --prune` with the output of `get -w json`. Its keys are whole, so no message may
// lead to --to-prefix and --force, which would replace each key with one that repeats the prefix.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

let server: EmbeddedServer
const dir = suiteDir()
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
})
afterAll(() => server.stop())

const tsctl = createTsctl(() => ({ server }))

async function write(name: string, content: string): Promise<string> {
  await writeFile(path.join(dir, name), content)
  return path.join(dir, name)
}

const listKeys = async () => (await tsctl.summary('find /')).replace('0 | ', '').split('\n')

const toItemLines = (dump: string): string =>
  JSON.parse(dump)
    .kvs.map((kv: unknown) => `${JSON.stringify(kv)}\n`)
    .join('')

describe.each([
  ['the whole output', (dump: string) => dump],
  ['its items as lines', toItemLines],
])('%s', (_, filter) => {
  let file: string
  beforeEach(async () => {
    await tsctl('del / --prefix --yes')
    for (const key of ['/app/a', '/app/b']) await tsctl('put', key, '1')
    const dump = await tsctl.summary('get /app/ --prefix -w json')
    file = await write('dump.json', filter(dump.replace('0 | ', '')))
    await tsctl('del /app/a')
    await tsctl('put /app/c 1')
  })

  test.each([[[]], [['--to-prefix', '/app/']]])(
    'is refused with %j, and the steps of the error find the key to delete',
    async (flags) => {
      const error = await tsctl.summary('import', file, '--prune', '--yes', ...flags)
      expect(error).toMatch(
        /^1 .*`tsctl export`.*without --prune and --to-prefix.*`diff PREFIX --from FILE`/,
      )
      expect(error).not.toMatch(/--force|needs --to-prefix/)
      expect(await listKeys()).toEqual(['/app/b', '/app/c'])
      await tsctl('import', file)
      expect(await tsctl.summary('diff /app/ --from', file, '--keys-only')).toBe('0 | + /app/c')
    },
  )

  test('still prunes another prefix', async () => {
    await tsctl('put /copy/old 1')
    await tsctl('import', file, '--prune', '--yes', '--to-prefix', '/copy')
    expect(await listKeys()).toEqual(['/app/b', '/app/c', '/copy/app/a', '/copy/app/b'])
  })

  test('still repeats the prefix with --force', async () => {
    await tsctl('import', file, '--prune', '--yes', '--to-prefix', '/app', '--force')
    expect(await listKeys()).toEqual(['/app/app/a', '/app/app/b'])
  })
})

test.each([
  ['keys.jsonl', '{"key":"app/a","value":"1"}\n'],
  ['consul.json', '[{"key":"app/a","flags":0,"value":"MQ=="}]'],
])('the errors about %s name --to-prefix, but not --force', async (name, content) => {
  const args = ['import', await write(name, content), '--prune']
  expect(await tsctl.summary(args)).toContain('--prune needs --to-prefix')
  expect(await tsctl.summary(args, '--to-prefix', 'app')).toMatch(/twice; remove it (?!.*--force)/)
})
