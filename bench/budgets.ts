// This module defines tsctl's performance goals as ratios to etcd and etcdctl 3.7. The tables in
// docs/reference/measurements.md list the same goals.

export const budgets = {
  /** The total run time of the single executable, for fast-path commands and for all others. */
  commonCommand: { atMost: 0.9 },
  otherCommand: { atMost: 1.4 },
  /** The total run time on Node, relative to `node -e 0`. */
  getOnNode: { atMost: 1.45 },
  otherOnNode: { atMost: 2.3 },
  largeGet: { wall: { atMost: 0.3 }, peak: { atMost: 0.3 } },
  watch: { atMost: 0.19 },
  snapshotSave: { wall: { atMost: 0.8 }, peak: { atMost: 2 } },
  /** The requests per second (`rate`) and the CPU time per request (`cost`). */
  server: {
    put: { rate: { atLeast: 2 }, cost: { atMost: 0.35 } },
    range: { rate: { atLeast: 4 }, cost: { atMost: 0.2 } },
    txn: { rate: { atLeast: 2 }, cost: { atMost: 0.4 } },
  },
  /** The puts per second on three members (`rate`) and their 99th percentile latency (`p99`). */
  cluster: { rate: { atLeast: 1.8 }, p99: { atMost: 0.8 } },
  /** The operations per second. */
  keepAlives: { atLeast: 1.5 },
  watchers: { created: { atLeast: 1.5 }, events: { atLeast: 1.3 } },
  largePuts: { atLeast: 1.3 },
  mixedLoad: { rate: { atLeast: 1.5 }, p99: { atMost: 1 } },
  serverStart: { atMost: 0.19 },
} as const
