// Tests which etcd releases cause a warning when they connect as peers.
import { expect, test } from 'vitest'
import { etcdVersion } from '../../../src/protocol/etcd/version.js'
import { isOutdatedRelease } from '../../../src/server/peer/outdated-release.js'

test.each(['3.3.27', '3.4.23', '3.4.45', '3.5.9', '3.5.32', '3.6.13', '3.7.0'])(
  'etcd %s is outdated',
  (version) => expect(isOutdatedRelease(version)).toBe(true),
)

test.each(['3.5.33', '3.6.18', '3.7.1', '3.8.0', '3.10.0', etcdVersion])(
  'etcd %s is not outdated',
  (version) => expect(isOutdatedRelease(version)).toBe(false),
)
