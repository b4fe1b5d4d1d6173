// Tests the verdicts of `status`, `doctor` and `top` on real etcd clusters. These are the short
// forms of scripts/check/health.ts, which runs every fault and at least 200 assessments.
import { expect, test } from 'vitest'
import { checkFault } from '../support/health/check-fault.js'
import { assessUnderChurn } from '../support/health/churn.js'
import { faults } from '../support/health/faults.js'
import { describeWithEtcd } from '../support/servers/real-etcd.js'

const seed = Number(process.env.SEED ?? 1)

describeWithEtcd('the health of a real etcd cluster', () => {
  const selected = faults.filter(({ name }) =>
    /own cluster|balancer hides|without an alarm/.test(name),
  )

  test.concurrent.each(selected)('is what really happens if $name', async (fault) => {
    await checkFault(fault, { seed, settleMs: 0, timeout: '60s', isPatient: true })
  })

  test.concurrent('has no false alarm under writes, compactions, restarts and a member change', async () => {
    const options = {
      seed,
      assessmentCountMin: 1,
      pauseMsMax: 100,
      concurrency: 1,
      isPatient: true,
    }
    const { falseAlarms, assessments } = await assessUnderChurn(options)
    expect(falseAlarms).toEqual([])
    expect(assessments).toBeGreaterThan(0)
  })
})
