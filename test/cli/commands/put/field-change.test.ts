// Tests the lines with `put --set` and `--unset` that are refused before tsctl connects.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parseFieldChange } from '../../../../src/cli/commands/put/field-change.js'
import { run } from '../../../support/cli/run.js'
import { testDir } from '../../../support/disks/test-dirs.js'

async function expectRefusal(flags: readonly string[], message: string): Promise<void> {
  const { code, stderr, dialled } = await run(['put', 'k', ...flags])
  expect(stderr).toContain(message)
  expect(stderr).not.toContain('hunter2')
  expect([code, dialled]).toEqual([128, []])
}

test.each([
  ['--set=', '--set is empty; is a shell variable unset?'],
  ['--unset=', '--unset is empty; is a shell variable unset?'],
  ['--set=hunter2', '--set needs PATH=TEXT or PATH:=JSON'],
  ['--unset=a=hunter2', '--unset takes only a path, without ='],
  ['--set=a=', `unset? To store an empty string, use --set 'a:=""'`],
  ['--set=a=hunter2\udcff', 'not UTF-8'],
  ['--set=a:="hunter2\udcff"', 'not UTF-8'],
  ['--set=a\udcff:=1', 'not UTF-8'],
  ['--set=a:=hunter2', `not valid JSON; a string needs double quotes, as in --set 'a:="TEXT"'`],
  ['--set=a:=1,"hunter2":2', 'not valid JSON'],
  ['--set=a:=', 'not valid JSON'],
  ['--set=tags[]=hunter2', "an item needs JSON; use --set 'tags[]:=JSON'"],
  ['--set==hunter2', 'has an empty name'],
  ['--set=:="hunter2"', 'has an empty name'],
  ['--set=.:=1', 'has an empty name'],
  ['--set=value.:=1', 'has an empty name'],
  ['--set=a..b=hunter2', 'has an empty name'],
  ['--unset=a.', 'has an empty name'],
  ['--set=-a=hunter2', 'begins with a hyphen'],
  ['--unset=--prev-kv', 'begins with a hyphen'],
  ['--set= a=hunter2', 'begins or ends with a space'],
  ['--set=a := "hunter2"', 'begins or ends with a space'],
  ['--unset=a\u00a0', 'begins or ends with a space'],
])('%j is refused without its text', (flag, message) => expectRefusal([flag], message))

test('a text that names a file is refused, and := stores it', async () => {
  const file = path.join(testDir(), 'hunter2')
  const text = `a=@${file}`
  expect(parseFieldChange({ name: 'set', text }).operand).toBe(`@${file}`)
  writeFileSync(file, '')
  await expectRefusal(['--set', text], `--set 'a:="TEXT"' stores the text`)
  const json = JSON.stringify(`@${file}`)
  expect(parseFieldChange({ name: 'set', text: `a:=${json}` }).operand).toBe(json)
})

test.for(['--set=a=1', '--unset=a'])('%s excludes a value and some flags', async (flag) => {
  await expectRefusal([flag, 'hunter2'], 'need a key, and take no value')
  await expectRefusal([flag, ''], 'need a key, and take no value')
  for (const other of ['--if-absent', '--ignore-value', '--while'])
    await expectRefusal([flag, other], `cannot be used with ${other}`)
  expect((await run(['put', flag])).stderr).toContain('need a key')
})

test.for(['--set a=hunter2', '--set=a=hunter2', '--unset a'])('txn refuses %s', async (flag) => {
  const asFlag = await run(['txn', '--then', `put k ${flag}`])
  const asInput = await run(['txn'], { stdin: `\nput k ${flag}\n\n\n`, connection: () => ({}) })
  expect([asFlag.code, asInput.code]).toEqual([3, 3])
  for (const { stderr } of [asFlag, asInput]) {
    expect(stderr).toContain('txn cannot change a field; run put --')
    expect(stderr).not.toContain('hunter2')
  }
})
