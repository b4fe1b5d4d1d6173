// Tests what `watch --state` checks before it resumes: the file, its keys and its cluster.
import { existsSync } from 'node:fs'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { beforeAll, expect, test } from 'vitest'
import { StateFile } from '../../../../src/cli/commands/watch/state-file.js'
import { startOfListing } from '../../../../src/connection/watch/live/watch-checkpoint.js'
import { type Files, systemFiles } from '../../../../src/platform/files/files.js'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import { run } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { connected } from '../../../support/clients/connecting.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const server = suiteServer()
const tsctl = createTsctl({ server })
beforeAll(async () => {
  for (const key of ['a/1', 'a/2', 'a/3', 'b/1']) await tsctl('put', key, 'v')
})

/** Handles one event, and returns the exit code, the key and standard error. */
async function watchOnce(prefix: string, state: string, files = systemFiles): Promise<string> {
  const args = ['watch', prefix, '--prefix', '--initial', '--count', '1', '--state', state]
  const { code, stdout, stderr } = await tsctl(args, { files })
  return `${code} ${stdout.split('\n')[1] ?? ''} ${stderr}`.trim()
}

/** Leaves the state of a watch of `a/` that has handled revision 2. */
async function createState() {
  const tempDir = temporaryDir()
  const [state, origin] = [tempDir.file('state'), tempDir.file('.state.tsctl-origin')]
  await writeFile(state, '1\n')
  expect(await watchOnce('a/', state)).toBe('0 a/1')
  const changeCluster = async (): Promise<void> =>
    writeFile(
      origin,
      (await readFile(origin, 'utf8')).replace(/"clusterId":"\w+"/, '"clusterId":"1"'),
    )
  return { ...tempDir, state, changeCluster }
}

test('the same watch resumes without a warning, and the file has only the revision', async () => {
  await using files = await createState()
  expect(await watchOnce('a/', files.state)).toBe('0 a/2')
  expect(await readFile(files.state, 'utf8')).toBe('3\n')
})

test('a file that was saved for other keys is refused, and both remedies work', async () => {
  await using files = await createState()
  expect(await watchOnce('b/', files.state)).toMatch(/^1 {2}give each.*a watch of other keys$/s)
  expect(await watchOnce('a/', files.state)).toBe('0 a/2')
  expect(await watchOnce('b/', files.file('other'))).toBe('0 b/1')
  await rm(files.state)
  expect(await watchOnce('b/', files.state)).toBe('0 b/1')
})

test('a file that was saved for another cluster ends every run until it is deleted', async () => {
  await using files = await createState()
  await files.changeCluster()
  for (let run = 0; run < 2; run++)
    expect(await watchOnce('a/', files.state)).toMatch(/^5 {2}.*restored or replaced: its ID is/s)
  await rm(files.state)
  expect(await watchOnce('a/', files.state)).toBe('0 a/1')
})

test('without --initial, a listing that was saved for another cluster fails', async () => {
  await using files = await createState()
  await rm(files.state)
  await watchOnce('a/', files.state)
  const saved = await readFile(files.state, 'utf8')
  expect(saved).toContain('/')
  await files.changeCluster()
  expect(await tsctl.summary('watch a/ --prefix --count=1 --state', files.state)).toMatch(
    /^5 .*restored or replaced/s,
  )
  expect(await readFile(files.state, 'utf8')).toBe(saved)
})

test('without an origin, a listing at a revision that no longer exists fails', async () => {
  await using files = temporaryDir()
  const state = files.file('state')
  await writeFile(state, `999/0/${btoa('a/2')}\n`)
  const args = ['watch', 'a/', '--prefix', '--count=1', '--state', state]
  const { code, stdout, stderr } = await tsctl(args)
  expect([code, stdout, stderr]).toEqual([5, '', expect.stringContaining('999')])
})

test.each<[string, (state: string) => Promise<void>, string]>([
  ['missing', rm, '0 a/1'],
  ['empty', (state) => writeFile(state, ''), '0 a/1'],
  ['edited', (state) => writeFile(state, '3\n'), '0 a/3'],
])('the origin is ignored if the state file is %s', async (_what, change, expected) => {
  await using files = await createState()
  await files.changeCluster()
  await change(files.state)
  expect(await watchOnce('a/', files.state)).toBe(expected)
})

test('the origin still holds if a run ends between its write and that of the state', async () => {
  await using files = await createState()
  const failing: Files = {
    ...systemFiles,
    open: (file, mode) =>
      file === files.state ? Promise.reject(new Error('killed')) : systemFiles.open(file, mode),
  }
  expect(await watchOnce('a/', files.state, failing)).toMatch(/^1 a\/2 .*killed/)
  await files.changeCluster()
  expect(await watchOnce('a/', files.state)).toContain('restored or replaced')
})

test('the counters show a restore again if the first comparison is repeated', async () => {
  await using files = await createState()
  await files.changeCluster()
  await using connection = await connected(server.endpoint)
  await using state = await StateFile.open(files.state, systemFiles, prefixRange(Buffer.from('a/')))
  const { checkpoint } = await state.load()
  const compare = (start = checkpoint) => state.updateCounters({ connection, call: {} }, start)
  expect(await compare()).toContain('its ID is')
  expect(await compare()).toContain('its ID is')
  expect(await compare(startOfListing(2n))).toContain('its ID is')
  expect(await compare(startOfListing())).toBeUndefined()
})

test('a file that cannot be saved is refused before any event', async () => {
  await using files = await createState()
  const missing = files.file('missing/state')
  expect(await watchOnce('a/', missing)).toMatch(/^1 {2}.*cannot be written: no such file/s)
  expect(existsSync(files.file('missing'))).toBe(false)
  // The system refuses to rename onto a single file that is mounted.
  const busy = Object.assign(new Error('EBUSY'), { code: 'EBUSY' })
  const mounted: Files = { ...systemFiles, rename: () => Promise.reject(busy) }
  expect(await watchOnce('a/', files.state, mounted)).toMatch(/^1 {2}.*mount the folder.*busy/s)
})

test('a timeout without a server exits with 2, which a restored cluster does not', async () => {
  await using files = await createState()
  const [port] = await freePorts(1)
  const args = ['watch', 'a/', '--prefix', '--timeout', '1ms', '--state', files.state]
  const flags = [`--endpoints=127.0.0.1:${port}`, '--command-timeout=100ms']
  const result = await run([...args, ...flags], { connection: 'real' })
  expect([result.code, result.stderr]).toEqual([2, expect.stringContaining('timed out before')])
  expect(await readFile(files.state, 'utf8')).toBe('2\n')
})

test('a resumed watch of keys that the user may not read exits with 1', async () => {
  await using files = temporaryDir()
  await using secured = await startEmbedded({ storage: 'memory' })
  const onSecured = createTsctl({ server: secured })
  const setUp = ['user add root:r', 'user grant-role root root', 'user add u:p', 'role add a']
  const grants = ['role grant-permission a read a/ --prefix', 'user grant-role u a', 'auth enable']
  for (const line of [...setUp, ...grants]) await onSecured(line)
  await writeFile(files.file('state'), '1\n')
  expect(await onSecured.summary('watch a/ c --state', files.file('state'), '--user=u:p')).toMatch(
    /^1 .*permission denied$/s,
  )
})
