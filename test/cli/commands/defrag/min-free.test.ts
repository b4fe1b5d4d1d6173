// Tests which members `defrag --min-free` skips. rolling.test.ts covers it with --rolling.
import { expect, test } from 'vitest'
import { MemberListResponse, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { lastLine, run } from '../../../support/cli/run.js'

/** The size in use of each fake member, whose file has 1 GB. */
const inUseBytes: Readonly<Record<string, number>> = {
  'compact:1': 600_000_001,
  'fragmented:1': 600_000_000,
  'unreported:1': 0,
  'full:1': 990_000_000,
}

const idOf = (endpoint: string): string => String(Object.keys(inUseBytes).indexOf(endpoint) + 1)

async function runDefrag(...flags: string[]) {
  const defragmented: string[] = []
  const members = ['compact:1', 'fragmented:1'].map((url) => ({ ID: idOf(url), clientURLs: [url] }))
  const { code, stderr } = await run(['defrag', ...flags], {
    connection: ({ endpoints: [endpoint = ''] }) => ({
      cluster: { memberList: async () => MemberListResponse.fromPartial({ members }) },
      maintenance: {
        defragment: async () => defragmented.push(endpoint),
        async status() {
          if (!(endpoint in inUseBytes)) throw new Error('status failed')
          const dbSizeInUse = String(inUseBytes[endpoint])
          const errors = endpoint === 'full:1' ? ['memberID:1 alarm:NOSPACE '] : []
          const header = { member_id: idOf(endpoint) }
          return StatusResponse.fromPartial({ header, dbSize: '1000000000', dbSizeInUse, errors })
        },
      },
    }),
  })
  return { code, defragmented, stderr }
}

test.each([
  ['40%', '--cluster'],
  ['40%', '--endpoints=compact:1,fragmented:1'],
  ['400MB', '--cluster'],
])('--min-free %s %s skips a member that is one byte short', async (amount, flag) => {
  const figures = '400 MB of 1.0 GB (39%)'
  expect(await runDefrag(`--min-free=${amount}`, flag)).toEqual({
    code: 0,
    defragmented: ['fragmented:1'],
    stderr: `Skipped compact:1: ${figures} is free, less than --min-free ${amount}\n`,
  })
})

test.each([
  ['unreported:1', 'the server does not report it'],
  ['full:1', 'etcd does not update it during a NOSPACE alarm'],
  ['failing:1', 'status failed'],
])('%s is defragmented with a warning', async (endpoint, reason) => {
  const problem = `the free space of ${endpoint} is unknown (${reason})`
  expect(await runDefrag('--min-free=99%', `--endpoints=${endpoint}`)).toEqual({
    code: 0,
    defragmented: [endpoint],
    stderr: `Warning: ${problem}; defragmenting it anyway\n`,
  })
})

test.each([
  ...['40', '0.4', '', '-1%', '4x', '%', '40%%'].map((value) => [value, 'such as 40% or 500MB']),
  ['100%', 'must be below 100%'],
])('--min-free=%s is rejected', async (value, message) => {
  const { code, defragmented, stderr } = await runDefrag(`--min-free=${value}`)
  expect([code, defragmented, stderr]).toEqual([1, [], expect.stringContaining(message)])
})

test('--min-free is rejected with --data-dir', async () => {
  const result = await run(['defrag', '--min-free=40%', '--data-dir=missing'])
  expect([result.code, lastLine(result)]).toEqual([128, expect.stringContaining('stopped member')])
})
