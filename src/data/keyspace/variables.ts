// variables.ts: the keys of a level as variables of a program's environment:
//
//     below `app`:  app/db/host  is  DB_HOST        app/2fa.secret  is  _2FA_SECRET
//
// All or nothing: a program that lacks one of its settings, or has that of another key, does harm.
import { isUtf8 } from 'node:buffer'
import { quoted } from '../../protocol/etcd/quote.js'
import { basis, type Level, rangesOf } from './level.js'
import { type Source, SourceError } from './source.js'

/** More than any program has, and than systems let it have. */
const variablesMax = 10_000

/** What decides which code runs is not for whoever may write a key. */
const reserved = /^(PATH|NODE_OPTIONS|BASH_ENV|LD_.*|DYLD_.*)$/

/** @throws SourceError for a key that cannot be one, or that has the name of another */
export async function variablesOf(source: Source, level: Level): Promise<Map<string, string>> {
  const variables = new Map<string, string>()
  const keys = new Map<string, string>()
  for (const range of rangesOf(level)) {
    for await (const pairs of source.pairs(range, { detail: 'values' })) {
      for (const { key, value } of pairs) {
        const name = variableName(key, level)
        const refuse = (why: string) => new SourceError(`${quoted(key)} ${why}`)
        const other = keys.get(name)
        if (other !== undefined) throw refuse(`and ${quoted(other)} would both be ${name}`)
        if (name === '') throw refuse('has no letter or digit to name a variable by')
        if (reserved.test(name)) throw refuse(`would be ${name}, which decides what code runs`)
        if (!isUtf8(value) || value.includes(0)) throw refuse('is not text, as a variable must be')
        if (keys.size === variablesMax) {
          throw new SourceError(`more than ${variablesMax} keys: name a longer prefix`)
        }
        keys.set(name, `${key}`)
        variables.set(name, `${value}`)
      }
    }
  }
  return variables
}

function variableName(key: Buffer, level: Level): string {
  const start = basis(level)
  // The key that is called like the level has its last name.
  const isBelow = key.length >= start.length
  const separator = `${level.separator}`
  const path = isBelow ? `${key.subarray(start.length)}` : `${key}`.split(separator).at(-1)
  const name = (path ?? '')
    .toUpperCase()
    .replace(/^[^A-Z0-9]+/, '')
    .replace(/[^A-Z0-9]/g, '_')
  return /^\d/.test(name) ? `_${name}` : name
}

/** A line for a shell, a file of variables, or `import`. */
export function assignment([name, value]: readonly [string, string]): string {
  if (/^[\w%+,./:=@-]*$/.test(value)) return `${name}=${value}\n`
  if (!value.includes("'")) return `${name}='${value}'\n`
  return `${name}="${value.replace(/["$\\`]/g, '\\$&')}"\n`
}
