// Tests that an input beyond a limit is refused after only a part of it has been read.
import { execFileSync } from 'node:child_process'
import { createWriteStream } from 'node:fs'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import { expect, test } from 'vitest'
import { hugeInput } from '../support/cli/huge-input.js'
import { lastLine, run } from '../support/cli/run.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { skipWhen } from '../support/runner/skipping.js'
import { startEmbedded } from '../support/servers/embedded.js'

const dir = suiteDir()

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

const hugeRow = '{"key":"a","value":"1"}\n{"key":"b","value":"'

test.each([
  ['JSON Lines', hugeRow],
  ['an export', '{"tsctlExport":1,"count":1}\n{"key":"b","value":"'],
])('import - stops reading %s at a line of over 64 MB', async (_format, start) => {
  const { stdin, countReadMiB } = hugeInput(start, 200)
  const result = await run(['import', '-'], { stdin })
  expect(lastLine(result)).toBe('Error: standard input, line 2: the line is longer than 64 MB')
  expect(countReadMiB()).toBeLessThan(70)
})

test('import - stops reading any other format after 64 MB', async () => {
  const { stdin, countReadMiB } = hugeInput('a: 1\nb: ', 200)
  const result = await run(['import', '-'], { stdin })
  expect(lastLine(result)).toMatch(/^Error: standard input: the input exceeds 64 MB/)
  expect(countReadMiB()).toBeLessThan(70)
})

test('import refuses a small file whose nested names form huge keys', async () => {
  const fields = Object.fromEntries(Array.from({ length: 1000 }, (_, index) => [index, 1]))
  const stdin = JSON.stringify({ ['k'.repeat(100_000)]: fields })
  expect(lastLine(await run(['import', '-'], { stdin }))).toMatch(/names form exceed 64 MB$/)
})

const needsPipes = skipWhen(process.platform === 'win32', 'Windows has no mkfifo')

test('import stops reading a named pipe too', needsPipes, async () => {
  const file = path.join(dir, 'pipe')
  execFileSync('mkfifo', [file])
  const writing = pipeline(hugeInput(hugeRow, 200).stdin, createWriteStream(file)).catch(String)
  const result = await run(['import', file])
  expect(lastLine(result)).toBe(`Error: ${file}, line 2: the line is longer than 64 MB`)
  expect(await writing).toContain('EPIPE')
})

test('import - reads the one line of `get -w json` at any length', async () => {
  const line = `{"header":{},${' '.repeat(65 * 1024 * 1024)}"kvs":[{"key":"YQ==","value":"MQ=="}]}`
  const result = await run(['import', '-'], { stdin: line })
  expect(result.dialled).toHaveLength(1)
})

test.each([
  [[], '2,097,152'],
  [['--if-absent', '--max-request-bytes', '3000000'], '3,000,000'],
])('put %j stops reading at the limit of a request', async (flags, limit) => {
  const { stdin, countReadMiB } = hugeInput('', 200)
  const result = await run(['put', 'k', ...flags], { stdin })
  expect([result.code, result.dialled]).toEqual([1, []])
  expect(lastLine(result)).toMatch(new RegExp(`limit of ${limit} bytes; .* --max-request-bytes`))
  expect(countReadMiB()).toBeLessThan(6)
})

test('under the name etcdctl, put fails as if it had tried to send the value', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const args = ['--endpoints', server.endpoint, 'put', 'k', '--prev-kv', '--lease=1f']
  const options = { program: 'etcdctl', connection: 'real' } as const
  const piped = await run(args, { ...options, stdin: hugeInput('', 5).stdin })
  const sent = await run([...args, 'x'.repeat(5 * 1024 * 1024)], options)
  expect(sent.stderr).toContain('trying to send message larger than max')
  expect([piped.code, piped.stderr]).toEqual([sent.code, sent.stderr])
})
