// This module parses S3 URLs of the form `s3://BUCKET/NAME`, as used by the AWS tools, and routes
// file operations on them to S3. URLs that tsctl builds internally may also name the server:
// `s3://BUCKET/NAME?endpoint=http://10.0.0.7:9000`, followed by `&virtual-hosted` if it
// expects the bucket in the host name.
import type { Files } from '../../platform/files/files.js'
import { urlSchemeOf } from '../../platform/files/url-scheme.js'
import { InvalidDataError } from '../../platform/operating-error.js'
import { withoutUserInfo } from '../../platform/user-info.js'

export interface S3Location {
  readonly bucket: string
  /** The object name, or a folder name without the trailing slash. Empty for the whole bucket. */
  readonly objectName: string
  /** Whether the name was written with a trailing slash, which selects a folder over an object. */
  readonly hasTrailingSlash: boolean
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
 * Recognizes AWS web addresses, which users may copy from a browser. They are rejected with a hint
 * to use an `s3://` URL.
 */
export const isAwsWebUrl = (text: string): boolean =>
  /^https?:\/\/[^/]*\b(amazonaws\.com|console\.aws\.amazon\.com)(\.cn)?(\/|$)/i.test(text)

/**
 * Returns whether this is a directory bucket (S3 Express One Zone), for which AWS reserves the
 * suffix. Such a bucket lists only whole folders, and a backup needs listings by any prefix.
 */
export const isDirectoryBucket = (bucket: string): boolean => bucket.endsWith('--x-s3')

/** Says how to reach the storage that a URL with another scheme than `s3` names. */
function adviceForScheme(scheme: string): string {
  const viaS3 = (endpoint: string): string => `use s3://BUCKET/NAME with --s3-endpoint ${endpoint}`
  if (/^gc?s$/.test(scheme)) return `${viaS3('https://storage.googleapis.com')} and an HMAC key`
  if (scheme === 'r2') return viaS3('https://ACCOUNT.r2.cloudflarestorage.com')
  if (scheme === 'b2') return viaS3('https://s3.REGION.backblazeb2.com')
  if (scheme === 'oss') return viaS3('https://oss-REGION.aliyuncs.com --s3-virtual-hosted')
  if (/^(az|azblob|azure|abs|abfss?|wasbs?)$/.test(scheme)) {
    return `Azure has no S3 interface, so use a local path, or ${viaS3('URL')} of an S3 gateway`
  }
  if (scheme === 'file') return 'use the path without file://'
  return `use a local path, or if the provider has an S3 interface, ${viaS3('URL')}`
}

/**
 * Parses an S3 URL, or returns undefined for a local path.
 * @throws InvalidDataError with a message for the user if the URL is invalid or has another scheme
 */
export function parseS3Location(text: string): S3Location | undefined {
  if (isAwsWebUrl(text)) {
    // The query of a presigned URL has a signature and a session token.
    const shown = withoutUserInfo(text).replace(/\?.*/s, '')
    throw new InvalidDataError(
      `web addresses are not supported: use s3://BUCKET/NAME, not ${shown}`,
    )
  }
  const scheme = urlSchemeOf(text)
  if (scheme !== undefined && scheme !== 's3') {
    throw new InvalidDataError(`${scheme}:// URLs are not supported: ${adviceForScheme(scheme)}`)
  }
  // Accept a single slash too, because `path.join()` collapses the two.
  const [, bucket, rest = ''] = /^s3:\/\/?([^/?]*)(.*)$/is.exec(text) ?? []
  if (bucket === undefined) return undefined
  // Other tools accept `s3://KEY:SECRET@BUCKET`. The secret may contain a slash.
  if (/^[^@]*:/.test(bucket)) {
    const advice =
      'use s3://BUCKET/NAME with --s3-endpoint, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY'
    throw new InvalidDataError(`invalid S3 URL: it cannot have a port or credentials; ${advice}`)
  }
  // The endpoint ends at an `@`, because a suffix such as `@14:05`, which selects a point in time
  // of a backup, may follow it. The suffix stays part of the object name.
  const [, endpoint] = /\?endpoint=(https?:\/\/[^@]+)/.exec(rest) ?? []
  const urlPath = rest.replace(`?endpoint=${endpoint}`, '')
  const name = urlPath.replace(/^\/+|\/+$/g, '')
  // Reject `.` and `..` segments, because URL normalization would make them refer to a different
  // object.
  if (/^\w[\w.-]+$/.test(bucket) && !/(^|\/)\.\.?(\/|$)/.test(name))
    return { bucket, objectName: name, hasTrailingSlash: urlPath.endsWith('/'), endpoint }
  throw new InvalidDataError(`invalid S3 URL: use s3://BUCKET/NAME, not ${text}`)
}

/**
 * Wraps `files` so that `s3://` paths go to S3. The S3 code is loaded lazily, when the first such
 * path is used. Every operation refuses a URL with another scheme.
 */
export function withBuckets(files: Files, loadBucketFiles: () => Promise<Files>): Files {
  const filesFor = async (file: string): Promise<Files> =>
    parseS3Location(file) === undefined ? files : loadBucketFiles()
  return {
    // The optional operations exist only for local files.
    ...files,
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
  }
}
