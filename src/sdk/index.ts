// This module is the package's main entry point. It exports the client library, the embedded test
// server, and functions that save, read, verify and restore snapshot files.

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
// The test server. `Faults` injects faults into it, and a `Failure` describes one injected error.
export {
  type ClusterMember,
  type ClusterOptions,
  type Failure,
  type Faults,
  type KeysInput,
  type LoadOptions,
  type RunningCluster,
  type RunningServer,
  type StartOptions,
  startCluster,
  startServer,
} from './test-server/library.js'
