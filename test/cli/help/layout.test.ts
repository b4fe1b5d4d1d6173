// These tests check how lists of flags are wrapped on a terminal, and that a pipe gets whole lines.
import { expect, test } from 'vitest'
import { globalFlags } from '../../../src/cli/command-line/flags/global-flags.js'
import { run } from '../../support/cli/run.js'

const outputOf = async (args: readonly string[], columns?: number): Promise<string> => {
  const terminal = columns === undefined ? {} : { terminal: { columns } }
  return `${(await run(args, { ...terminal, env: { PAGER: '' } })).stdout}`
}

const tokensOf = (text: string): string[] => text.split(/\s+/)

test.each([40, 60, 80, 100])('options wraps between words at %i columns', async (columns) => {
  const text = await outputOf(['options'], columns)
  expect(text.split('\n').filter((line) => line.length > columns)).toEqual([])
  expect(tokensOf(text)).toEqual(tokensOf(await outputOf(['options'])))
})

test('a wrapped description is aligned, or below its flag on a narrow terminal', async () => {
  expect(await outputOf(['options'], 80)).toContain(
    "      --cacert string                CA bundle for verifying the server's\n" +
      '                                     certificate (PEM)\n',
  )
  expect(await outputOf(['options'], 50)).toContain(
    '      --cert string\n          client certificate file (PEM)\n',
  )
})

test('in a pipe, options prints each flag on one line', async () => {
  const text = await outputOf(['options'])
  for (const { description } of globalFlags) expect(text).toContain(description)
})

test.each(['watch --help', 'help watch'])('%s wraps its flags on a terminal', async (line) => {
  const text = await outputOf(line.split(' '), 80)
  expect(text.split('\n').filter(({ length }) => length > 80)).toEqual([])
  expect(tokensOf(text)).toEqual(tokensOf(await outputOf(line.split(' '))))
})
