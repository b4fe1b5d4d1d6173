// This module opens the buckets of one command run with the settings from the --s3-* flags. It
// loads the AWS SDK, so it is imported when the first s3:// URL is used.

import { type Bucket, openBucket } from '../../../data/s3/bucket.js'
import { isDirectoryBucket, parseServerQuery } from '../../../data/s3/location.js'
import {
  type BucketOptions,
  type Encryption,
  loadBucketSettings,
} from '../../../data/s3/settings.js'
import { onceForEach } from '../../../platform/once.js'
import { type CommandContext, UsageError } from '../../command.js'
import type { GlobalOptions } from '../../command-line/flags/global-flags.js'

type S3Globals = Pick<GlobalOptions, 's3Endpoint' | 's3VirtualHosted' | 's3Sse' | 's3KmsKey'>

interface BucketFlags {
  readonly globals: S3Globals
  /** The names of the flags on the command line. */
  readonly explicitFlags: ReadonlySet<string>
}

/** Returns a function that opens each bucket once, so that it fetches credentials once. */
export function createBucketOpener(
  host: Pick<CommandContext, 'env' | 'files' | 'clock' | 'random' | 'warning'>,
  flags: BucketFlags,
  stopSignal?: AbortSignal,
): CommandContext['openBucket'] {
  const buckets = new Map<string, Bucket>()
  const warn = onceForEach((text: string) => host.warning(`warning: ${text}`))
  const { env, files, clock, random } = host
  const deps = { env, files, clock, random, warn }
  return async (name, endpoint) => {
    if (isDirectoryBucket(name)) warn(`s3://${name} is a directory bucket, which is not supported`)
    const options = bucketOptions(flags, endpoint)
    const key = JSON.stringify([name, options])
    const bucket =
      buckets.get(key) ??
      openBucket(name, { ...(await loadBucketSettings(deps, options)), stopSignal })
    buckets.set(key, bucket)
    return bucket
  }
}

/** `urlEndpoint` is the server that the URL names, as the URL of a context's backup does. */
export function bucketOptions(
  { globals, explicitFlags }: BucketFlags,
  urlEndpoint: string | undefined,
): BucketOptions {
  const encryption = parseEncryption(globals)
  if (!urlEndpoint || explicitFlags.has('s3-endpoint')) {
    return { endpoint: globals.s3Endpoint, isVirtualHosted: globals.s3VirtualHosted, encryption }
  }
  const { endpoint, isVirtualHosted } = parseServerQuery(urlEndpoint)
  // The context in effect may name another server, whose style does not apply to this one.
  const usesFlag = endpoint === globals.s3Endpoint || explicitFlags.has('s3-virtual-hosted')
  return {
    endpoint,
    isVirtualHosted: usesFlag ? globals.s3VirtualHosted : isVirtualHosted,
    encryption,
  }
}

function parseEncryption({ s3Sse, s3KmsKey }: S3Globals): Encryption | undefined {
  if (s3KmsKey === '') return s3Sse === '' ? undefined : { algorithm: s3Sse }
  if (s3Sse === 'AES256') throw new UsageError('--s3-kms-key needs --s3-sse aws:kms, not AES256')
  return { algorithm: s3Sse || 'aws:kms', kmsKeyId: s3KmsKey }
}
