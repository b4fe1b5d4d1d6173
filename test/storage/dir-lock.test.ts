// Tests the lock of a data directory on a full disk, where no block is ever released.
import { readdir, readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { type Files, systemFiles } from '../../src/platform/files/files.js'
import { silentLog } from '../../src/platform/log.js'
import { openDataDir } from '../../src/storage/data-dir.js'
import { testDir } from '../support/disks/test-dirs.js'

const noSpace = () => Promise.reject(Object.assign(new Error('no space'), { code: 'ENOSPC' }))

/** Files can be created and overwritten, but a new file cannot be written to. */
const withoutBlocks: Files = {
  ...systemFiles,
  async open(file, mode) {
    const handle = await systemFiles.open(file, mode)
    return mode === 'create' ? { ...handle, write: noSpace } : handle
  },
}

async function setUp() {
  const dir = testDir()
  const alive = new Set<string>()
  const open = (identity: string, files: Files) => {
    const owner = { identity, isAlive: async (other: string) => alive.has(other) }
    // These owners share one process, in which the kernel would not release a killed owner's lock.
    const { locks: _, ...withoutLocks } = files
    return openDataDir(dir, { files: withoutLocks, log: silentLog, owner })
  }
  return { dir, alive, open, readLock: () => readFile(`${dir}/member/tsctl.lock`, 'utf8') }
}

test.each(['stopped', 'killed'])('a server that was %s can lock again', async (ending) => {
  const { dir, open, readLock } = await setUp()
  let opened = await open('1000 a', systemFiles)
  for (const identity of ['11 a', '12000 a']) {
    if (ending === 'stopped') await opened.close()
    opened = await open(identity, withoutBlocks)
    expect(await readLock()).toBe(`${identity}\n`)
    expect(await readdir(`${dir}/member`)).toEqual(['snap', 'tsctl.lock'])
  }
})

test('the spare file does not replace a lock that another process has just taken', async () => {
  const { alive, open, readLock } = await setUp()
  await (await open('10 a', systemFiles)).close()
  const racing: Files = {
    ...withoutBlocks,
    async link(from, to) {
      alive.add('11 a')
      await open('11 a', systemFiles)
      await systemFiles.link?.(from, to)
    },
  }
  await expect(open('12 a', racing)).rejects.toThrow('in use by process 11')
  expect(await readLock()).toBe('11 a\n')
})

test('without a free inode, the spare file is removed to free one', async () => {
  const { dir, open, readLock } = await setUp()
  await (await open('10 a', systemFiles)).close()
  const isFull = async () => (await readdir(`${dir}/member`)).length > 1
  await open('11 a', {
    ...systemFiles,
    link: noSpace,
    open: async (file, mode) =>
      mode === 'create' && (await isFull()) ? noSpace() : systemFiles.open(file, mode),
  })
  expect(await readLock()).toBe('11 a\n')
})

test('the first start on a full disk fails with the cause', async () => {
  const { open } = await setUp()
  await expect(open('10 a', withoutBlocks)).rejects.toThrow(/cannot write to .*: no space/)
})
