// This module is the public API for snapshot files. It binds the snapshot functions to the local
// file system.

import { type Files, systemFiles as files } from '../../platform/files/files.js'
import { requireLocalPaths } from '../../platform/files/url-scheme.js'
import type { DeepPartial, RangeRequest, RangeResponse } from '../../protocol/etcd/gen/rpc.js'
import { snapshotHashKv as hashKv, type SnapshotHashKv } from './checks/hashkv.js'
import { type SnapshotStatus, snapshotStatus as status } from './checks/status.js'
import { type SnapshotReport, verifySnapshot as verify } from './checks/verify.js'
import { withUnpackedSnapshot } from './file/compressed.js'
import {
  type SavedSnapshot,
  type SnapshotBlob,
  type SnapshotTarget,
  saveSnapshot as save,
} from './file/save.js'
import { snapshotRange as range } from './keys/range.js'
import {
  type RestoredMember,
  type RestoreOptions,
  restoreSnapshot as restore,
  restoreDefaults,
} from './member/restore.js'
import type { Progress } from './progress.js'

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
export const saveSnapshot = async (
  blobs: AsyncIterable<SnapshotBlob>,
  target: string | SnapshotTarget,
): Promise<SavedSnapshot> => {
  if (typeof target === 'string') requireLocalPaths(target)
  return save(blobs, target, { files })
}

async function withLocalSnapshot<Result>(
  file: string,
  read: (unpacked: Files) => Promise<Result>,
): Promise<Result> {
  requireLocalPaths(file)
  return withUnpackedSnapshot(file, { files }, read)
}

export const snapshotStatus = (
  file: string,
  options: { progress?: Progress } = {},
): Promise<SnapshotStatus> =>
  withLocalSnapshot(file, (unpacked) => status(file, { files: unpacked, ...options }))

export const verifySnapshot = (
  file: string,
  options: { progress?: Progress } = {},
): Promise<SnapshotReport> =>
  withLocalSnapshot(file, (unpacked) => verify(file, { files: unpacked, ...options }))

export const snapshotHashKv = (
  file: string,
  options: { revision?: number } = {},
): Promise<SnapshotHashKv> =>
  withLocalSnapshot(file, (unpacked) => hashKv(file, { files: unpacked, ...options }))

export const snapshotRange = async (
  file: string,
  request: DeepPartial<RangeRequest>,
): Promise<RangeResponse> => {
  requireLocalPaths(file)
  return range(file, request, { files })
}

export const restoreSnapshot = async (
  file: string,
  options: Partial<RestoreOptions> & { signal?: AbortSignal } = {},
): Promise<RestoredMember> => {
  const { signal, ...rest } = options
  requireLocalPaths(file, options.dataDir, options.walDir)
  return restore(file, { ...restoreDefaults, ...rest }, { files, ...(signal ? { signal } : {}) })
}
