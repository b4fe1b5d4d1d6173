// Tests what a checkpoint stores in a .snap file.
import { expect, test } from 'vitest'
import { Membership } from '../../../src/server/membership/membership.js'
import { toSnapTree } from '../../../src/server/recovery/checkpoint.js'

test('a .snap file has the cluster version once the members have agreed on it', () => {
  const membership = new Membership(1n)
  expect(toSnapTree(membership).version).toBeUndefined()
  membership.agreedVersion = '3.4.0'
  expect(toSnapTree(membership).version).toBe('3.4.0')
})
