// Tests the base class of operating errors.
import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { clusterOf, hasErrorCode, OperatingError } from '../../src/platform/operating-error.js'

class SampleError extends OperatingError {
  readonly code = 'sample'
}

test('has the hint and the cause that it was given', () => {
  const cause = new Error('inner')
  const error = new SampleError('outer', { hint: 'try again', cause })
  expect([error.message, error.hint, error.cause]).toEqual(['outer', 'try again', cause])
  expect(Object.keys(new SampleError('outer'))).toEqual(['code'])
})

test('takes its cluster from the first cause that has one', () => {
  const inner = new SampleError('inner')
  inner.cluster = { context: 'staging' }
  const wrapped = new Error('plain', { cause: new AggregateError([inner]) })
  expect(new SampleError('outer', { cause: wrapped }).cluster).toEqual({ context: 'staging' })
  expect(clusterOf(wrapped)).toEqual({ context: 'staging' })
  expect(clusterOf(new SampleError('own cluster'))).toBeUndefined()
})

test('does not print its cluster, whose URL may have a password', () => {
  const error = new SampleError('failed')
  error.cluster = { endpoints: ['http://root:secret@127.0.0.1:1'] }
  expect(inspect(error, { depth: null }) + JSON.stringify(error)).not.toContain('secret@')
})

test('hasErrorCode() reads the code of operating errors and of system errors', () => {
  const systemError = Object.assign(new Error('missing'), { code: 'ENOENT' })
  const values = [new SampleError(), systemError, new Error('sample'), { code: 'sample' }, null]
  expect(values.map((value) => hasErrorCode(value, 'sample', 'ENOENT'))).toEqual([
    true,
    true,
    false,
    false,
    false,
  ])
})
