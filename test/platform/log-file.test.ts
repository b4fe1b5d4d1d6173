// Tests log files, which are appended to and rotated as by etcd's logging library, with the file
// names that log collectors expect.
import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { gunzipSync } from 'node:zlib'
import { beforeEach, expect, test } from 'vitest'
import { LogFile, type LogRotation } from '../../src/platform/log-file.js'
import { testDir } from '../support/disks/test-dirs.js'

let dir: string
beforeEach(() => {
  dir = testDir()
})

const dayMs = 24 * 60 * 60 * 1000
const start = Date.UTC(2026, 11, 18, 17, 16, 41, 123)
const limits = { sizeMaxBytes: 10, ageMaxMs: 0, backupsMax: 0 }
const defaultRotation: LogRotation = { ...limits, isLocalTime: false, isCompressed: false }

const file = (): string => path.join(dir, 'etcd.log')
const read = (name: string): string => readFileSync(path.join(dir, name), 'utf8')

function open(rotation?: LogRotation, wall = () => start, problems: string[] = []): LogFile {
  return new LogFile(file(), { rotation, wall, onProblem: (text) => problems.push(text) })
}

test('writes lines immediately and appends to the log of earlier runs', async () => {
  for (const line of ['one\n', 'two\n']) {
    const log = open()
    log.write(line)
    expect(read('etcd.log').endsWith(line)).toBe(true)
    await log.close()
  }
  expect(read('etcd.log')).toBe('one\ntwo\n')
})

test('rotates a full file to a unique timestamped name', async () => {
  const log = open(defaultRotation)
  for (const line of ['1234\n', '5678\n', 'a\n', 'longer than all\n', 'b\n']) log.write(line)
  await log.close()
  expect(readdirSync(dir).map((name) => [name, read(name)])).toEqual([
    ['etcd-2026-12-18T17-16-41.123.log', '1234\n5678\n'],
    ['etcd-2026-12-18T17-16-41.124.log', 'a\n'],
    ['etcd-2026-12-18T17-16-41.125.log', 'longer than all\n'],
    ['etcd.log', 'b\n'],
  ])
})

test('deletes old backups by count and by age, and keeps unrelated files', async () => {
  for (const name of [
    'etcd-2026-12-18T10-00-00.000.log',
    'etcd-2026-12-17T10-00-00.000.log.gz',
    'etcd-2026-11-01T10-00-00.000.log',
    'etcd-notes.log',
  ]) {
    writeFileSync(path.join(dir, name), '')
  }
  await open({ ...defaultRotation, ageMaxMs: 7 * dayMs }).close()
  expect(readdirSync(dir)).toHaveLength(4)
  await open({ ...defaultRotation, backupsMax: 1 }).close()
  expect(readdirSync(dir)).toEqual([
    'etcd-2026-12-18T10-00-00.000.log',
    'etcd-notes.log',
    'etcd.log',
  ])
})

test('compresses backups if configured', async () => {
  const log = open({ ...defaultRotation, isCompressed: true })
  log.write('12345678\n')
  log.write('next\n')
  await log.close()
  const compressedPath = path.join(dir, 'etcd-2026-12-18T17-16-41.123.log.gz')
  expect(gunzipSync(readFileSync(compressedPath)).toString()).toBe('12345678\n')
  expect(existsSync(compressedPath.replace('.gz', ''))).toBe(false)
})

test('reports a write error once and does not throw', async () => {
  const problems: string[] = []
  const log = open(defaultRotation, () => start, problems)
  log.write('123456789\n')
  renameSync(file(), path.join(dir, 'moved'))
  for (const line of ['a\n', 'b\n']) log.write(line)
  await log.close()
  expect(problems).toHaveLength(1)
  expect(problems[0]).toContain(`cannot write the log to ${file()}: ENOENT`)
})
