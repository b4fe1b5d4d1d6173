// Tests output that is written directly to a file descriptor, as in the single executable.
import { execFileSync, spawnSync } from 'node:child_process'
import { closeSync, constants, openSync, readFileSync, readSync, rmSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createOutputWriter, OutputClosed } from '../../../src/cli/runtime/streams/output-writer.js'
import {
  DescriptorOutput,
  type WriteAsync,
} from '../../../src/platform/streams/descriptor-output.js'
import { testDir } from '../../support/disks/test-dirs.js'
import { programArgv } from '../../support/programs/program.js'
import { needsLinux } from '../../support/runner/skipping.js'

test('writes everything in order, after the existing content', async () => {
  const dir = testDir()
  const file = path.join(dir, 'log')
  const descriptor = openSync(file, 'a')
  writeSync(descriptor, 'before\n')
  const printing = createOutputWriter(new DescriptorOutput(descriptor, { isTTY: false }))
  const chunks = ['small\n', 'x'.repeat(5000), '', 'y'.repeat(200_000), '\nlast\n']
  for (const chunk of chunks) await printing.write(chunk)
  await printing.flush()
  closeSync(descriptor)
  expect(readFileSync(file, 'utf8')).toBe(`before\n${chunks.join('')}`)
})

/** Returns an output whose background writes finish only when the test calls `finish`. */
function createHeldOutput() {
  const attempts: string[] = []
  let onWritten: Parameters<WriteAsync>[2] | undefined
  const writeAsync: WriteAsync = (_, data, done) => {
    attempts.push(Buffer.from(data).toString())
    onWritten = done
  }
  const output = new DescriptorOutput(-1, { isTTY: false, immediateBytesMax: 0, writeAsync })
  const finish = (error: Error | null = null, count = attempts.at(-1)?.length ?? 0) =>
    onWritten?.(error, count)
  return { output, attempts, finish }
}

test('joins the lines that have waited, in whole lines up to the atomic size of a pipe', () => {
  const { output, attempts, finish } = createHeldOutput()
  const lines = [...'abcdefg'].map((letter) => `${letter.repeat(999)}\n`)
  const written: string[] = []
  for (const line of lines) output.write(line, () => written.push(line))
  finish()
  finish(null, 3950)
  expect(written).toEqual(lines.slice(0, 1))
  finish()
  const rest = `${lines[4]?.slice(-50)}${lines[5]}${lines[6]}`
  expect(attempts).toEqual([lines[0], lines.slice(1, 5).join(''), rest])
  expect([written, output.writableLength]).toEqual([lines, 0])
})

test('reports the failure of a joined write for each of its lines', () => {
  const { output, finish } = createHeldOutput()
  const results: unknown[] = []
  for (const line of ['a\n', 'b\n', 'c\n']) output.write(line, (error) => results.push(error))
  const failure = new Error('broken pipe')
  finish()
  finish(failure)
  expect(results).toEqual([undefined, failure, failure])
})

test.each([
  ['at once', 1],
  ['later', 10_000],
])('reports a full disk when it writes %s', needsLinux, async (_, size) => {
  const printing = createOutputWriter(
    new DescriptorOutput(openSync('/dev/full', 'w'), { isTTY: false }),
  )
  await printing.write('x'.repeat(size))
  await expect(printing.flush()).rejects.toThrow(
    'write to standard output: no space left on device',
  )
})

test('reports an error if the file accepts only part of the output', () => {
  const command = 'ulimit -f 1; "$@" server --help >"$0"'
  const file = path.join(tmpdir(), `tsctl-part-${process.pid}`)
  const { status, stderr } = spawnSync('sh', ['-c', command, file, ...programArgv()])
  rmSync(file)
  expect([status, `${stderr}`]).toEqual([6, 'Error: write to standard output: file too large\n'])
})

test('throws OutputClosed when the reader has closed the pipe', async () => {
  const dir = testDir()
  const pipe = path.join(dir, 'pipe')
  execFileSync('mkfifo', [pipe])
  const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK)
  const printing = createOutputWriter(new DescriptorOutput(openSync(pipe, 'w'), { isTTY: false }))
  closeSync(reader)
  await printing.write('nobody reads this')
  await expect(printing.write('nor this')).rejects.toThrow(OutputClosed)
})

/** Opens a pipe, and records the writes that would go to a background thread. */
function openPipe() {
  const dir = testDir()
  const pipe = path.join(dir, 'pipe')
  execFileSync('mkfifo', [pipe])
  const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK)
  const writer = openSync(pipe, 'w')
  onTestFinished(() => {
    for (const descriptor of [reader, writer]) closeSync(descriptor)
  })
  const backgroundSizes: number[] = []
  const output = new DescriptorOutput(writer, {
    isTTY: false,
    immediateBytesMax: 0,
    writeAsync: (_descriptor, data) => backgroundSizes.push(data.length),
  })
  return { output, backgroundSizes, read: () => readSync(reader, Buffer.alloc(2 ** 21)) }
}

test('leaves to a thread only what does not fit in the pipe', needsLinux, () => {
  const { output, backgroundSizes, read } = openPipe()
  output.write('x'.repeat(65_536))
  expect([read(), backgroundSizes]).toEqual([65_536, []])
  output.write('x'.repeat(40_000))
  output.write('x'.repeat(40_000))
  expect(backgroundSizes).toEqual([80_000 - read()])
})

test('passes a chunk that is larger than a pipe to a thread in one write', needsLinux, () => {
  const { output, backgroundSizes } = openPipe()
  output.write('x'.repeat(65_537))
  expect(backgroundSizes).toEqual([65_537])
})

test('writes a chunk that is larger than a pipe to /dev/null without a thread', needsLinux, () => {
  const descriptor = openSync('/dev/null', 'w')
  onTestFinished(() => closeSync(descriptor))
  const output = new DescriptorOutput(descriptor, { isTTY: false })
  output.write('x'.repeat(200_000))
  expect(output.writableLength).toBe(0)
})

test('returns to the event loop although the reader keeps up', needsLinux, () => {
  const { output, backgroundSizes, read } = openPipe()
  for (let count = 0; count < 100; count++) {
    output.write('x'.repeat(4000))
    if (backgroundSizes.length === 0) read()
  }
  expect(backgroundSizes).toEqual([4000])
})
