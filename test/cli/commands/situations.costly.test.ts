// Tests the quick situations of `top` and `doctor` on etcd. scripts/check/situations.ts runs all of
// them, also on the bundled server.
import { test } from 'vitest'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { situations } from '../../support/situations/all-situations.js'
import { checkSituation } from '../../support/situations/check-situation.js'
import { runInProcess } from '../../support/situations/command-runners.js'

ignoreStalls()

const quick = situations.filter(({ isQuick }) => isQuick)

// doctor/database.costly.test.ts has the findings and the remedies for a full database too.
const selected = repetitions({
  always: quick.filter(({ finding }) => finding === 'none' || finding.problem !== 'noSpace'),
  all: quick,
})

describeWithEtcd('a situation gives its finding, which its remedy removes', () => {
  for (const situation of selected) {
    test(`${situation.args[0]}: ${situation.name}`, async () => {
      const options = { program: 'etcd', runner: runInProcess, isMachineBusy: true } as const
      await checkSituation(situation, options)
    })
  }
})
