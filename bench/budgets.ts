// This module defines tsctl's performance goals as ratios to etcd and etcdctl 3.7. `npm run bench`
// prints each goal beside its result. The manual gives only the measured figures.

export const budgets = {
  /**
   * The total run time of the single executable relative to etcdctl, and on Node relative to `node
   * -e 0`: for the commands of the fast path, for other short commands, and for short tables.
   */
  commonCommand: { executable: { atMost: 1 }, onNode: { atMost: 1.5 } },
  otherCommand: { executable: { atMost: 1.45 }, onNode: { atMost: 2.1 } },
  shortTable: { executable: { atMost: 1.6 }, onNode: { atMost: 2.2 } },
  /** The executable is compared with `etcdctl --user`, which logs in. */
  getWithToken: { executable: { atMost: 0.35 }, onNode: { atMost: 2.1 } },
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
  /** The duration relative to tsctl's own `snapshot restore`, and the absolute peak memory. */
  salvage: { wall: { atMost: 3 }, peakMebibytes: 300 },
  serverStart: { atMost: 0.19 },
  /** The keys per second relative to `make-mirror`, and absolute limits for lag and memory. */
  mirror: { rate: { atLeast: 5 }, lagMs: 1000, peakMib: 200 },
} as const
