// Tests the warning about a write that may have been applied although its command failed.
import { expect, test } from 'vitest'
import { describeOutcome } from '../../../../src/cli/framework/hints/unknown-outcome.js'
import { withUnknownOutcome } from '../../../../src/connection/errors.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'

test('a write to a full database may have been applied only if it filled the database', () => {
  expect(describeOutcome(new EtcdError('noSpace'))).toBe('')
  expect(describeOutcome(withUnknownOutcome(new EtcdError('noSpace')))).toBe(
    'The request may have been applied if it was the one that filled the database.\n',
  )
})
