// Tests that the error for an unknown column names the flag with which that column exists.
import { expect, test } from 'vitest'
import { run } from '../../support/cli/run.js'

test.each([
  ['history k --columns key,AUTHOR:who', '--who'],
  ['watch k --where previous=a', '--interactive or --prev-kv or --diff'],
  ['ls --sort-by keys', '--long'],
  ['history k --where who=ann', '--who'],
  ['find --columns delete-revision', '--deleted'],
  ['user get ann --columns permission', '--detail'],
  ['copy a b --dry-run --columns before', '--dry-run --diff'],
  ['watch k --columns nope', undefined],
  // --where cannot compare the time even with --time.
  ['watch k --where time=1', undefined],
  ['watch k --time --columns time --where time=1', undefined],
  ['get k --count-only --columns key', undefined],
])('`%s` names %s', async (line, flags) => {
  const { code, stderr, dialled } = await run(line.split(' '))
  expect([code, dialled]).toEqual([4, []])
  expect(stderr).toMatch(/^Error: unknown column .* use one of: /)
  expect(/it exists only with (.*?);/.exec(stderr)?.[1]).toBe(flags)
})

test.each([
  ['watch k --where previous.value=x', 'no paths; it exists only with --interactive or --prev-kv'],
  ['watch k --prev-kv --where previous.value=x', 'the column previous has no paths; use one of'],
])('`%s` advises no path within the value', async (line, text) => {
  const { stderr } = await run(line.split(' '))
  expect(stderr).toContain(text)
  expect(stderr).not.toContain('value.previous')
})

test.each([
  ['watch k --columns spec.port', 'for a path, write value.spec.port'],
  ['copy a b --columns change', 'no rows are printed without --dry-run\n'],
  ['compaction 5 --columns key', 'no rows are printed\n'],
  ['ls --sort-by=-keys', '"-keys"; remove the minus sign'],
])('`%s` reports %j', async (line, text) => {
  expect((await run(line.split(' '))).stderr).toContain(text)
})
