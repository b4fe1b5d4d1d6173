// This module parses S3 URLs of the form `s3://BUCKET/NAME`, as used by the AWS tools, and routes
// file operations on them to S3. URLs that tsctl builds internally may also name the server:
// `s3://BUCKET/NAME?endpoint=http://10.0.0.7:9000`, followed by `&virtual-hosted` if it
// expects the bucket in the host name.
import type { Files } from '../../platform/files.js'

export interface S3Location {
  readonly bucket: string
  /** The object name, or a folder name without the trailing slash. Empty for the whole bucket. */
  readonly objectName: string
  /** The text after `?endpoint=`, which `parseServerQuery` splits. */
  readonly endpoint: string | undefined
}

interface S3Server {
  readonly endpoint: string
  readonly isVirtualHosted: boolean
}

const virtualHostedSuffix = '&virtual-hosted'

export const formatServerQuery = ({ endpoint, isVirtualHosted }: S3Server): string =>
  `?endpoint=${endpoint}${isVirtualHosted ? virtualHostedSuffix : ''}`

export const parseServerQuery = (text: string): S3Server => ({
  endpoint: text.replace(virtualHostedSuffix, ''),
  isVirtualHosted: text.endsWith(virtualHostedSuffix),
})

/**
 * Matches AWS web addresses, which users may copy from a browser. They are rejected with a hint to
 * use an `s3://` URL.
 */
const awsWebUrlPattern =
  /^https?:\/\/[^/]*\b(amazonaws\.com|console\.aws\.amazon\.com)(\.cn)?(\/|$)/i

/**
 * Parses an S3 URL, or returns undefined for a local path.
 * @throws RangeError with a message for the user if the URL is invalid
 */
export function parseS3Location(text: string): S3Location | undefined {
  if (awsWebUrlPattern.test(text)) {
    throw new RangeError(`web addresses are not supported: use s3://BUCKET/NAME, not ${text}`)
  }
  // Accept a single slash too, because `path.join()` collapses the two.
  const [, bucket, rest = ''] = /^s3:\/\/?([^/?]*)(.*)$/is.exec(text) ?? []
  if (bucket === undefined) return undefined
  // The endpoint ends at an `@`, because a suffix such as `@14:05`, which selects a point in time
  // of a backup, may follow it. The suffix stays part of the object name.
  const [, endpoint] = /\?endpoint=(https?:\/\/[^@]+)/.exec(rest) ?? []
  const name = rest.replace(`?endpoint=${endpoint}`, '').replace(/^\/+|\/+$/g, '')
  // Reject `.` and `..` segments, because URL normalization would make them refer to a different
  // object.
  if (/^\w[\w.-]+$/.test(bucket) && !/(^|\/)\.\.?(\/|$)/.test(name))
    return { bucket, objectName: name, endpoint }
  throw new RangeError(`invalid S3 URL: use s3://BUCKET/NAME, not ${text}`)
}

/**
 * Wraps `files` so that `s3://` paths go to S3. The S3 code is loaded lazily, when the first such
 * path is used.
 */
export function withBuckets(files: Files, loadBucketFiles: () => Promise<Files>): Files {
  const filesFor = async (file: string): Promise<Files> =>
    parseS3Location(file) === undefined ? files : loadBucketFiles()
  const { copyOwner, locks } = files
  return {
    open: async (file, mode) => (await filesFor(file)).open(file, mode),
    readFile: async (file) => (await filesFor(file)).readFile(file),
    list: async (dir) => (await filesFor(dir)).list(dir),
    exists: async (file) => (await filesFor(file)).exists(file),
    stat: async (file) => (await filesFor(file)).stat(file),
    realPath: async (file) => (await filesFor(file)).realPath(file),
    makeDir: async (dir) => (await filesFor(dir)).makeDir(dir),
    rename: async (from, to) => (await filesFor(to)).rename(from, to),
    remove: async (file) => (await filesFor(file)).remove(file),
    syncDir: async (dir) => (await filesFor(dir)).syncDir(dir),
    ...(copyOwner && { copyOwner: copyOwner.bind(files) }),
    ...(locks && { locks }),
  }
}
