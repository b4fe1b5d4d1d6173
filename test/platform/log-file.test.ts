// Log files: appended to, and rotated as etcd's library does, with names that collectors look for.
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { LogFile, type LogRotation } from '../../src/platform/log-file.js'

let dir: string
beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'log-'))
})
afterEach(() => rmSync(dir, { recursive: true, force: true }))

const dayMs = 24 * 60 * 60 * 1000
const start = Date.UTC(2026, 11, 18, 17, 16, 41, 123)
const limits = { sizeMaxBytes: 10, ageMaxMs: 0, backupsMax: 0 }
const plain: LogRotation = { ...limits, isLocalTime: false, isCompressed: false }

const file = (): string => path.join(dir, 'etcd.log')
const read = (name: string): string => readFileSync(path.join(dir, name), 'utf8')

function open(rotation?: LogRotation, wall = () => start, problems: string[] = []): LogFile {
  return new LogFile(file(), { rotation, wall, onProblem: (text) => problems.push(text) })
}

test('lines are there at once, behind those of earlier starts', async () => {
  for (const line of ['one\n', 'two\n']) {
    const log = open()
    log.write(line)
    expect(read('etcd.log').endsWith(line)).toBe(true)
    await log.close()
  }
  expect(read('etcd.log')).toBe('one\ntwo\n')
})

test('a full file gets the time into its name, each its own', async () => {
  const log = open(plain)
  for (const line of ['1234\n', '5678\n', 'a\n', 'longer than all\n', 'b\n']) log.write(line)
  await log.close()
  expect(readdirSync(dir).map((name) => [name, read(name)])).toEqual([
    ['etcd-2026-12-18T17-16-41.123.log', '1234\n5678\n'],
    ['etcd-2026-12-18T17-16-41.124.log', 'a\n'],
    ['etcd-2026-12-18T17-16-41.125.log', 'longer than all\n'],
    ['etcd.log', 'b\n'],
  ])
})

test('old backups go, by number and by days, and the files of others stay', async () => {
  for (const name of [
    'etcd-2026-12-18T10-00-00.000.log',
    'etcd-2026-12-17T10-00-00.000.log.gz',
    'etcd-2026-11-01T10-00-00.000.log',
    'etcd-notes.log',
  ]) {
    writeFileSync(path.join(dir, name), '')
  }
  await open({ ...plain, ageMaxMs: 7 * dayMs }).close()
  expect(readdirSync(dir)).toHaveLength(4)
  await open({ ...plain, backupsMax: 1 }).close()
  expect(readdirSync(dir)).toEqual([
    'etcd-2026-12-18T10-00-00.000.log',
    'etcd-notes.log',
    'etcd.log',
  ])
})

test('backups may be compressed', async () => {
  const log = open({ ...plain, isCompressed: true })
  log.write('12345678\n')
  log.write('next\n')
  await log.close()
  const packed = path.join(dir, 'etcd-2026-12-18T17-16-41.123.log.gz')
  expect(gunzipSync(readFileSync(packed)).toString()).toBe('12345678\n')
  expect(existsSync(packed.replace('.gz', ''))).toBe(false)
})

test('what goes wrong is said once, and the server goes on', async () => {
  const problems: string[] = []
  const log = open(plain, () => start, problems)
  log.write('123456789\n')
  rmSync(dir, { recursive: true })
  for (const line of ['a\n', 'b\n']) log.write(line)
  await log.close()
  expect(problems).toHaveLength(1)
  expect(problems[0]).toContain(`cannot write the log to ${file()}: ENOENT`)
})
