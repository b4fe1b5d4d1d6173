// These tests run `defrag --cluster --rolling` while clients read and write through every member.
// No request may fail, and leadership may move at most once.
import { afterEach, describe, expect, test } from 'vitest'
import { run } from '../support/cli/run.js'
import {
  type ProcessCluster,
  type Program,
  startProcessCluster,
  waitForLeader,
  withMember,
} from '../support/servers/cluster.js'
import { putMany } from '../support/servers/cluster-calls.js'
import { describeWithEtcd } from '../support/servers/real-etcd.js'

const flags = ['--unsafe-no-fsync']

let cluster: ProcessCluster
afterEach(() => cluster?.[Symbol.asyncDispose]())

/** The clients do not retry. The deadline is half a minute only to allow for a busy machine. */
const deadlineMs = 30_000

/**
 * Reads and writes through one member until `isDone` returns true.
 * @returns the number of completed rounds
 */
function runClient(endpoint: string, at: number, isDone: () => boolean): Promise<number> {
  return withMember({ endpoint }, async ({ kv }) => {
    let count = 0
    const key = Buffer.from(`client ${endpoint} ${at}`)
    while (!isDone()) {
      await kv.put({ key, value: Buffer.from(String(++count)) }, { deadlineMs })
      const { kvs } = await kv.range({ key }, { deadlineMs })
      expect(kvs[0]?.value.toString()).toBe(String(count))
    }
    return count
  })
}

async function defragUnderLoad(program: Program): Promise<void> {
  cluster = await startProcessCluster({ programs: [program, program, program], flags })
  const { members } = cluster
  const [first] = members
  if (first === undefined) throw new Error('no members')
  await putMany(first, 2_000, { bytes: 2_000 })
  const compact = async () => {
    const { header } = await withMember(first, ({ kv }) =>
      kv.deleteRange({ key: Buffer.from('k'), range_end: Buffer.from('l') }),
    )
    await withMember(first, ({ kv }) =>
      kv.compact({ revision: header?.revision ?? '', physical: true }),
    )
  }
  await compact()
  const statusOf = () => withMember(first, ({ maintenance }) => maintenance.status())
  const { raftTerm } = await statusOf()
  const before = await waitForLeader(members)
  let isDone = false
  const clients = members.flatMap(({ endpoint }) =>
    [1, 2, 3].map((at) => runClient(endpoint, at, () => isDone)),
  )
  const args = ['defrag', '--cluster', '--rolling', `--endpoints=${first.endpoint}`]
  const { code, stdout, stderr } = await run(args, { connection: 'real' })
  isDone = true
  expect(Math.min(...(await Promise.all(clients)))).toBeGreaterThan(0)
  expect([code, stderr]).toEqual([0, ''])
  const lines = `${stdout}`.trimEnd().split('\n')
  expect(lines.filter((line) => /^Defragmented /.test(line))).toHaveLength(3)
  const moves = lines.filter((line) => /^Transferred leadership /.test(line)).length
  expect(moves).toBeLessThanOrEqual(1)
  // Each leader change starts a term. On a busy machine there may be additional elections.
  const terms = Number((await statusOf()).raftTerm) - Number(raftTerm)
  expect(terms).toBeGreaterThanOrEqual(moves)
  const [, last] = /^Order: .*, (\S+) \(leader\)$/.exec(lines[0] ?? '') ?? []
  expect(members.map(({ name }) => name)).toContain(last)
  if (terms === moves)
    expect([last, lines.at(-1)?.split(' ')[1]]).toEqual([before.name, before.name])
}

describe('rolling defrag of three members of the bundled server', () => {
  test('no request fails', () => defragUnderLoad('tsctl'))
})

describeWithEtcd('rolling defrag of three real etcd members', () => {
  test('no request fails', () => defragUnderLoad('etcd'))
})
