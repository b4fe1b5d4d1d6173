// Tests simple tokens: which user a token identifies, and how long it is valid.
import { expect, test } from 'vitest'
import { systemRandom } from '../../../src/platform/random.js'
import { SimpleTokens } from '../../../src/storage/auth/token.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

function createTokens() {
  const clock = createManualClock()
  const tokens = new SimpleTokens({ clock, random: systemRandom }, 300)
  const logIn = (user: string, index: number) => {
    const login = { user, tokenPrefix: tokens.generatePrefix(), index, revision: 7 }
    tokens.register(login)
    return tokens.issue(login)
  }
  return { clock, tokens, logIn, userOf: (token: string) => tokens.identify(token, 9)?.user }
}

test('a token consists of 16 letters and the log index of its login', () => {
  const { tokens, logIn } = createTokens()
  const token = logIn('ann', 42)
  expect(token).toMatch(/^[A-Za-z]{16}\.42$/)
  expect(tokens.identify(token, 9)).toEqual({ user: 'ann', revision: 9 })
  expect(logIn('ann', 43)).not.toBe(token)
})

test.each(['', 'abc', 'abc.1', 'abc.1.2', '.'])('%j identifies no user', (token) => {
  const { userOf, logIn } = createTokens()
  logIn('ann', 1)
  expect(userOf(token)).toBeUndefined()
})

test.each([
  ['letters.42', 42],
  ['letters', 0],
  ['letters.-1', 0],
  ['letters.4x', 0],
  ['a.b.42', 0],
  ['letters.99999999999999999999', 0],
])('%s can be validated from log index %i on', (token, index) => {
  expect(createTokens().tokens.requiredIndex(token)).toBe(index)
})

test('a token expires 300 seconds after its last use', () => {
  const { clock, logIn, userOf } = createTokens()
  const used = logIn('ann', 1)
  const unused = logIn('bob', 2)
  clock.advance(299_000)
  expect(userOf(used)).toBe('ann')
  clock.advance(1_000)
  expect(userOf(unused)).toBeUndefined()
  clock.advance(298_000)
  expect(userOf(used)).toBe('ann')
  clock.advance(300_000)
  expect(userOf(used)).toBeUndefined()
})

test('a login removes expired tokens and keeps the others', () => {
  const { clock, logIn, userOf } = createTokens()
  const first = logIn('ann', 1)
  const second = logIn('bob', 2)
  clock.advance(200_000)
  expect(userOf(first)).toBe('ann')
  clock.advance(200_000)
  logIn('carl', 3)
  expect(userOf(second)).toBeUndefined()
  expect(userOf(first)).toBe('ann')
})

test('tokens can be revoked for one user or for all users', () => {
  const { tokens, logIn, userOf } = createTokens()
  const annTokens = [logIn('ann', 1), logIn('ann', 2)]
  const bobToken = logIn('bob', 3)
  tokens.invalidateUser('ann')
  expect([...annTokens, bobToken].map(userOf)).toEqual([undefined, undefined, 'bob'])
  tokens.invalidateAll()
  expect(userOf(bobToken)).toBeUndefined()
})
