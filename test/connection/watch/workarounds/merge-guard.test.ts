// Tests when a watch behind etcd's gRPC proxy is created again.
import { expect, test } from 'vitest'
import { MergeGuard } from '../../../../src/connection/watch/workarounds/merge-guard.js'

type Step = readonly [from: number, last: number, revision: number, needsRestart: boolean]

test.for<[string, Step[]]>([
  ['live events after a long pause', [[1, 5000, 5000, false]]],
  [
    'a backlog that is limited by size',
    [
      [1, 3, 9, true],
      [4, 6, 9, true],
      [7, 9, 9, false],
    ],
  ],
  [
    'a backlog that follows live events',
    [
      [1, 5, 5, false],
      [6, 7, 9, true],
    ],
  ],
  [
    'a busy cluster',
    [
      [1, 8, 9, true],
      [9, 18, 19, false],
      [19, 28, 29, false],
    ],
  ],
  [
    'a second backlog',
    [
      [1, 8, 9, true],
      [9, 18, 19, false],
      [19, 1018, 2000, true],
    ],
  ],
])('%s', ([, steps]) => {
  const guard = new MergeGuard()
  const results = steps.map(([from, last, revision]) =>
    guard.needsRestart({ from, last, revision }),
  )
  expect(results).toEqual(steps.map((step) => step[3]))
})
