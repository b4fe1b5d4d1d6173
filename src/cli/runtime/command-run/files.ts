// This module gives one run of a command its files: local ones, and those at `s3://` paths. The
// code for S3 is loaded when a bucket is first used.

import type { Bucket } from '../../../data/s3/bucket.js'
import { withBuckets } from '../../../data/s3/location.js'
import type { Files } from '../../../platform/files/files.js'
import { once } from '../../../platform/once.js'
import type { CommandContext } from '../../command.js'
import type { ParsedArgs } from '../../command-line/arguments/parse.js'
import type { GlobalOptions } from '../../command-line/flags/global-flags.js'
import type { Io } from '../streams/io.js'

interface RunFilesDeps {
  readonly parsed: ParsedArgs
  readonly signal: AbortSignal
  globals(): GlobalOptions
  warning(text: string): void
}

export function createRunFiles(
  io: Io,
  { parsed, signal, globals, warning }: RunFilesDeps,
): Pick<CommandContext, 'files' | 'openBucket'> {
  const { env, clock, random } = io
  const loadBucketOpener = once(async () => {
    const { createBucketOpener } = await import('../sources/buckets.js')
    const flags = { globals: globals(), explicitFlags: parsed.explicitFlags }
    const host = { env, files: io.files, clock, random, warning }
    return createBucketOpener(host, flags, signal)
  })
  const bucket = async (name: string, endpoint?: string): Promise<Bucket> =>
    (await loadBucketOpener())(name, endpoint)
  const loadBucketFiles = once(async (): Promise<Files> => {
    const { BucketFiles } = await import('../../../data/s3/files.js')
    return new BucketFiles({ files: io.files, random, bucket })
  })
  return { files: withBuckets(io.files, loadBucketFiles), openBucket: bucket }
}
