// Tests bcrypt against published vectors and against hashes that a real etcd wrote.
import { expect, test } from 'vitest'
import { bcryptSteps, formatHash, parseHash } from '../../../src/storage/auth/bcrypt.js'
import { etcdVectors, publishedVectors } from './bcrypt-vectors.js'

function hash(password: string, templateHash: string): { text: string; stepCount: number } {
  const parsed = parseHash(templateHash)
  if (parsed === undefined) throw new Error(`${templateHash} is no hash`)
  const steps = bcryptSteps(Buffer.from(password), parsed)
  for (let stepCount = 1; ; stepCount++) {
    const step = steps.next()
    if (step.done) return { text: formatHash({ ...parsed, digest: step.value }), stepCount }
  }
}

test.each(publishedVectors)('%j hashes to %s', (password, expected) => {
  expect(hash(password, expected).text).toBe(expected)
})

test.each(etcdVectors)(
  'matches the hash of a real etcd for a password with %s',
  (_, password, expected) => {
    expect(hash(password, expected).text).toBe(expected)
    expect(hash(`x${password}`, expected).text).not.toBe(expected)
  },
)

test('hashes in steps of equal size, so that other work can run in between', () => {
  const at = (cost: string) =>
    hash('p', `$2a$${cost}$${'C'.repeat(21)}.${'.'.repeat(31)}`).stepCount
  expect(at('08')).toBe(16 + 1)
  expect(at('10')).toBe(64 + 1)
})

test.each([
  ['nothing', ''],
  ['a cost that is too low', '$2a$03$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW'],
  ['a cost that is too high', '$2a$32$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW'],
  ['another kind', '$5$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW'],
  ['one digit less', '$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOe'],
  ['an invalid digit', '$2a$05$CCCCCCCCCCCCCCCCCCCCC+E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW'],
])('rejects a malformed hash: %s', (_, text) => {
  expect(parseHash(text)).toBeUndefined()
})
