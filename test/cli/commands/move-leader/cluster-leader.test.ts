// Tests how `move-leader --cluster` handles elections. `move-leader.costly.test.ts` runs it on real
// clusters.
import { expect, test } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { MemberListResponse, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { lastLine, run } from '../../../support/cli/run.js'

const members = ['1', '2', '3'].map((ID) => ({ ID, clientURLs: [`http://127.0.0.1:${ID}`] }))

/** Runs the command at member 1. Each transfer finds that the next of `leaders` was elected. */
async function moveLeader(...leaders: string[]) {
  const recipients: string[] = []
  const result = await run(['move-leader', '1', '--cluster', '--endpoints=127.0.0.1:1'], {
    connection({ endpoints }) {
      const header = { cluster_id: '255', member_id: endpoints[0]?.at(-1) ?? '' }
      const memberList = async () => MemberListResponse.fromPartial({ header, members })
      const status = async () => StatusResponse.fromPartial({ header, leader: leaders[0] })
      async function transfer() {
        recipients.push(header.member_id)
        if (leaders.length > 1) leaders.shift()
        if (leaders[0] !== header.member_id) throw new EtcdError('notLeader')
        return { header }
      }
      const maintenance = { status, moveLeader: transfer }
      return { clock: systemClock, cluster: { memberList }, maintenance }
    },
  })
  return { ...result, recipients }
}

test('sends the request only to the leader', async () => {
  const shown = 'Leadership transferred from 2 to 1\n'
  expect(await moveLeader('2')).toMatchObject({ code: 0, recipients: ['2'], shown })
})

test('finds the new leader after an election', async () => {
  const shown = 'Leadership transferred from 3 to 1\n'
  expect(await moveLeader('2', '3')).toMatchObject({ code: 0, recipients: ['2', '3'], shown })
})

test('fails if the leader keeps changing', async () => {
  const result = await moveLeader('2', '3', '2', '3', '2')
  expect(result).toMatchObject({ code: 1, recipients: ['2', '3', '2'] })
})

test('fails if there is no leader', async () => {
  const result = await moveLeader('0')
  expect(result).toMatchObject({ code: 1, recipients: [] })
  expect(lastLine(result)).toBe('Error: etcdserver: no leader')
})
