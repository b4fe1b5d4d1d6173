// This module holds the code that is shared by the script that records a release's backup and by
// the tests of that recording.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { type Bucket, openBucket } from '../../src/data/s3/bucket.js'
import { loadBucketSettings } from '../../src/data/s3/settings.js'
import { systemFiles } from '../../src/platform/files/files.js'
import { systemRandom } from '../../src/platform/random.js'
import { systemClock } from '../../src/platform/time/clock.js'
import type { S3Server } from '../support/s3/s3-server.js'

export { unpackArchive } from './archive.js'

export type Layout = 'folder' | 'bucket'

/** The contents of backup.json. */
export interface BackupRecording {
  /**
   * The standard output of each command line. In both keys and values, BACKUP is a placeholder for
   * the location of the backup.
   */
  readonly outputs: Readonly<Record<Layout, Readonly<Record<string, string>>>>
  /** The last revision of the cluster and of both backups. */
  readonly revision: number
  /** The address of the cluster, which the undo files name. */
  readonly endpoint: string
  /** The revisions that the undo files cover, as `rollback --changes` takes them. */
  readonly undoRevisions: string
}

export const bucketUrl = 's3://backups/prod'
export const objectPrefix = 'prod/'

export const s3Env = (s3: S3Server): Record<string, string> => ({
  ...s3.env,
  AWS_ENDPOINT_URL: s3.endpoint,
})

export async function createBucket(s3: S3Server): Promise<Bucket> {
  await s3.createBucket('backups')
  const machine = { env: s3Env(s3), files: systemFiles, clock: systemClock, random: systemRandom }
  return openBucket('backups', await loadBucketSettings(machine))
}

/** Replaces the location of the backup and its age, which differ from run to run. */
export const normalizeOutput = (output: string, { location }: { location: string }): string =>
  output
    .replaceAll(location, 'BACKUP')
    .replace(/"lagSeconds":[\d.]+/, '"lagSeconds":0')
    .replace(/[\d.]+ s ago/, '0 s ago')

export async function packFolder(folder: string, { to }: { to: string }): Promise<void> {
  await promisify(execFile)('tar', ['-czf', to, '-C', folder, '.'])
}
