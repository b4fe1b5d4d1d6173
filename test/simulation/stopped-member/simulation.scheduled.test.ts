// Runs one seed of the quickest kinds. `npm run sim -- stopped-member` runs all kinds.
import { expect, test } from 'vitest'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { findSkipReason, minorVersionOf } from './requirements.js'
import { kinds, simulateKind } from './simulation.js'

const programs = { server: ['etcd'] }

describeWithEtcd('doctor --from agrees with etcd', () => {
  test.for([
    'kill -9 under writes',
    'compactions',
    'member added after the last write',
    'zeroed sector in a value',
    'files of root',
    'proxy directory',
  ])('%s', async (name, { skip }) => {
    const kind = kinds.find((it) => it.name === name)
    if (kind === undefined) throw new Error(`there is no kind ${name}`)
    const environment = { programs, minor: minorVersionOf('etcd'), hasMountNamespace: false }
    const reason = findSkipReason(kind, environment)
    skip(reason !== undefined, reason)
    expect(await simulateKind(kind, { seed: 1, programs })).toBeUndefined()
  })
})
