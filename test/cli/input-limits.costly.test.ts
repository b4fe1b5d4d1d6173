// Tests that an input beyond a limit is refused after only a part of it has been read.
import { expect, test } from 'vitest'
import { hugeInput } from '../support/cli/huge-input.js'
import { lastLine, run } from '../support/cli/run.js'

test('txn stops reading at a line of over 64 MB', async () => {
  const { stdin, countReadMiB } = hugeInput('\nput k ', 200)
  const result = await run(['txn'], { stdin, connection: () => ({}) })
  expect([result.code, lastLine(result)]).toEqual([
    3,
    'Error: standard input has a line that is longer than 64 MB',
  ])
  expect(countReadMiB()).toBeLessThan(70)
})

test('txn has no limit for a line under the name etcdctl', async () => {
  const { stdin } = hugeInput('\nput k ', 70)
  const result = await run(['txn'], { stdin, program: 'etcdctl', connection: () => ({}) })
  expect(lastLine(result)).toBe('Error: EOF')
})
