// This module turns the keys below a prefix into environment variables. For the prefix `app`:
//
//     key               variable
//     app/db/host       DB_HOST
//     app/2fa.secret    _2FA_SECRET
//
// It fails unless every key can be converted, because a program might misbehave if it were started
// with a setting missing, or with the value of another key.
import { isUtf8 } from 'node:buffer'
import { quoteGoString } from '../../protocol/etcd/quote.js'
import { childPrefix, directoryRanges, type KeyDirectory } from './key-directory.js'
import { type Source, SourceError } from './source.js'

/**
 * The maximum number of variables. It is more than any program needs, and more than operating
 * systems allow.
 */
const variablesMax = 10_000

/**
 * Keys that map to these names are rejected. The variables control which code runs, so permission
 * to write a key must not be enough to set them.
 */
const reservedNames = /^(PATH|NODE_OPTIONS|BASH_ENV|LD_.*|DYLD_.*)$/

/**
 * Returns the variables for the keys of `directory`. Throws SourceError if a key cannot be a
 * variable, or if two keys map to the same name.
 */
export async function readEnvVariables(
  source: Source,
  directory: KeyDirectory,
): Promise<Map<string, string>> {
  const variables = new Map<string, string>()
  const keyByName = new Map<string, string>()
  for (const range of directoryRanges(directory)) {
    for await (const kvs of source.keyValues(range, { detail: 'values' })) {
      for (const { key, value } of kvs) {
        const name = variableName(key, directory)
        const keyError = (reason: string) => new SourceError(`${quoteGoString(key)} ${reason}`)
        const otherKey = keyByName.get(name)
        if (otherKey !== undefined)
          throw keyError(`and ${quoteGoString(otherKey)} would both be ${name}`)
        if (name === '') throw keyError('has no letter or digit to name a variable by')
        if (reservedNames.test(name))
          throw keyError(`would be ${name}, which controls what code runs`)
        if (!isUtf8(value) || value.includes(0))
          throw keyError('is not text, as a variable must be')
        if (keyByName.size === variablesMax) {
          throw new SourceError(`more than ${variablesMax} keys: name a longer prefix`)
        }
        keyByName.set(name, `${key}`)
        variables.set(name, `${value}`)
      }
    }
  }
  return variables
}

function variableName(key: Buffer, directory: KeyDirectory): string {
  const prefix = childPrefix(directory)
  // For the key that equals the prefix itself, the variable is named after the key's last path
  // segment.
  const isBelow = key.length >= prefix.length
  const separator = `${directory.separator}`
  const path = isBelow ? `${key.subarray(prefix.length)}` : `${key}`.split(separator).at(-1)
  const name = (path ?? '')
    .toUpperCase()
    .replace(/^[^A-Z0-9]+/, '')
    .replace(/[^A-Z0-9]/g, '_')
  return /^\d/.test(name) ? `_${name}` : name
}

/** Formats a variable as a `NAME=value` line for a shell, a .env file or `import`. */
export function formatAssignment([name, value]: readonly [string, string]): string {
  if (/^[\w%+,./:=@-]*$/.test(value)) return `${name}=${value}\n`
  if (!value.includes("'")) return `${name}='${value}'\n`
  return `${name}="${value.replace(/["$\\`]/g, '\\$&')}"\n`
}
