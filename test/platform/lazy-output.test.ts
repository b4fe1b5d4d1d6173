// These tests check which writes of `LazyOutput` go to the descriptor, and which to its stream.
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { PassThrough } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { LazyOutput } from '../../src/platform/lazy-output.js'

/** Returns an output whose direct writes go to a file, and whose stream is kept apart from it. */
function createOutput(fileFlags: string) {
  const folder = mkdtempSync(path.join(tmpdir(), 'tsctl-output-'))
  const file = path.join(folder, 'output')
  closeSync(openSync(file, 'w'))
  const descriptor = openSync(file, fileFlags)
  onTestFinished(() => {
    closeSync(descriptor)
    rmSync(folder, { recursive: true })
  })
  const streams: PassThrough[] = []
  const output = new LazyOutput(descriptor, () => {
    const stream = new PassThrough({ encoding: 'utf8', highWaterMark: 16 })
    streams.push(stream)
    return stream
  })
  return { output, streams, readDirect: () => readFileSync(file, 'utf8') }
}

test('short output is written without opening the stream', () => {
  const { output, streams, readDirect } = createOutput('w')
  const results: unknown[] = []
  expect(output.write('é\n', (error) => results.push(error))).toBe(true)
  output.write(Buffer.from('b\n'), (error) => results.push(error))
  expect([readDirect(), streams, results]).toEqual(['é\nb\n', [], [undefined, undefined]])
})

test('once the output is long, all of it goes to the stream, in order', async () => {
  const { output, streams, readDirect } = createOutput('w')
  for (const text of ['a'.repeat(4000), 'b'.repeat(100), 'c']) output.write(text)
  expect(readDirect()).toBe('a'.repeat(4000))
  expect(streams).toHaveLength(1)
  expect((await streams[0]?.end().toArray())?.join('')).toBe(`${'b'.repeat(100)}c`)
})

test('the stream repeats a direct write that fails', () => {
  const { output, streams } = createOutput('r')
  output.write('text')
  expect(streams[0]?.read()).toBe('text')
})

test('listeners that were added before the stream was opened receive its events', async () => {
  const { output, streams } = createOutput('w')
  const drained = new Promise((resolve) => output.on('drain', resolve))
  const failed = new Promise((resolve) => output.on('error', resolve))
  expect(output.write('a'.repeat(5000))).toBe(false)
  streams[0]?.resume()
  await drained
  const error = new Error('closed')
  streams[0]?.destroy(error)
  expect(await failed).toBe(error)
})
