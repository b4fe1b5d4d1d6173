// A fast-check arbitrary for writes to the MVCC store, which generates three puts for every delete.
import fc from 'fast-check'
import type { Write } from './model.js'

export interface WriteArbitraries {
  key: fc.Arbitrary<string>
  end: fc.Arbitrary<string | undefined>
  value: fc.Arbitrary<string>
  lease: fc.Arbitrary<bigint>
}

export const randomWrite = ({ key, end, value, lease }: WriteArbitraries): fc.Arbitrary<Write> =>
  fc.oneof(
    { weight: 3, arbitrary: fc.record({ kind: fc.constant('put' as const), key, value, lease }) },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant('delete' as const), key, end }) },
  )
