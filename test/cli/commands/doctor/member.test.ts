// Tests the thresholds of the `doctor` checks that need only a member's status and time.
import { expect, test } from 'vitest'
import { checkMember } from '../../../../src/cli/commands/doctor/member.js'
import { StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'

test.each([
  [{}, []],
  [{ size: 950e6, inUse: 950e6 }, ['quotaNearlyFull']],
  [{ size: 100e6, inUse: 50e6 }, ['fragmented']],
  [{ size: 100e6, inUse: 51e6 }, []],
  [{ size: 99e6, inUse: 1e6 }, []],
  [{ skewMs: 5000 }, []],
  [{ skewMs: -5001 }, ['clockDiffers']],
])(
  'a member with %j has the problems %j',
  async ({ size = 1e6, inUse = 1e6, skewMs = 0 }, problems) => {
    const sizes = { dbSize: `${size}`, dbSizeInUse: `${inUse}`, dbSizeQuota: `${1e9}` }
    const result = { endpoint: 'a:2379', status: StatusResponse.fromPartial(sizes) }
    const port = { clock: { localMs: 1e12, serverMs: 1e12 + skewMs } }
    const findings = await checkMember(result, port, { quotas: new Map() })
    expect(findings.flatMap(({ problem }) => problem ?? [])).toEqual(problems)
  },
)
