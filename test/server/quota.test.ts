// Tests members with different backend quotas: the smallest quota applies to the whole cluster,
// whichever member receives the writes.
import { expect, test } from 'vitest'
import { connected, failure } from '../support/clients/connecting.js'
import { createInProcessMembers } from '../support/servers/in-process-members.js'

const quotaBackendBytes = 1_000_000

test('the member with the smallest quota raises the alarm, and no acknowledged write is lost', async () => {
  await using members = await createInProcessMembers(3)
  const servers = await Promise.all([
    members.start(0),
    members.start(1, { quotaBackendBytes }),
    members.start(2),
  ])
  const [first, small] = servers
  await using client = await connected(first.endpoints[0] ?? '')
  const value = Buffer.alloc(100_000, 'x')
  let count = 0
  const write = async () => {
    for (;;) {
      await client.kv.put({ key: Buffer.from(`k${count}`), value }, { deadlineMs: 30_000 })
      count++
    }
  }
  expect((await failure(write())).message).toBe('etcdserver: mvcc: database space exceeded')
  expect(count * value.length).toBeGreaterThanOrEqual(0.8 * quotaBackendBytes)
  const { alarms } = await client.maintenance.alarm({ action: 0 })
  expect(alarms).toEqual([{ memberID: String(small.memberId), alarm: 1 }])
  const everything = { key: Buffer.from('k'), range_end: Buffer.from('l'), count_only: true }
  for (const { endpoints } of servers) {
    await using other = await connected(endpoints[0] ?? '')
    expect((await other.kv.range(everything)).count).toBe(String(count))
  }
})
