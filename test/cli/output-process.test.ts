// What a whole process writes to standard output, whatever that is: on Node, and as the single
// executable with TSCTL_BINARY.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, constants, openSync, readFileSync, writeSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { programWords } from '../support/program.js'

const [program = '', ...first] = programWords()
const words = [...first, 'version']
const env = { PATH: process.env.PATH }
const versions = (): string => execFileSync(program, words, { env, encoding: 'utf8' })

let dir = ''
beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'tsctl-output-'))
})
afterAll(() => rm(dir, { recursive: true }))

test('into a file, behind what is there', () => {
  const file = path.join(dir, 'file')
  const output = openSync(file, 'a')
  writeSync(output, 'before\n')
  execFileSync(program, words, { env, stdio: ['ignore', output, 'inherit'] })
  closeSync(output)
  expect(readFileSync(file, 'utf8')).toBe(`before\n${versions()}`)
})

test('into a full pipe that refuses instead of waiting: once and whole', async () => {
  const pipe = path.join(dir, 'pipe')
  execFileSync('mkfifo', [pipe])
  // While somebody has both ends, nobody waits for the other end to be opened.
  const both = openSync(pipe, constants.O_RDWR)
  const reading = openSync(pipe, constants.O_RDONLY)
  const writing = openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK)
  closeSync(both)
  const filled = fill(writing)
  const child = spawn(program, words, { env, stdio: ['ignore', writing, 'inherit'] })
  const ended = once(child, 'exit')
  closeSync(writing)
  // Until another one has ended, it has come to the pipe, too.
  const expected = versions()
  const text = execFileSync('cat', { stdio: [reading, 'pipe', 'inherit'], encoding: 'latin1' })
  closeSync(reading)
  expect(text.slice(filled)).toBe(expected)
  expect(await ended).toEqual([0, null])
})

/** Returns how many bytes the pipe took. */
function fill(pipe: number): number {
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
