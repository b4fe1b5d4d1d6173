// This module checks a database's storage version, which is the etcd version that its contents are
// written for. Databases have recorded it since etcd 3.6. An older etcd refuses to open a newer
// database, because it could misinterpret data that it does not support.

import type { Files } from '../platform/files/files.js'
import { clusterVersion } from '../protocol/etcd/version.js'
import { type Database, openDatabase } from './bbolt/reader.js'
import { DataDirError } from './errors.js'
import { metaKey } from './schema.js'

export interface Version {
  major: number
  minor: number
}

/**
 * Parses the major and minor parts of a version such as 3.7.0. Returns undefined for any other
 * text.
 */
export function parseVersion(text: string): Version | undefined {
  const [, major, minor] = /^(\d+)\.(\d+)\.\d+$/.exec(text) ?? []
  return major === undefined ? undefined : { major: Number(major), minor: Number(minor) }
}

/** The newest storage version that this build supports. */
export const supportedStorageVersion: Version = parseVersion(clusterVersion) ?? {
  major: 3,
  minor: 0,
}

/**
 * Returns the storage version of the database, or undefined if it records none, as in etcd up to
 * 3.5.
 */
export async function readStorageVersion(database: Database): Promise<Version | undefined> {
  const text = await database.get('meta', metaKey.storageVersion)
  return text === undefined ? undefined : parseVersion(text.toString())
}

/**
 * Returns etcd's error message if this build does not support the storage version, and undefined if
 * it does.
 */
export function unsupportedStorageReason({ major, minor }: Version): string | undefined {
  if (major !== supportedStorageVersion.major)
    return 'changing major storage version is not supported'
  return minor <= supportedStorageVersion.minor
    ? undefined
    : `version "${major}.${minor}.0" is not supported`
}

/**
 * Checks that this build supports the storage version of the database in `file`.
 * @throws DataDirError if a newer etcd wrote the database.
 */
export async function checkStorageVersion(file: string, files: Files): Promise<void> {
  await using database = await openDatabase(file, { files })
  const version = await readStorageVersion(database)
  const reason = version && unsupportedStorageReason(version)
  if (!version || reason === undefined) return
  const { major, minor } = version
  throw new DataDirError(
    `${file} was written by a newer etcd: ${reason}; use etcd ${major}.${minor}, ` +
      'or first run that version to downgrade the cluster',
  )
}
