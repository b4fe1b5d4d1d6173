// This module defines tsctl's performance goals, mostly as ratios to etcd and etcdctl 3.7.
// `npm run bench` prints each goal beside its result. The manual gives only the measured figures.

export const budgets = {
  /** A time relative to the last release in the same run, which is alike on all machines. */
  heldTime: { atMost: 1.1 },
  /** What a context and TLS add to a command of the full CLI, relative to the fast path. */
  contextAndTls: { atMost: 1.5 },
  /** The executable's time at 30 ms of latency, and the round trips on both runtimes. */
  latency: { read: { atMost: 1 }, write: { atMost: 1.1 }, roundTrips: { atMost: 1 } },
  /** The time of 40 logins, 8 at once. */
  logins: { atMost: 1.2 },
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
  followerKeepAlives: { atLeast: 1 },
  watchers: { created: { atLeast: 1.5 }, events: { atLeast: 1.3 } },
  largePuts: { atLeast: 1.3 },
  mixedLoad: { rate: { atLeast: 1.5 }, p99: { atMost: 1 } },
  /** The duration relative to tsctl's own `snapshot restore`, and the absolute peak memory. */
  salvage: { wall: { atMost: 3 }, peakMebibytes: 300 },
  serverStart: { atMost: 0.19 },
  /** The keys per second relative to `make-mirror`, and absolute limits for lag and memory. */
  mirror: { rate: { atLeast: 5 }, lagMs: 1000, peakMib: 200 },
} as const
