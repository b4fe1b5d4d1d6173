// Tests `import` of an input that another program overwrites after the plan has been checked.
import { writeFileSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { beforeWrites } from '../../../support/cli/before-writes.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const dir = suiteDir()
const tsctl = createTsctl({ server })
beforeEach(() => tsctl.summary('del p/ --prefix --yes'))

/** Overwrites `file` with `text` when the import begins to write. */
async function importWhileOverwriting(
  args: readonly string[],
  { file, text }: { file: string; text: string },
) {
  let isOverwritten = false
  const connect = beforeWrites(() => {
    if (!isOverwritten) writeFileSync(file, text)
    isOverwritten = true
  })
  const command = liveRun(['--endpoints', server.endpoint, 'import', ...args], {}, { connect })
  return [await command.code, command.stderr().trimEnd().split('\n').at(-1)]
}

/** Each line has 128 bytes, so that a file of 4,096 lines ends exactly at the end of a block. */
const lines = (count: number, value: string): string =>
  Array.from(
    { length: count },
    (_, at) => `{"key":"${String(at).padStart(4, '0')}","value":"${value.repeat(102)}"}\n`,
  ).join('')

test.each([
  ['has other values', lines(4096, '3')],
  ['is truncated at the end of a block', lines(3072, '2')],
  ['is extended', lines(4097, '2')],
])('import --prune applies only what it has checked if the file %s', async (_change, text) => {
  const file = path.join(dir, 'keys.jsonl')
  const args = [file, '--to-prefix', 'p', '--prune']
  await writeFile(file, lines(4096, '1'))
  await tsctl('import', ...args)
  await writeFile(file, lines(4096, '2'))
  expect(await importWhileOverwriting(args, { file, text })).toEqual([
    1,
    `Error: ${file} was changed while it was read`,
  ])
  expect(await tsctl.summary('get p/ --prefix --count-only')).toBe('0 | 4096')
  expect(await tsctl.summary('get p/ --prefix --print-value-only')).not.toContain('3')
})

test('import fails if a file of its folder is overwritten', async () => {
  const folder = path.join(dir, 'folder')
  const file = path.join(folder, 'port')
  await mkdir(folder)
  // The files before it fill the first transactions.
  for (let at = 0; at < 300; at++) await writeFile(path.join(folder, `a${at}`), '1')
  await writeFile(file, '80')
  const args = [folder, '--files', '--to-prefix', 'p']
  expect(await importWhileOverwriting(args, { file, text: '' })).toEqual([
    1,
    `Error: ${file} was changed while it was read`,
  ])
  expect(await tsctl.summary('get p/port')).toBe('0')
})
