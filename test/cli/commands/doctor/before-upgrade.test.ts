// Tests which versions of a running member need an intermediate upgrade before etcd 3.6.
import { expect, test } from 'vitest'
import { getUpgradeAdvice } from '../../../../src/cli/commands/doctor/member.js'

test.each([
  ['3.4.23', 1],
  ['3.5.25', 1],
  ['3.5.26', 0],
  ['3.6.0', 0],
  ['3.7.4', 0],
  ['', 0],
])('version "%s" has %i findings before an upgrade to 3.6', (version, count) => {
  expect(getUpgradeAdvice('127.0.0.1:2379', version)).toHaveLength(count)
})
