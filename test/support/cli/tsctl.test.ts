// Tests the fixture that runs command lines against a server.
import { expect, test } from 'vitest'
import { suiteServer } from '../servers/suite-server.js'
import { createTsctl, splitLine } from './tsctl.js'

const server = suiteServer()
const tsctl = createTsctl({ server, placeholders: { TEXT: 'two words' } })

test.each([
  ['put  a 1 ', ['put', 'a', '1']],
  ["put 'a b' ''", ['put', 'a b', '']],
  [`put it's {"a":"b's"}`, ['put', "it's", `{"a":"b's"}`]],
])('splits %j', (line, args) => {
  expect(splitLine(line)).toEqual(args)
})

test('replaces whole placeholders after it has split the line', async () => {
  expect(await tsctl.summary('put a TEXT/TEXTS')).toBe('0 | OK')
  expect(await tsctl.ok('get a')).toBe('a\ntwo words/TEXTS\n')
})

test('ok() rejects with the error of a command that fails', async () => {
  await expect(tsctl.ok('get')).rejects.toThrow(/^`tsctl get` exited with \d+: .*Error/s)
})

test('a result equals its exit code and its two texts', async () => {
  const result = await tsctl('put b 1')
  expect(result).toEqual({ code: 0, stdout: 'OK\n', stderr: '' })
  expect(result).toMatchObject({ shown: 'OK\n', stdoutBytes: Buffer.from('OK\n') })
  expect(result).not.toMatchObject({ dialled: [] })
})

test('only the first string is split', async () => {
  await tsctl.ok('put --', 'c d', ['e f'])
  expect(await tsctl.ok(['get', 'c d'], { server: server.endpoint })).toBe('c d\ne f\n')
})
