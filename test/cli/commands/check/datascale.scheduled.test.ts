// Tests `check datascale` on a real etcd. Its smallest workload writes 10,000 keys.
import { expect, test } from 'vitest'
import { run } from '../../../support/cli/run.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

describeWithEtcd('check on a real etcd', () => {
  test('datascale reports the memory that its keys use', async () => {
    await using etcd = await startRealEtcd()
    const env = { ETCDCTL_ENDPOINTS: etcd.endpoint }
    const { code, stdout } = await run(['check', 'datascale'], { env, connection: 'real' })
    expect(stdout.toString()).toMatch(
      /^Start data scale check for work load \[10000 key-value pairs, 1024 bytes per key-value, 50 concurrent clients\]\.\nPASS: Approximate system memory used : \d+\.\d\d MB\.\n$/,
    )
    expect(code).toBe(0)
    expect(await etcd.etcdctl(['get', '', '--prefix', '--limit=1'])).toBe('')
  })
})
