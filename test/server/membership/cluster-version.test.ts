// What the members of a cluster should agree on next, as a table.
import { expect, test } from 'vitest'
import { systemClock } from '../../../src/platform/clock.js'
import { silentLog } from '../../../src/platform/log.js'
import {
  nextClusterVersion,
  previousMinorVersion,
  VersionMonitor,
} from '../../../src/server/membership/cluster-version.js'

const to = (targetVersion: string) => ({ enabled: true, targetVersion })
const cancelled = { enabled: false, targetVersion: '' }

test.each([
  // A cluster that has agreed on nothing yet.
  [undefined, undefined, undefined, '3.0.0'],
  [undefined, '3.7.0', undefined, '3.7.0'],
  // Up with the oldest member, never down with it.
  ['3.0.0', '3.7.0', undefined, '3.7.0'],
  ['3.7.0', '3.7.0', undefined, undefined],
  ['3.7.0', '3.6.0', undefined, undefined],
  ['3.6.0', undefined, undefined, undefined],
  // One minor version down, by request and once.
  ['3.7.0', '3.7.0', to('3.6.0'), '3.6.0'],
  ['3.6.0', '3.7.0', to('3.6.0'), undefined],
  ['3.6.0', '3.6.0', to('3.6.0'), undefined],
  ['3.7.0', undefined, to('3.6.0'), undefined],
  ['3.7.0', '3.7.0', to('3.5.0'), undefined],
  ['3.7.0', '3.6.0', to('3.6.0'), undefined],
  // And up again.
  ['3.6.0', '3.7.0', cancelled, '3.7.0'],
  ['3.6.0', '3.6.0', cancelled, undefined],
])('agreed on %s, all speak %s, downgrade %j: %s', (agreed, smallest, downgrade, next) => {
  expect(
    nextClusterVersion({ agreedVersion: agreed, lowestMemberVersion: smallest, downgrade }),
  ).toBe(next)
})

test('one minor version down', () => {
  expect(['3.7.1', '3.6', '3.10.0'].map(previousMinorVersion)).toEqual(['3.6.0', '3.5.0', '3.9.0'])
})

test.each([
  ['has agreed on nothing', undefined, []],
  ['agreed when another one never answered', '3.0.0', ['3.7.0']],
  ['has the directory of an older etcd', '3.4.0', []],
  ['is up to date', '3.7.0', []],
])('a lone member that %s', async (_, agreed, proposed) => {
  const got: string[] = []
  const own = { id: 1n, name: 'a', peerUrls: [], clientUrls: [], isLearner: false }
  const monitor = new VersionMonitor({
    clock: systemClock,
    log: silentLog,
    isLeader: () => true,
    members: () => [own],
    maxVersion: '3.7.0',
    agreedVersion: () => agreed,
    downgrade: () => undefined,
    fetchVersion: async () => ({ etcdserver: '3.7.1', etcdcluster: '3.7.0', storage: '3.7.0' }),
    propose: async (version) => got.push(version),
  })
  monitor.check()
  await new Promise(setImmediate)
  monitor.cancel()
  expect(got).toEqual(proposed)
})
