// variables.ts: the keys of a level as variables of a program's environment:
//
//     below `app`:  app/db/host  is  DB_HOST        app/2fa.secret  is  _2FA_SECRET
//
// All or nothing: a program that lacks one of its settings, or has that of another key, does harm.
import { isUtf8 } from 'node:buffer'
import { quoteGoString } from '../../protocol/etcd/quote.js'
import { childPrefix, directoryRanges, type KeyDirectory } from './key-directory.js'
import { type Source, SourceError } from './source.js'

/** More than any program has, and than systems let it have. */
const variablesMax = 10_000

/** What decides which code runs is not for whoever may write a key. */
const reservedNames = /^(PATH|NODE_OPTIONS|BASH_ENV|LD_.*|DYLD_.*)$/

/** @throws SourceError for a key that cannot be one, or that has the name of another */
export async function readEnvVariables(
  source: Source,
  directory: KeyDirectory,
): Promise<Map<string, string>> {
  const variables = new Map<string, string>()
  const keyByName = new Map<string, string>()
  for (const range of directoryRanges(directory)) {
    for await (const kvs of source.pairs(range, { detail: 'values' })) {
      for (const { key, value } of kvs) {
        const name = variableName(key, directory)
        const keyError = (reason: string) => new SourceError(`${quoteGoString(key)} ${reason}`)
        const otherKey = keyByName.get(name)
        if (otherKey !== undefined)
          throw keyError(`and ${quoteGoString(otherKey)} would both be ${name}`)
        if (name === '') throw keyError('has no letter or digit to name a variable by')
        if (reservedNames.test(name))
          throw keyError(`would be ${name}, which decides what code runs`)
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
  // The key that is called like the level has its last name.
  const isBelow = key.length >= prefix.length
  const separator = `${directory.separator}`
  const path = isBelow ? `${key.subarray(prefix.length)}` : `${key}`.split(separator).at(-1)
  const name = (path ?? '')
    .toUpperCase()
    .replace(/^[^A-Z0-9]+/, '')
    .replace(/[^A-Z0-9]/g, '_')
  return /^\d/.test(name) ? `_${name}` : name
}

/** A line for a shell, a file of variables, or `import`. */
export function formatAssignment([name, value]: readonly [string, string]): string {
  if (/^[\w%+,./:=@-]*$/.test(value)) return `${name}=${value}\n`
  if (!value.includes("'")) return `${name}='${value}'\n`
  return `${name}="${value.replace(/["$\\`]/g, '\\$&')}"\n`
}
