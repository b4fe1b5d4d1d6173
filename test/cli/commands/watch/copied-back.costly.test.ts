// Tests `watch --state` after a stopped member's data directory was copied back. The cluster then
// has the same ID, counters, number of keys and newest listed key, so only the search for a newer
// key reveals the restore.
import { cp } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { createTsctl, type Tsctl } from '../../../support/cli/tsctl.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

test.each([
  ['a watched key', 'w/a', /^5 .*it has other keys at revision 4/s],
  ['another key', 'other', /^0 \| PUT\nw\/next\n/],
])('a resumed watch, if the copy has changed %s', async (_name, changedKey, expected) => {
  await using dir = temporaryDir()
  async function serve<T>(name: string, use: (tsctl: Tsctl) => Promise<T>) {
    await using server = await startEmbedded({ dataDir: dir.file(name) })
    return await use(createTsctl({ server }))
  }
  const watch = ['watch', 'w/', '--prefix', '--state', dir.file('state')]
  const counters = ['endpoint', 'status', '--columns=raftTerm,raftIndex']
  await serve('data', async (tsctl) => {
    for (const key of ['w/a', 'w/b']) await tsctl('put', key, '1')
  })
  await cp(dir.file('data'), dir.file('copy'), { recursive: true })
  const original = await serve('data', async (tsctl) => {
    await tsctl('put', 'other', '1')
    await tsctl(...watch, '--initial', '--count=2')
    return tsctl.summary(...counters)
  })
  await serve('copy', async (tsctl) => {
    await tsctl('put', changedKey, '2')
    expect(await tsctl.summary(...counters)).toBe(original)
    await tsctl('put', 'w/next', '1')
    expect(await tsctl.summary(...watch, '--count=1')).toMatch(expected)
  })
})
