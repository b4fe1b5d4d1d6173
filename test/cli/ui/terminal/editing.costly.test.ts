// These tests check that the terminal UI writes, restores and copies what the user has asked for.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { type EditedCluster, startEditedCluster } from '../edited-cluster.js'
import { type BrowseSession, browse } from './terminal.js'

ignoreStalls()

let cluster: EditedCluster
let screen: BrowseSession
beforeEach(async () => {
  cluster = await startEditedCluster()
})
afterEach(async () => {
  screen.type('\x03')
  await screen.ended
  await cluster[Symbol.asyncDispose]()
})

function startBrowse(args: readonly string[], extraEnv = {}): void {
  const env = { ...cluster.env, XDG_STATE_HOME: testDir(), ...extraEnv }
  screen = browse(args, { size: { columns: 100, rows: 24 }, env })
}

async function press(keys: string, expected: RegExp): Promise<void> {
  screen.type(keys)
  await screen.waitForScreen(expected)
}

test('an edit keeps the spaces of JSON, and its preview shows the stored text', async () => {
  await cluster.put('j', '{ "a": 1, "b": [2, 3] }')
  startBrowse([], { EDITOR: 'sed -i.old s/1/7/' })
  await screen.waitForScreen(/JSON +23 B/)
  await press('e', /\+ \{ "a": 7, "b": \[2, 3\] \}[\s\S]*Write 1 key/)
  await press('y', /Change j: done/)
  expect(await cluster.contents()).toEqual({ j: '{ "a": 7, "b": [2, 3] }' })
})

test('a restore includes added and leased keys on request', async () => {
  await cluster.put('/app/a', 'old')
  const at = cluster.revision()
  await cluster.put('/app/added', 'new')
  await cluster.run('put', '/app/a', 'new', '--lease', await cluster.grantLease())
  startBrowse(['/app/'])
  await screen.waitForScreen(/added/)
  await press(`@${at}\r`, /2 keys changed since/)
  await press('B', /\[ \] Delete 1 key added.*\n +\/app\/added[\s\S]*\[ \] Include 1 key/)
  await press('a', /\[x\] Delete[\s\S]*Delete 1 key\?/)
  await press('L', /\[x\] Include[\s\S]*Write 2 keys\?/)
  await press('y', /done at revision/)
  expect(await cluster.contents()).toEqual({ '/app/a': 'old' })
})

test('restores everything deleted since the row under the cursor', async () => {
  for (const name of ['first', 'second', 'third']) await cluster.loseKeys(name, 1)
  startBrowse([])
  await press('x', /3 keys deleted/)
  await press('jS', /Write 2 keys\?/)
  await press('y', /done at revision/)
  expect(Object.keys(await cluster.contents())).toEqual(['second0', 'third0'])
})

test('does not copy the dump of a binary value', async () => {
  await cluster.put('k', '\0\x01')
  startBrowse([])
  await screen.waitForScreen(/00000000/)
  await press('y', /binary or too large to copy; get --raw/)
  expect(screen.terminal.clipboard).toBe('')
})
