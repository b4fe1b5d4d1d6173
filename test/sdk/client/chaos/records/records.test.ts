// These tests show that the checks of the chaos run find each kind of violation.
import { describe, expect, test } from 'vitest'
import { checkDelivery, type Delivery, type KeyChange } from './history.js'
import { Journal } from './journal.js'
import { LockRecord, type TokenHold } from './lock-record.js'
import { WriteRecord } from './write-record.js'

describe('checkDelivery', () => {
  const putA: KeyChange = { revision: 2, key: 'a', value: '1' }
  const putB: KeyChange = { revision: 3, key: 'b', value: '2' }
  const deleteA: KeyChange = { revision: 4, key: 'a', value: undefined }
  const check = (delivery: Partial<Delivery>) => () =>
    checkDelivery('w', { afterRevision: 1, changes: [], ...delivery }, [[putA, putB, deleteA]])

  test('accepts a listing and the changes after it', () => {
    expect(check({ afterRevision: 3, listing: [putA, putB], changes: [deleteA] })).not.toThrow()
  })

  test.each<[string, Partial<Delivery>]>([
    ['a lost change', { changes: [putA, deleteA] }],
    ['a repeated change', { changes: [putA, putB, deleteA, deleteA] }],
    ['reordered changes', { changes: [putB, putA] }],
    ['another value', { changes: [{ ...putA, value: '9' }] }],
    ['an incomplete listing', { afterRevision: 3, listing: [putA], changes: [deleteA] }],
  ])('rejects %s', (_, delivery) => {
    expect(check(delivery)).toThrow(/^w: expected/)
  })
})

describe('LockRecord', () => {
  const first: TokenHold = { holder: 'a', kind: 'library', token: 5, fromMs: 10, toMs: 20 }

  test.each([
    [{ ...first, token: 6, fromMs: 19, toMs: 30 }, /held twice/],
    [{ ...first, fromMs: 21, toMs: 30 }, /token 5 after 5/],
  ])('rejects %j, unless a restore precedes it', (second, problem) => {
    const record = new LockRecord()
    record.add(first)
    record.add(second)
    expect(() => record.check()).toThrow(problem)
    record.addRestore(15)
    expect(() => record.check()).not.toThrow()
  })
})

describe('WriteRecord', () => {
  const check = (error: unknown, stored: string[]): Promise<void> => {
    const record = new WriteRecord()
    record.add('k', { fromMs: 1, error })
    return record.check(async () => new Set(stored))
  }

  test('rejects a report that contradicts the store', async () => {
    await expect(check(undefined, [])).rejects.toThrow(/acknowledged/)
    await expect(check({ isOutcomeUnknown: false }, ['k'])).rejects.toThrow(/was applied/)
    await expect(check({ isOutcomeUnknown: true }, ['k'])).resolves.toBeUndefined()
  })
})

test('a fault explains its errors in its own round and in the next', () => {
  const journal = new Journal()
  const reportInRound = (codes: string[]) => () => {
    journal.beginRound(codes)
    journal.reportError('w', { code: 'compacted' })
    journal.throwIfViolated()
  }
  expect(reportInRound(['compacted'])).not.toThrow()
  expect(reportInRound([])).not.toThrow()
  expect(reportInRound([])).toThrow(/no fault explains/)
})
