// This module writes and verifies SHA256SUMS, in the format of `sha256sum`. Every step verifies it,
// so the files that are published are the ones that were tested.
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'

const listName = 'SHA256SUMS'

/** @type {(file: string) => string} */
export const checksumOf = (file) => createHash('sha256').update(fs.readFileSync(file)).digest('hex')

/** @type {(folder: string) => string[]} */
function checksumLines(folder) {
  const names = fs.readdirSync(folder).filter((name) => name !== listName)
  return names.sort().map((name) => `${checksumOf(path.join(folder, name))}  ${name}`)
}

/** @param {string} folder */
export function writeChecksums(folder) {
  fs.writeFileSync(path.join(folder, listName), `${checksumLines(folder).join('\n')}\n`)
}

/** @param {string} folder */
export function verifyChecksums(folder) {
  const listed = fs.readFileSync(path.join(folder, listName), 'utf8').trimEnd().split('\n')
  const actual = checksumLines(folder)
  const line = [...listed, ...actual].find((it) => listed.includes(it) !== actual.includes(it))
  if (line === undefined) return
  throw new Error(`${line.replace(/^\w+ +/, '')} was changed, added or removed after the build`)
}
