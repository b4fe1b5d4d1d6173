// This module is the package entry point `tsctl/client`: the etcd client library, without the
// server and the snapshot functions.

export type {
  Connection,
  TlsSettings,
  Watch,
  WatchCreate,
} from '../../connection/connection.js'
export { ConnectionError, type ConnectionErrorCode } from '../../connection/errors.js'
export { EtcdError, type EtcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
export type { Cache, CacheSettings } from './cache.js'
export type { CacheChange } from './cache-subscribers.js'
export type { CallReport } from './call-report.js'
export type { Change } from './change.js'
export type { Changes, WatchSettings } from './changes.js'
export { type ClientOptions, type ConnectOptions, connect } from './connect.js'
export type { Duration } from './duration.js'
export type { Data, Entry } from './entry.js'
export { TimeoutError } from './errors.js'
export { Etcd, type EtcdOptions, type GetJsonSettings } from './etcd.js'
export { type StandardSchema, ValueError } from './json-values.js'
export type { Lease } from './lease.js'
export type { CallSettings, ResponseMetadata } from './link.js'
export type { GetSettings, Keys, ListSettings } from './list.js'
export type { Leadership, Lock, LockSettings, TryLockSettings } from './lock.js'
export type { RegisterSettings, Registration } from './registration.js'
export type { Transacting } from './transact.js'
export type {
  ComparedBy,
  ComparedField,
  OperationResult,
  Operations,
  Transaction,
  TransactionResult,
} from './transaction.js'
export type { DeleteSettings, PutSettings, RetrySettings } from './write.js'
