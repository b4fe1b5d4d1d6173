// file-names.ts: how the files of a backup are called: a number that only rises, so that names sort
// in the order of their making, and the time for whoever looks into the folder.
//
//     00000012-20261223T140501Z.db           a snapshot file, as `snapshot save` makes it
//     00000013-20261223T140503Z.changes      what changed from then on
//     00000012-20261223T140501Z.db.keys      the keys of a finished file, in order
import type { StoredFile } from './store.js'

const fileNamePattern = /^(\d{8})-\d{8}T\d{6}Z\.(db|changes|(?:db|changes)\.(keys))$/

export type FileKind = 'db' | 'changes' | 'keys'

export function fileName(sequenceNumber: number, timeMs: number, kind: FileKind): string {
  const timestamp = new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, '')
  return `${String(sequenceNumber).padStart(8, '0')}-${timestamp}.${kind}`
}

/** Undefined for the name of something else. */
export function sequenceNumberOf(name: string): number | undefined {
  const [, digits] = fileNamePattern.exec(name) ?? []
  return digits === undefined ? undefined : Number(digits)
}

export function fileKindOf(name: string): FileKind | undefined {
  const [, , kind, keys = kind] = fileNamePattern.exec(name) ?? []
  return keys as FileKind | undefined
}

/** The file with the keys of another one. */
export const indexFileName = (name: string): string => `${name}.keys`

/** The other one; of any other file its own name. */
export const indexedFileName = (name: string): string => name.replace(/\.keys$/, '')

export const nextSequenceNumber = (files: readonly StoredFile[]): number =>
  1 + Math.max(0, ...files.map(({ name }) => sequenceNumberOf(name) ?? 0))
