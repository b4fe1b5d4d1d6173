// Tests `tsctl top --from` on a backup whose changes have known times.
import { beforeAll, expect, test } from 'vitest'
import { startSyntheticBackup } from '../../../support/backups/synthetic-backup.js'
import { run } from '../../../support/cli/run.js'
import { suiteDir, testDir } from '../../../support/disks/test-dirs.js'
import { withMember } from '../../../support/servers/cluster.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

const folder = suiteDir()
const at = (second: number): string => new Date(Date.UTC(2020, 0, 1, 2, 0, second)).toISOString()

/** There is one write a second: for 30 s below /day/, and then for 30 s the same below /night/. */
beforeAll(async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const backup = await startSyntheticBackup(folder, server.endpoint)
  await withMember(server, async ({ kv }) => {
    for (let second = 1; second <= 60; second++) {
      const key = Buffer.from(second <= 30 ? `/day/${second}` : '/night/job')
      await kv.put({ key, value: Buffer.from('value') })
    }
  })
  await backup.follow((revision) => Date.parse(at(revision - 1)))
})

const top = (...args: string[]) => run(['top', '-w', 'json', `--from=${folder}`, ...args])

const day = (writes: number) => ({ prefix: '/day/', writes, keys: writes, unchangedPercent: 0 })
const night = (writes: number) => ({ prefix: '/night/', writes, keys: 1 })

test.each([
  [[], { seconds: 60, prefixes: [night(30), day(30)], findings: [] }],
  [
    [`--since=${at(20)}`, `--until=${at(40)}`],
    { from: at(20), to: at(40), prefixes: [{ ...night(10), writesPerSecond: 0.5 }, day(10)] },
  ],
  [['--since=2', '--until=11'], { seconds: 10, prefixes: [day(10)], findings: [] }],
  [
    ['/night', `--since=${at(50)}`],
    { prefixes: [{ prefix: '/night/job', unchangedPercent: 100 }] },
  ],
  [
    ['/day', `--since=${at(-600)}`, `--until=${at(600)}`, '--limit=1'],
    {
      seconds: 60,
      findings: [
        { kind: 'missing', message: expect.stringContaining('it begins at') },
        { kind: 'missing', message: expect.stringContaining('it ends at') },
      ],
    },
  ],
])('%j', async (args, expected) => {
  const { stdout, stderr } = await top(...args)
  expect(stderr).toBe('')
  expect(JSON.parse(`${stdout}`)).toMatchObject({ members: [], ...expected })
})

test.each([
  [[`--since=${at(40)}`, `--until=${at(20)}`], 'the period is empty'],
  [[`--since=${at(600)}`], 'it ends at'],
  [[`--until=${at(-600)}`], 'it begins at'],
  [['--until=900'], 'revision 900 does not exist yet'],
  [[`--from=${import.meta.filename}`], 'is not a continuous backup'],
])('%j is refused', async (args, message) => {
  expect(await top(...args)).toMatchObject({ code: 1, stderr: expect.stringContaining(message) })
})

test.each([
  ['a gap', 'first', /lacks the changes of revisions 4 to 4 \(after .*:03 and before .*:05\)/],
  ['a restore', 'second', /restored or replaced; only the writes since .*:04 are counted/],
])('%s is named with its time', async (_, laterHistory, pattern) => {
  const parts = testDir()
  await using server = await startEmbedded({ storage: 'memory' })
  const put = () => withMember(server, ({ kv }) => kv.put({ key: Buffer.from('k') }))
  for (const history of ['first', laterHistory]) {
    const backup = await startSyntheticBackup(parts, server.endpoint, history)
    await put()
    await put()
    await backup.follow((revision) => Date.parse(at(revision)))
    const { header } = await put()
    await withMember(server, ({ kv }) => kv.compact({ revision: header?.revision ?? '0' }))
  }
  const { findings } = JSON.parse(`${(await top(`--from=${parts}`)).stdout}`)
  expect(findings).toMatchObject([{ kind: 'missing', message: expect.stringMatching(pattern) }])
})
