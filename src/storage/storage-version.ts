// storage-version.ts: which version of etcd the contents of a database are for. Since 3.6 the
// database says it; before there was no such field. An older etcd does not open a newer one, as it
// could misread what it does not know.

import type { Files } from '../platform/files.js'
import { clusterVersion } from '../protocol/etcd/version.js'
import { type Database, openDatabase } from './bbolt/reader.js'
import { DataDirError } from './errors.js'
import { metaKey } from './schema.js'

export interface Version {
  major: number
  minor: number
}

/** Major and minor of 3.7.0 and the like; undefined for another text. */
export function parseVersion(text: string): Version | undefined {
  const [, major, minor] = /^(\d+)\.(\d+)\.\d+$/.exec(text) ?? []
  return major === undefined ? undefined : { major: Number(major), minor: Number(minor) }
}

/** The newest whose storage this build knows. */
export const supportedStorageVersion: Version = parseVersion(clusterVersion) ?? {
  major: 3,
  minor: 0,
}

/** Undefined: it notes none, as up to 3.5. */
export async function readStorageVersion(database: Database): Promise<Version | undefined> {
  const text = await database.get('meta', metaKey.storageVersion)
  return text === undefined ? undefined : parseVersion(text.toString())
}

/** Why this build does not know storage of the version, in etcd's words; undefined: it does. */
export function unsupportedStorageReason({ major, minor }: Version): string | undefined {
  if (major !== supportedStorageVersion.major)
    return 'changing major storage version is not supported'
  return minor <= supportedStorageVersion.minor
    ? undefined
    : `version "${major}.${minor}.0" is not supported`
}

/** @throws DataDirError for the database of a newer etcd */
export async function checkStorageVersion(file: string, files: Files): Promise<void> {
  await using database = await openDatabase(file, { files })
  const version = await readStorageVersion(database)
  const reason = version && unsupportedStorageReason(version)
  if (!version || reason === undefined) return
  const { major, minor } = version
  throw new DataDirError(
    `${file} was written by a newer etcd: ${reason}; ` +
      `start etcd ${major}.${minor} on it, or downgrade the cluster there first`,
  )
}
