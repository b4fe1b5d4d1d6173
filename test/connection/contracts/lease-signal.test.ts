// Tests for which signals a call waits until a lease is confirmed.
import { expect, test } from 'vitest'
import {
  pendingConfirmation,
  registerLeaseSignal,
} from '../../../src/connection/contracts/lease-signal.js'
import { toCallSignal } from '../../../src/platform/abort/call-signal.js'

test('only the signal of an unconfirmed lease has a pending confirmation', () => {
  const confirmation = Promise.resolve(true)
  const expiry = { isUnconfirmed: true, confirm: () => confirmation }
  const { signal } = new AbortController()
  expect(pendingConfirmation(signal)).toBeUndefined()
  registerLeaseSignal(signal, { lost: new AbortController().signal, expiry })
  expect(pendingConfirmation(toCallSignal(signal))).toBe(confirmation)
  expiry.isUnconfirmed = false
  expect(pendingConfirmation(signal)).toBeUndefined()
})
