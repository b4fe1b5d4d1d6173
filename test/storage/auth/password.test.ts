// Tests that password hashing gives correct results and does not block the event loop.
import { expect, test } from 'vitest'
import { systemRandom } from '../../../src/platform/random.js'
import { PasswordError, PasswordHasher } from '../../../src/storage/auth/password.js'
import { repetitions } from '../../support/runner/repetitions.js'

const passwords = new PasswordHasher(5, systemRandom)

test('a password matches its own hash and no other', async () => {
  const hash = await passwords.hash('secret')
  expect(hash).toMatch(/^\$2a\$05\$/)
  expect(await passwords.matches('secret', hash)).toBe(true)
  expect(await passwords.matches('Secret', hash)).toBe(false)
  expect(await passwords.hash('secret')).not.toBe(hash)
})

test('the empty password is hashed like any other', async () => {
  expect(await passwords.matches('', await passwords.hash(''))).toBe(true)
})

test('no password matches an invalid hash', async () => {
  expect(await passwords.matches('', '')).toBe(false)
})

test('rejects a password longer than 72 bytes with the error message of Go', async () => {
  const text = 'bcrypt: password length exceeds 72 bytes'
  await expect(passwords.hash('ä'.repeat(37))).rejects.toEqual(new PasswordError(text))
  expect(await passwords.hash('ä'.repeat(36))).toMatch(/^\$2a/)
})

test('a synchronously computed hash can be verified like any other', async () => {
  expect(await passwords.matches('old', passwords.hashSync('old'))).toBe(true)
})

test.each([3, 32])('the out-of-range cost %i falls back to 10', async (cost) => {
  expect(new PasswordHasher(cost, systemRandom).hashSync('p')).toMatch(/^\$2a\$10\$/)
})

test('yields to the event loop many times during one hash', async () => {
  let turnCount = 0
  let isDone = false
  const turn = (): void => {
    turnCount++
    if (!isDone) setImmediate(turn)
  }
  setImmediate(turn)
  await new PasswordHasher(10, systemRandom).hash('secret')
  isDone = true
  expect(turnCount).toBeGreaterThan(50)
})

test('without threads, computes hashes one at a time, in call order', async () => {
  const slow = new PasswordHasher(8, systemRandom).hashSync('p')
  const quick = passwords.hashSync('p')
  const done: string[] = []
  const check = (name: string, hash: string) =>
    passwords.matches('p', hash).then(() => done.push(name))
  await Promise.all([check('slow', slow), check('quick', quick), check('last', quick)])
  expect(done).toEqual(['slow', 'quick', 'last'])
})

test('skips a waiting hash whose signal is aborted, and computes the next one', async () => {
  const hash = passwords.hashSync('p')
  const [leaving, staying] = [new AbortController(), new AbortController()]
  const results = Promise.allSettled([
    passwords.matches('p', hash),
    passwords.matches('p', hash, leaving.signal),
    passwords.matches('p', hash, staying.signal),
  ])
  leaving.abort('left')
  expect(await results).toMatchObject([{ value: true }, { reason: 'left' }, { value: true }])
})

test('rejects a request immediately when the queue is full', async () => {
  const options: { queuedHashesMax?: number } = repetitions({
    always: { queuedHashesMax: 3 },
    all: {},
  })
  const limit = options.queuedHashesMax ?? 1000
  const busy = new PasswordHasher(4, systemRandom, options)
  const all = Array.from({ length: limit + 1 }, () => busy.hash('p'))
  await expect(all.at(-1)).rejects.toMatchObject({ code: 'tooManyRequests' })
  expect(await all[0]).toMatch(/^\$2a/)
  await Promise.all(all.slice(0, limit))
  expect(await busy.hash('p')).toMatch(/^\$2a/)
})
