// This module is the public API for snapshot files. It binds the snapshot functions to the local
// file system.

import { systemFiles as files } from '../../platform/files.js'
import type { DeepPartial, RangeRequest, RangeResponse } from '../../protocol/etcd/gen/rpc.js'
import { withUnpackedSnapshot } from './compressed.js'
import { snapshotHashKv as hashKv, type SnapshotHashKv } from './hashkv.js'
import type { Progress } from './progress.js'
import { snapshotRange as range } from './range.js'
import {
  type RestoredMember,
  type RestoreOptions,
  restoreSnapshot as restore,
  restoreDefaults,
} from './restore.js'
import {
  type SavedSnapshot,
  type SnapshotBlob,
  type SnapshotTarget,
  saveSnapshot as save,
} from './save.js'
import { type SnapshotStatus, snapshotStatus as status } from './status.js'
import { type SnapshotReport, verifySnapshot as verify } from './verify.js'

export { CorruptionError } from '../../storage/errors.js'
export { SnapshotError } from './errors.js'
export type {
  Progress,
  RestoredMember,
  RestoreOptions,
  SavedSnapshot,
  SnapshotBlob,
  SnapshotHashKv,
  SnapshotReport,
  SnapshotStatus,
  SnapshotTarget,
}

/**
 * Saves the stream from `connection.snapshot()`. A target file is either written completely or not
 * at all.
 */
export const saveSnapshot = (
  blobs: AsyncIterable<SnapshotBlob>,
  target: string | SnapshotTarget,
): Promise<SavedSnapshot> => save(blobs, target, { files })

/**
 * Checks a snapshot file and returns its hash, revision, key count and size, like `etcdutl snapshot
 * status`.
 */
export const snapshotStatus = (
  file: string,
  options: { progress?: Progress } = {},
): Promise<SnapshotStatus> =>
  withUnpackedSnapshot(file, { files }, (unpacked) => status(file, { files: unpacked, ...options }))

/** Checks the digest, pages and records of a snapshot file, and returns the problems found. */
export const verifySnapshot = (
  file: string,
  options: { progress?: Progress } = {},
): Promise<SnapshotReport> =>
  withUnpackedSnapshot(file, { files }, (unpacked) => verify(file, { files: unpacked, ...options }))

/** Returns the hash that the HashKV RPC would return for the data in a snapshot file. */
export const snapshotHashKv = (
  file: string,
  options: { revision?: number } = {},
): Promise<SnapshotHashKv> =>
  withUnpackedSnapshot(file, { files }, (unpacked) => hashKv(file, { files: unpacked, ...options }))

/** Serves a Range request from a snapshot file, at any revision that the file retains. */
export const snapshotRange = (
  file: string,
  request: DeepPartial<RangeRequest>,
): Promise<RangeResponse> => range(file, request, { files })

/**
 * Creates a data directory from a snapshot file. Omitted options have the same defaults as in
 * etcd's tools.
 */
export const restoreSnapshot = (
  file: string,
  options: Partial<RestoreOptions> & { signal?: AbortSignal } = {},
): Promise<RestoredMember> => {
  const { signal, ...rest } = options
  return restore(file, { ...restoreDefaults, ...rest }, { files, ...(signal ? { signal } : {}) })
}
