// budgets.ts: what tsctl may take beside etcd and etcdctl 3.7, as ratios. The tables in
// docs/measurements.md have the same goals.

export const budgets = {
  /** Whole processes of the executable: the commands of the fast path; all others. */
  commonCommand: { atMost: 0.9 },
  otherCommand: { atMost: 1.4 },
  /** Beside `node -e 0`. */
  getOnNode: { atMost: 1.45 },
  otherOnNode: { atMost: 2.3 },
  largeGet: { wall: { atMost: 0.3 }, peak: { atMost: 0.3 } },
  watch: { atMost: 0.19 },
  snapshotSave: { wall: { atMost: 0.8 }, peak: { atMost: 2 } },
  /** Calls a second, and the processor time of one. */
  server: {
    put: { rate: { atLeast: 2 }, cost: { atMost: 0.35 } },
    range: { rate: { atLeast: 4 }, cost: { atMost: 0.2 } },
    txn: { rate: { atLeast: 2 }, cost: { atMost: 0.4 } },
  },
  /** Puts a second to three members, and the time within which 99 of 100 are answered. */
  cluster: { rate: { atLeast: 1.8 }, p99: { atMost: 0.8 } },
  serverStart: { atMost: 0.19 },
} as const
