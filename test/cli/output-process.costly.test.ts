// These tests check that a real process writes its output correctly when standard output is a file
// or a pipe. They run on Node, or on the single executable if TSCTL_BINARY is set.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, constants, openSync, readFileSync, writeSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { suiteDir } from '../support/disks/test-dirs.js'
import { programArgv } from '../support/programs/program.js'

const [program = '', ...programArgs] = programArgv()
const args = [...programArgs, 'version']
const env = { PATH: process.env.PATH }
const versionOutput = (): string => execFileSync(program, args, { env, encoding: 'utf8' })

const dir = suiteDir()

test('appends to a file after its existing content', () => {
  const file = path.join(dir, 'file')
  const output = openSync(file, 'a')
  writeSync(output, 'before\n')
  execFileSync(program, args, { env, stdio: ['ignore', output, 'inherit'] })
  closeSync(output)
  expect(readFileSync(file, 'utf8')).toBe(`before\n${versionOutput()}`)
})

test('writes the complete output exactly once to a full non-blocking pipe', async () => {
  const pipe = path.join(dir, 'pipe')
  execFileSync('mkfifo', [pipe])
  // While one descriptor has both ends open, opening a single end of the FIFO does not block.
  const readWriteFd = openSync(pipe, constants.O_RDWR)
  const readFd = openSync(pipe, constants.O_RDONLY)
  const writeFd = openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK)
  closeSync(readWriteFd)
  const filledBytes = fillPipe(writeFd)
  const child = spawn(program, args, { env, stdio: ['ignore', writeFd, 'inherit'] })
  const exited = once(child, 'exit')
  closeSync(writeFd)
  // Running a second process to completion gives the child time to reach the full pipe.
  const expected = versionOutput()
  const text = execFileSync('cat', { stdio: [readFd, 'pipe', 'inherit'], encoding: 'latin1' })
  closeSync(readFd)
  expect(text.slice(filledBytes)).toBe(expected)
  expect(await exited).toEqual([0, null])
})

/** Writes to `pipe` until it is full, and returns the number of bytes written. */
function fillPipe(pipe: number): number {
  const page = Buffer.alloc(4096, '.')
  for (let count = 0; ; count += page.length) {
    try {
      writeSync(pipe, page)
    } catch (error) {
      expect(error).toMatchObject({ code: 'EAGAIN' })
      return count
    }
  }
}
