// Builds the settings of a bucket for tests.
import { CredentialCache } from '../../../src/data/s3/credential-cache.js'
import type { CredentialSource } from '../../../src/data/s3/credential-sources.js'
import { createCredentials, type PlainCredentials } from '../../../src/data/s3/credentials.js'
import { type BucketOptions, loadBucketSettings } from '../../../src/data/s3/settings.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { systemRandom } from '../../../src/platform/random.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'

/** The delays of this clock are 1,000 times shorter, so that retries take no time. */
const fastClock: Clock = {
  ...systemClock,
  after: (delayMs, callback) => systemClock.after(delayMs / 1000, callback),
}

export const madeUpKeys = { AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'secret' }

/** The variables in `deps.env` are added to those that keep the suite away from AWS. */
export function testSettings(
  deps: Partial<Parameters<typeof loadBucketSettings>[0]>,
  options?: BucketOptions,
) {
  const env = { AWS_EC2_METADATA_DISABLED: 'true', HOME: '/nonexistent', ...deps.env }
  const defaults = { files: systemFiles, clock: fastClock, random: systemRandom }
  return loadBucketSettings({ ...defaults, ...deps, env }, options)
}

export const credentialsOf = (kind: CredentialSource['kind'], keys: PlainCredentials) =>
  new CredentialCache({ kind, fetch: async () => createCredentials(keys) }, systemClock)
