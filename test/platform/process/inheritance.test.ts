// Tests which descriptors a child process inherits, with what `fstat` reports on each system.
import { ChildProcess } from 'node:child_process'
import fs from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startChild } from '../../../src/platform/process/child-process.js'
import { inheritance, selectInherited } from '../../../src/platform/process/inheritance.js'

const { S_IFIFO, S_IFREG } = fs.constants
const [beforeMs, startMs, afterMs] = [990, 1000, 1001]
const linuxPipe = { mode: S_IFIFO, dev: 14 }
const macPipe = { mode: S_IFIFO, dev: 0 }

test.each([
  ['a file', { 3: { mode: S_IFREG, dev: 1, ino: 1 } }, [3]],
  ['an event queue of Linux', { 3: { mode: 0, dev: 15, ino: 1 } }, []],
  ['one end of a pipe on Linux', { 63: { ...linuxPipe, ino: 1 } }, [63]],
  ['both ends on Linux', { 3: { ...linuxPipe, ino: 1 }, 4: { ...linuxPipe, ino: 1 } }, []],
  ['one kqueue', { 3: { ...macPipe, ino: 0, atimeMs: 0, mtimeMs: 0 } }, []],
  ['a new pipe on macOS', { 4: { ...macPipe, ino: 1 }, 5: { ...macPipe, ino: 2 } }, []],
  ['an older pipe that is written', { 63: { ...macPipe, ino: 1, atimeMs: beforeMs } }, [63]],
  ['an older pipe that is read', { 9: { ...macPipe, ino: 1, mtimeMs: beforeMs } }, [9]],
  ['3>&1 on macOS', { 1: { ...macPipe, ino: 1 }, 3: { ...macPipe, ino: 1 } }, [3]],
])('%s', (_name, table, expected) => {
  const open = Object.entries(table).map(([descriptor, stats]) => ({
    descriptor: Number(descriptor),
    stats: { atimeMs: afterMs, mtimeMs: afterMs, ...stats },
  }))
  expect(selectInherited(open, startMs)).toEqual(expected)
})

test('a child starts although the system refuses one of the descriptors', async () => {
  const recorded = { ...inheritance() }
  Object.assign(inheritance(), { descriptors: [3] })
  const spawn = vi.spyOn(ChildProcess.prototype, 'spawn').mockImplementationOnce(() => {
    throw Object.assign(new Error('spawn EBADF'), { code: 'EBADF' })
  })
  onTestFinished(() => {
    Object.assign(inheritance(), recorded)
    spawn.mockRestore()
  })
  const child = startChild([process.execPath, '-e', 'process.exit(7)'], process.env)
  expect(await child.exited).toEqual({ kind: 'exit', code: 7 })
  expect(spawn.mock.calls.map(([{ stdio }]) => stdio.length)).toEqual([4, 3])
})
