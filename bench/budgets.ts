// This module defines tsctl's performance goals, which `npm run bench` prints beside the results.
// Most rows are "held": they may be a tenth worse than the last release in the same run, because
// ratios to etcd's programs differ by a third between machines. The other goals are such ratios,
// to version 3.7. The manual gives only the measured figures.

export const budgets = {
  heldTime: { atMost: 1.1 },
  heldRate: { atLeast: 0.9 },
  /** The executable's time for a short command on loopback, without TLS, a context or a login. */
  shortCommands: { oneKey: { atMost: 0.9 }, others: { atMost: 1.3 } },
  /** The executable's `put --set`, relative to `etcdctl get | jq | etcdctl put`. */
  putSet: { atMost: 0.5 },
  /**
   * `get --prefix` of the package on another Node than its builder's, relative to the later runs of
   * the last release that had no cache in the user's folder.
   */
  userCache: { release: '6eb7df21', firstRun: { atMost: 1.2 }, laterRuns: { atMost: 0.8 } },
  /** What a context and TLS add to a command of the full CLI, relative to the fast path. */
  contextAndTls: { atMost: 1.5 },
  /** The executable's time at 30 ms of latency, and the round trips on both runtimes. */
  latency: {
    read: { atMost: 1 },
    write: { atMost: 1.1 },
    /** It has etcdctl's round trips, so the longer start of the full CLI shows. */
    fullCliWrite: { atMost: 1.3 },
    /** Checking the password takes the server as long as all round trips, for both programs. */
    withLogin: { atMost: 1.1 },
    roundTrips: { atMost: 1 },
  },
  /** Large outputs of the executable. A table is compared with etcdctl's simple format. */
  formats: {
    watchCost: { atMost: 0.7 },
    watchTableCost: { atMost: 2.5 },
    getTableMemory: { atMost: 1 },
  },
  /** The executable's processor time, relative to etcdctl alone or with jq, sort and the like. */
  reports: {
    table: { atMost: 0.9 },
    yaml: { atMost: 0.8 },
    /** CSV, JSON lines and an export. */
    lines: { atMost: 0.6 },
    largeValues: { atMost: 0.9 },
    /** Tables of 2,000 values, of which loading string-width takes a large part. */
    rightToLeftTable: { atMost: 1.2 },
    markedTextTable: { atMost: 2.5 },
    emojiTable: { atMost: 1.6 },
    history: { atMost: 1 },
    historyTable: { atMost: 1.4 },
    watchTable: { atMost: 1 },
    fieldTable: { atMost: 0.33 },
    sort: { atMost: 0.5 },
    /** --where, a top ten and --count-by, which read many rows and print few. */
    fewRows: { atMost: 0.25 },
    fewRowsPeakMib: { get: 100, history: 120 },
  },
  /** A sort of text relative to the last release, which did not read the numbers in it. */
  textSortTime: { atMost: 1.7 },
  /** The processor time of a watch that receives one event in each response. */
  liveWatch: {
    executable: { burst: { atMost: 0.9 }, steady: { atMost: 0.75 } },
    node: { burst: { atMost: 1.5 }, steady: undefined },
  },
  /** The executable as three members with TLS, under etcd's benchmark tool. */
  threeMembers: {
    requests: { cost: { atMost: 0.55 } },
    streams: { rate: { atLeast: 1.5 }, cost: { atMost: 0.55 } },
    largePuts: { cost: { atMost: 1 } },
  },
  /** The processor time of `watch -- true` to a bare loop of spawns, and a terminal to a pipe. */
  watchExec: { pipe: { atMost: 1.3 }, terminal: { atMost: 1.1 } },
  /** An agent a week after its snapshot relative to a new one, and a reader after a year. */
  agedBackup: { memory: { atMost: 1.3 }, idleCost: { atMost: 2 }, readerMib: 200 },
  salvagePeakMebibytes: 300,
  /** The keys per second relative to `make-mirror`, and absolute limits for lag and memory. */
  mirror: { rate: { atLeast: 5 }, lagMs: 1000, peakMib: 200 },
} as const
