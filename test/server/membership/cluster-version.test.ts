// Table tests for the cluster version that the members should agree on next.
import { expect, test } from 'vitest'
import { silentLog } from '../../../src/platform/log.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { addToMinor } from '../../../src/protocol/etcd/version-numbers.js'
import {
  nextClusterVersion,
  VersionMonitor,
} from '../../../src/server/membership/cluster-version.js'

const downgradeTo = (targetVersion: string) => ({ enabled: true, targetVersion })
const canceled = { enabled: false, targetVersion: '' }

test.each([
  // The cluster has not agreed on a version yet.
  [undefined, undefined, undefined, '3.0.0'],
  [undefined, '3.7.0', undefined, '3.7.0'],
  // The version rises with that of the oldest member, but never falls with it.
  ['3.0.0', '3.7.0', undefined, '3.7.0'],
  ['3.7.0', '3.7.0', undefined, undefined],
  ['3.7.0', '3.6.0', undefined, undefined],
  ['3.6.0', undefined, undefined, undefined],
  // A requested downgrade lowers the version by one minor version, once.
  ['3.7.0', '3.7.0', downgradeTo('3.6.0'), '3.6.0'],
  ['3.6.0', '3.7.0', downgradeTo('3.6.0'), undefined],
  ['3.6.0', '3.6.0', downgradeTo('3.6.0'), undefined],
  ['3.7.0', undefined, downgradeTo('3.6.0'), undefined],
  ['3.7.0', '3.7.0', downgradeTo('3.5.0'), undefined],
  ['3.5.0', '3.5.0', downgradeTo('3.4.0'), undefined],
  ['3.7.0', '3.6.0', downgradeTo('3.6.0'), undefined],
  // After the downgrade is canceled, the version rises again.
  ['3.6.0', '3.7.0', canceled, '3.7.0'],
  ['3.6.0', '3.6.0', canceled, undefined],
])(
  'cluster version %s, lowest member version %s, downgrade %j: next is %s',
  (agreed, smallest, downgrade, next) => {
    expect(
      nextClusterVersion({ agreedVersion: agreed, lowestMemberVersion: smallest, downgrade }),
    ).toBe(next)
  },
)

test('computes the previous minor version', () => {
  expect(['3.7.1', '3.6', '3.10.0'].map((it) => addToMinor(it, -1))).toEqual([
    '3.6.0',
    '3.5.0',
    '3.9.0',
  ])
})

test.each([
  ['has agreed on nothing', undefined, []],
  ['agreed on a version while another member was unreachable', '3.0.0', ['3.7.0']],
  ['has the directory of an older etcd', '3.4.0', []],
  ['is up to date', '3.7.0', []],
])('proposes the right version for a single member that %s', async (_, agreed, proposed) => {
  const proposals: string[] = []
  const self = { id: 1n, name: 'a', peerUrls: [], clientUrls: [], isLearner: false }
  const monitor = new VersionMonitor({
    clock: systemClock,
    log: silentLog,
    isLeader: () => true,
    members: () => [self],
    maxVersion: '3.7.0',
    agreedVersion: () => agreed,
    downgrade: () => undefined,
    fetchVersion: async () => ({ etcdserver: '3.7.1', etcdcluster: '3.7.0', storage: '3.7.0' }),
    propose: async (version) => proposals.push(version),
  })
  monitor.check()
  await new Promise(setImmediate)
  monitor.cancel()
  expect(proposals).toEqual(proposed)
})
