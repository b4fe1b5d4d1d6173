// Tests that `doctor` finds the two clusters that an incomplete restore leaves. The members hold
// real elections.
import { expect, test } from 'vitest'
import { run } from '../../support/cli/run.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { eventually } from '../../support/servers/cluster.js'
import { createInProcessMembers } from '../../support/servers/in-process-members.js'
import { doctor, freeUrls, runAt } from './cluster-commands.js'

ignoreStalls()

test('a restore of one member of three is a failure until it is completed', async () => {
  await using members = await createInProcessMembers(3)
  const [url = '', restoredUrl = ''] = await freeUrls(2)
  const [, , third] = await Promise.all([
    members.start(0, { listenClientUrls: [url] }),
    members.start(1),
    members.start(2),
  ])
  const snapshot = `${members.dirOf(0)}.db`
  expect((await runAt([url], 'put', 'k', 'v')).code).toBe(0)
  expect((await runAt([url], 'snapshot', 'save', snapshot)).code).toBe(0)
  async function restore(index: number) {
    const { code, stderr } = await run([
      ...['snapshot', 'restore', snapshot, '--replace', `--data-dir=${members.dirOf(index)}`],
      '--start-revision=1000',
    ])
    expect(code, stderr).toBe(0)
  }
  await members.kill(third)
  await restore(2)
  // Its old client URL stays closed, so only its peer URL shows the other cluster.
  const restored = members.start(2, { listenClientUrls: [restoredUrl] })
  await eventually('the restored member', async () => {
    const { code } = await runAt([restoredUrl], 'endpoint', 'status')
    return code === 0 || undefined
  })
  const remedy = expect.stringMatching(/for the restored data.*for the old data/s)
  expect(await doctor(url)).toEqual({ code: 1, problems: ['separateCluster'], remedy })

  await members.kill()
  await Promise.all([restore(0), restore(1)])
  await Promise.all([restored, members.start(0), members.start(1)])
  expect(await doctor(restoredUrl)).toMatchObject({ code: 0, problems: [] })
})
