// place.ts: how people name what is in a bucket: s3://BUCKET/NAME, as AWS's own tools do. A name
// that is handed on may say which server has it: s3://BUCKET/NAME?endpoint=http://10.0.0.7:9000.
import type { Files } from '../../platform/files.js'

export interface S3Location {
  readonly bucket: string
  /** Of an object, or of a folder without the slash at its end; empty: the whole bucket. */
  readonly name: string
  readonly endpoint: string | undefined
}

/** Buckets are no web addresses, although browsers show them as such. */
const awsWebUrlPattern =
  /^https?:\/\/[^/]*\b(amazonaws\.com|console\.aws\.amazon\.com)(\.cn)?(\/|$)/i

/** Undefined: it is on this machine. Throws RangeError, with the reason for a person. */
export function parseS3Location(text: string): S3Location | undefined {
  if (awsWebUrlPattern.test(text)) {
    throw new RangeError(`it is a web address: write s3://BUCKET/NAME, not ${text}`)
  }
  // path.join() leaves one slash of two.
  const [, bucket, rest = ''] = /^s3:\/\/?([^/?]*)(.*)$/is.exec(text) ?? []
  if (bucket === undefined) return undefined
  // What is behind an `@` belongs to the name, or is a moment.
  const [, endpoint] = /\?endpoint=(https?:\/\/[^@]+)/.exec(rest) ?? []
  const name = rest.replace(`?endpoint=${endpoint}`, '').replace(/^\/+|\/+$/g, '')
  // Parts that are dots are lost on the way: an address with them means another one.
  if (/^\w[\w.-]+$/.test(bucket) && !/(^|\/)\.\.?(\/|$)/.test(name))
    return { bucket, name, endpoint }
  throw new RangeError(`no bucket is named: write s3://BUCKET/NAME, not ${text}`)
}

/** `files`, and what is in buckets. Only who names one loads the code for them. */
export function withBuckets(files: Files, loadBucketFiles: () => Promise<Files>): Files {
  const filesFor = async (file: string): Promise<Files> =>
    parseS3Location(file) === undefined ? files : loadBucketFiles()
  const { copyOwner } = files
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
  }
}
