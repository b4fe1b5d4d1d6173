// Tests when the file of `watch --state` is replaced, and when it is overwritten in place.
import { readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { StateFile } from '../../../../src/cli/commands/watch/state-file.js'
import type { Checkpoint } from '../../../../src/connection/watch/live/watch-checkpoint.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { testDir } from '../../../support/disks/test-dirs.js'

async function openStateFile() {
  const dir = testDir()
  const file = path.join(dir, 'state')
  let method = ''
  const files = {
    ...systemFiles,
    rename(from, to) {
      method = 'replaced'
      return systemFiles.rename(from, to)
    },
  }
  const state = await StateFile.open(file, files, { key: Buffer.from('k') })
  onTestFinished(() => state[Symbol.asyncDispose]())
  async function write(revision: bigint, list?: Checkpoint['list']): Promise<string> {
    method = 'in place'
    await state.save({ revision, extraEvents: 0, list }, undefined)
    return `${method}: ${await readFile(file, 'utf8')}`
  }
  return { file, write }
}

test('only a checkpoint of the same length as the last one is written in place', async () => {
  const { file, write } = await openStateFile()
  await writeFile(file, '7\n')
  expect(await write(8n)).toBe('replaced: 8\n')
  expect(await write(9n)).toBe('in place: 9\n')
  expect(await write(10n)).toBe('replaced: 10\n')
  expect(await write(11n)).toBe('in place: 11\n')
  expect(await write(2n)).toBe('replaced: 2\n')
})

test('a file that was removed or edited meanwhile is replaced', async () => {
  const { file, write } = await openStateFile()
  await write(1n)
  await rm(file)
  expect(await write(2n)).toBe('replaced: 2\n')
  await writeFile(file, '1000\n')
  expect(await write(3n)).toBe('replaced: 3\n')
})

test('a checkpoint that is longer than a sector is never written in place', async () => {
  const { write } = await openStateFile()
  const list = { since: 0n, after: Buffer.alloc(600) }
  await write(1n, list)
  expect(await write(2n, list)).toMatch(/^replaced: 2\//)
})
