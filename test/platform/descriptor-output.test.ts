// Output by plain writes to a descriptor, as the single executable has it.
import { execFileSync, spawnSync } from 'node:child_process'
import { closeSync, constants, openSync, readFileSync, rmSync, writeSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, test } from 'vitest'
import { createOutputWriter, OutputClosed } from '../../src/cli/framework/output-writer.js'
import { DescriptorOutput } from '../../src/platform/descriptor-output.js'
import { programWords } from '../support/program.js'

test('all of it comes in order, behind what others have written', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'tsctl-output-'))
  const file = path.join(dir, 'log')
  const descriptor = openSync(file, 'a')
  writeSync(descriptor, 'before\n')
  const printing = createOutputWriter(new DescriptorOutput(descriptor, { isTTY: false }))
  const pieces = ['small\n', 'x'.repeat(5000), '', 'y'.repeat(200_000), '\nlast\n']
  for (const piece of pieces) await printing.write(piece)
  await printing.flush()
  closeSync(descriptor)
  expect(readFileSync(file, 'utf8')).toBe(`before\n${pieces.join('')}`)
  await rm(dir, { recursive: true })
})

test.each([
  ['at once', 1],
  ['in the background', 10_000],
])('a full disk is told: %s', async (_, size) => {
  const printing = createOutputWriter(
    new DescriptorOutput(openSync('/dev/full', 'w'), { isTTY: false }),
  )
  await printing.write('x'.repeat(size))
  await expect(printing.flush()).rejects.toThrow(
    'write to standard output: no space left on device',
  )
})

test('a file that takes only a part of the output is an error', () => {
  const command = 'ulimit -f 1; "$@" server --help >"$0"'
  const file = path.join(tmpdir(), `tsctl-part-${process.pid}`)
  const { status, stderr } = spawnSync('sh', ['-c', command, file, ...programWords()])
  rmSync(file)
  expect([status, `${stderr}`]).toEqual([6, 'Error: write to standard output: file too large\n'])
})

test('a reader that is gone ends the command', async () => {
  const dir = await mkdtemp(path.join(tmpdir(), 'tsctl-output-'))
  const pipe = path.join(dir, 'pipe')
  execFileSync('mkfifo', [pipe])
  const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK)
  const printing = createOutputWriter(new DescriptorOutput(openSync(pipe, 'w'), { isTTY: false }))
  closeSync(reader)
  await printing.write('nobody reads this')
  await expect(printing.write('nor this')).rejects.toThrow(OutputClosed)
  await rm(dir, { recursive: true })
})
