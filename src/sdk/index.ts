// index.ts: the package's main door: the client for programs, whole; a server of their own; and
// snapshot files, to be read, checked and restored without any server.

export {
  CorruptionError,
  type RestoredMember,
  type RestoreOptions,
  restoreSnapshot,
  type SavedSnapshot,
  SnapshotError,
  type SnapshotHashKv,
  type SnapshotReport,
  type SnapshotStatus,
  saveSnapshot,
  snapshotHashKv,
  snapshotRange,
  snapshotStatus,
  verifySnapshot,
} from '../data/snapshot/public-api.js'
export * from './client/client.js'
export {
  type ClusterMember,
  type ClusterOptions,
  type Failure,
  type Faults,
  type RunningCluster,
  type RunningServer,
  type StartOptions,
  startCluster,
  startServer,
} from './test-server/library.js'
