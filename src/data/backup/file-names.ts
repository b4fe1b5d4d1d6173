// file-names.ts: how the files of a backup are called: a number that only rises, so that names sort
// in the order of their making, and the time for whoever looks into the folder.
//
//     00000012-20261223T140501Z.db           a snapshot file, as `snapshot save` makes it
//     00000013-20261223T140503Z.changes      what changed from then on
//     00000012-20261223T140501Z.db.keys      the keys of a finished file, in order
import type { StoredFile } from './store.js'

const pattern = /^(\d{8})-\d{8}T\d{6}Z\.(db|changes|(?:db|changes)\.(keys))$/

export type FileKind = 'db' | 'changes' | 'keys'

export function fileName(number: number, time: number, kind: FileKind): string {
  const stamp = new Date(time).toISOString().replace(/[-:]|\.\d+/g, '')
  return `${String(number).padStart(8, '0')}-${stamp}.${kind}`
}

/** Undefined for the name of something else. */
export function numberOf(name: string): number | undefined {
  const [, digits] = pattern.exec(name) ?? []
  return digits === undefined ? undefined : Number(digits)
}

export function kindOf(name: string): FileKind | undefined {
  const [, , kind, keys = kind] = pattern.exec(name) ?? []
  return keys as FileKind | undefined
}

/** The file with the keys of another one. */
export const keysName = (name: string): string => `${name}.keys`

/** The other one; of any other file its own name. */
export const indexedName = (name: string): string => name.replace(/\.keys$/, '')

export const nextNumber = (files: readonly StoredFile[]): number =>
  1 + Math.max(0, ...files.map(({ name }) => numberOf(name) ?? 0))
