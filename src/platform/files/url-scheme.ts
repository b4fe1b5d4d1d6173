// This module recognizes a URL where a path is expected. The file system would take `gs://bucket`
// for a folder named `gs:`, and a backup would silently stay on the local disk.
import { withoutUserInfo } from '../user-info.js'

/** Returns the scheme of `SCHEME://…` in lower case. A single letter is a Windows drive. */
export const urlSchemeOf = (text: string): string | undefined =>
  /^([a-z][a-z\d+.-]+):\/\//i.exec(text)?.[1]?.toLowerCase()

/** Returns whether `text` is meant for S3. `parseS3Location()` checks the rest of the URL. */
export const isBucketPath = (text: string): boolean => /^s3:/i.test(text)

/** Throws RangeError if one of `paths` is a URL. The library supports only local files. */
export function requireLocalPaths(...paths: readonly (string | undefined)[]): void {
  const url = paths.find((path) => path !== undefined && urlSchemeOf(path) !== undefined)
  if (url !== undefined)
    throw new RangeError(`${withoutUserInfo(url)} is a URL, but a local path is required`)
}
