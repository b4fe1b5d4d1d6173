// Tests the run of `watch --initial --state` that follows one which has ended in the first batch of
// its listing. That batch may be repeated, but no deletion may be missed.
import { existsSync } from 'node:fs'
import { readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Files, systemFiles } from '../../../../src/platform/files/files.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { hexId } from '../../../../src/protocol/etcd/ids.js'
import { Etcd } from '../../../../src/sdk/client/client.js'
import type { RunOptions } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

let server: EmbeddedServer
let etcd: Etcd
let state = ''
let origin = ''

/** Starts an empty server, on which the keys are put in this order. */
async function startCluster(...keys: string[]): Promise<void> {
  server = await startEmbedded({ storage: 'memory' })
  etcd = new Etcd({ endpoints: server.endpoint, timeout: '60s' })
  for (const key of keys) await etcd.put(key, '1')
}

async function stopCluster(): Promise<void> {
  await etcd.close()
  await server[Symbol.asyncDispose]()
}

beforeEach(async () => {
  const dir = testDir()
  state = path.join(dir, 'state')
  origin = path.join(dir, '.state.tsctl-origin')
  await startCluster('a/1', 'a/2')
})
afterEach(stopCluster)

const tsctl = createTsctl(() => ({ server }))

/** Returns the exit code, the events and standard error as one line. */
async function watch(args: readonly string[], options?: RunOptions): Promise<string> {
  const line = ['watch', '--initial', '--state', state, '-w=jsonl', ...args]
  const { code, stdout, stderr } = await tsctl(line, options)
  const rows = stdout.split('\n').flatMap((text) => (text === '' ? [] : JSON.parse(text)))
  const events = rows.map(({ event, key }) => `${event === 'DELETE' ? '-' : ''}${key}`)
  return [code, ...events, stderr].join(' ').trim()
}

/** Runs a watch that prints its first batch, and whose command then cannot be started. */
async function failInFirstBatch(args: readonly string[]): Promise<void> {
  expect(await watch([...args, '--', `${state}.missing`])).toMatch(/^1 \S+ .*command .* error/s)
}

async function compact(): Promise<void> {
  const { header } = JSON.parse((await tsctl('get k -w=json')).stdout)
  expect((await tsctl('compaction', `${header.revision}`)).code).toBe(0)
}

const prefix = ['a/', '--prefix']
const allKeys = ['', '--prefix']

test.each([
  ['a prefix', prefix, '0 -a/1 a/2'],
  ['all keys', allKeys, '0 -a/1 a/2'],
  ['a single key', ['a/1'], '0 -a/1'],
  ['--where', [...prefix, '--where=key=a/1'], '0 -a/1'],
  ['--only put', [...prefix, '--only=put'], '0 a/2'],
])('the next run of a watch of %s lists no deleted key', async (_what, args, expected) => {
  await failInFirstBatch(args)
  expect(await readFile(state, 'utf8')).toBe('3/0/AA==\n')
  await etcd.delete('a/1')
  await failInFirstBatch(args)
  expect(await watch([...args, `--count=${expected.split(' ').length - 1}`])).toBe(expected)
})

test.each([
  ['a prefix', prefix],
  ['a single key', ['a/1']],
])('the next run of a watch of %s does not repeat a corrected value', async (_what, args) => {
  await failInFirstBatch(args)
  await etcd.put('a/1', 'still wrong')
  await failInFirstBatch(args)
  await etcd.put('a/1', 'corrected')
  const line = ['watch', ...args, '--initial', '--state', state, '--count=1', '--columns=value']
  expect((await tsctl(line)).stdout).toBe('corrected\n')
})

test('the next run omits the values that came and went between the runs', async () => {
  await failInFirstBatch(prefix)
  await etcd.put('a/3', 'wrong')
  await etcd.delete('a/3')
  await etcd.put('a/4', 'wrong')
  await etcd.put('a/4', 'corrected')
  const line = ['watch', ...prefix, '--initial', '--state', state, '--count=3', '--columns=value']
  expect((await tsctl(line)).stdout).toBe('1\n1\ncorrected\n')
})

test('a corrected value does not hide the deletion of another key', async () => {
  await failInFirstBatch(prefix)
  await etcd.put('a/1', 'corrected')
  await etcd.delete('a/2')
  expect(await watch([...prefix, '--count=2'])).toBe('0 -a/2 a/1')
})

test('a key that was created again is deleted first, and its other events are left out', async () => {
  await failInFirstBatch(prefix)
  for (const key of ['a/1', 'a/1', 'a/3']) {
    await etcd.delete(key)
    await etcd.put(key, '2')
  }
  await etcd.delete('a/3')
  await etcd.delete('a/2')
  expect(await watch([...prefix, '--count=3'])).toBe('0 -a/1 -a/2 a/1')
})

test('a deletion before the newer listing has its own revision and the previous value', async () => {
  await failInFirstBatch(prefix)
  await etcd.delete('a/1')
  await etcd.put('b', '1')
  const line = ['watch', ...prefix, '--initial', '--state', state, '--count=1', '--prev-kv']
  const { Events } = JSON.parse((await tsctl(line, '-w=json')).stdout)
  expect(Events).toMatchObject([{ kv: { mod_revision: 4 }, prev_kv: { value: btoa('1') } }])
})

test('a run that --count ends with the deletions does not repeat them', async () => {
  await failInFirstBatch(prefix)
  await etcd.delete('a/1')
  expect(await watch([...prefix, '--count=1'])).toBe('0 -a/1')
  expect(await watch([...prefix, '--count=1'])).toBe('0 a/2')
})

test('the saved revision is listed if --count is below the number of deletions', async () => {
  await failInFirstBatch(prefix)
  await etcd.delete('a/1')
  await etcd.delete('a/2')
  expect(await watch([...prefix, '--count=1'])).toBe('0 a/1')
  expect(await watch([...prefix, '--count=3'])).toBe('0 a/2 -a/1 -a/2')
})

const succeeding = ['--', process.execPath, '-e', '']

test('a command gets the saved listing too if the deletions exceed --count', async () => {
  await failInFirstBatch(prefix)
  await etcd.deletePrefix('a/')
  await etcd.put('a/3', '1')
  expect(await watch([...prefix, '--count=0', ...succeeding])).toBe('0')
  expect(await watch([...prefix, '--count=1', ...succeeding])).toBe('0 a/1')
  expect(await watch([...prefix, '--count=4', ...succeeding])).toBe('0 a/2 -a/1 -a/2 a/3')
})

test('a command gets all deletions that --count allows', async () => {
  await failInFirstBatch(prefix)
  await etcd.deletePrefix('a/')
  expect(await watch([...prefix, '--count=2', ...succeeding])).toBe('0 -a/1 -a/2')
})

test.each([
  ['without a command', []],
  ['with a command', succeeding],
])('the deletions take at most half of --timeout, %s', async (_name, command) => {
  await failInFirstBatch(prefix)
  await etcd.delete('a/1')
  // Only the timer for that half expires, and it does so at once.
  const clock: Clock = Object.create(systemClock)
  clock.after = (ms, callback) => {
    if (ms > 400_000 && ms <= 500_000) callback()
    return systemClock.after(ms, callback)
  }
  const limits = ['--timeout=1000s', '--command-timeout=1h', '--count=3']
  expect(await watch([...prefix, ...limits, ...command], { clock })).toBe('0 a/1 a/2 -a/1')
})

test('a key of the newer listing is reported as deleted too', async () => {
  await failInFirstBatch(prefix)
  await etcd.put('a/1', 'corrected')
  await etcd.put('a/3', '1')
  await failInFirstBatch(prefix)
  expect(await readFile(state, 'utf8')).toBe('5/0/AA==\n')
  await etcd.delete('a/3')
  expect(await watch([...prefix, '--count=3'])).toBe('0 -a/3 a/1 a/2')
})

test('the lowest key is neither skipped nor repeated once it was handled', async () => {
  await etcd.put('\0', '1')
  await etcd.put('a/3', '1')
  await failInFirstBatch(allKeys)
  expect(await watch([...allKeys, '--count=1'])).toBe('0 \0')
  await etcd.delete('\0')
  expect(await watch([...allKeys, '--count=4'])).toBe('0 a/1 a/2 a/3 -\0')
})

test('a newer key after the first batch is no restore if the lowest key exists', async () => {
  await etcd.put('\0', '1')
  for (let group = 0; group < 8; group++)
    await tsctl('txn', ...Array.from({ length: 125 }, (_, at) => `--then=put b/${group}/${at} 1`))
  await etcd.put('z', '1')
  await failInFirstBatch(allKeys)
  expect(await watch([...allKeys, '--count=1'])).toBe('0 \0')
})

test('the client library continues after the same text', async () => {
  await etcd.put('\0', '1')
  await failInFirstBatch(allKeys)
  const changes = etcd.watch('', { after: (await readFile(state, 'utf8')).trim() })
  expect((await changes.next()).value).toMatchObject({ key: '\0', position: '4/0/AA==' })
  await changes.return()
})

test('a run that prints no key saves no unfinished listing', async () => {
  expect(await watch([...prefix, '--count=0'])).toBe('0')
  expect(existsSync(state)).toBe(false)
})

test('the next run reports the deletion with --only delete, and without the origin', async () => {
  await failInFirstBatch(prefix)
  await etcd.delete('a/1')
  await rm(origin)
  expect(await watch([...prefix, '--only=delete', '--count=1'])).toBe('0 -a/1')
})

test('nothing is printed until both files are saved', async () => {
  const files: Files = {
    ...systemFiles,
    rename: (from, to) =>
      path.basename(to) === path.basename(origin)
        ? Promise.reject(new Error('killed'))
        : systemFiles.rename(from, to),
  }
  expect(await watch(prefix, { files })).toMatch(/^1 Error.*killed/)
  expect(await watch([...prefix, '--count=2'])).toBe('0 a/1 a/2')
})

test('the next run lists again after a compaction, and saves the start of that listing', async () => {
  await failInFirstBatch(prefix)
  await etcd.put('a/1', '2')
  await compact()
  await failInFirstBatch(prefix)
  await etcd.delete('a/2')
  expect(await watch([...prefix, '--count=1'])).toBe('0 -a/2')
})

test('a listing of the changed keys still omits the others in the next run', async () => {
  await watch([...prefix, '--count=2'])
  for (const key of ['a/2', 'b', 'b']) await etcd.put(key, '2')
  await compact()
  await failInFirstBatch(prefix)
  expect(await readFile(state, 'utf8')).toBe('6/3/AA==\n')
  await etcd.delete('a/2')
  await etcd.put('a/3', '1')
  expect(await watch([...prefix, '--count=2'])).toBe('0 -a/2 a/3')
})

test('the next run notices a restore by the newest key of the batch', async () => {
  await etcd.put('b', '1')
  await failInFirstBatch(prefix)
  await stopCluster()
  await startCluster('a/1', 'b', 'b')
  // The revision of the listing can still be read, but not that of the lost put.
  await compact()
  // A directory that was copied back has the same ID, so only the keys show the restore.
  const [, id] = /"ClusterID" : (\d+)/.exec((await tsctl('get k -w=fields')).stdout)
  const stored = JSON.parse(await readFile(origin, 'utf8'))
  await writeFile(origin, JSON.stringify({ ...stored, clusterId: hexId(id) }))
  expect(await watch(prefix)).toMatch(/^5 .*or replaced: it no longer has the event of revision 3/s)
})
