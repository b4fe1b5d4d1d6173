// errors.ts: what storage refuses. A CorruptionError means that bytes on disk are not what was
// written there and nothing was repaired; a DataDirError means that the directory as a whole
// cannot be used as it stands. Both messages are one line, fit to be shown to a person.

/** `wal 0000-0000.wal at 4096: checksum 1a2b, expected 3c4d`: what `what` describes is damaged. */
export class CorruptionError extends Error {
  /** Path of the damaged file. */
  readonly file: string
  /** Byte offset at which reading stopped making sense. */
  readonly offset: number
  readonly expected: string
  readonly found: string

  constructor(what: string, where: Omit<CorruptionError, keyof Error>, cause?: unknown) {
    const { file, offset, expected, found } = where
    super(`${what} ${file} at ${offset}: ${found}, expected ${expected}`, { cause })
    this.name = 'CorruptionError'
    this.file = file
    this.offset = offset
    this.expected = expected
    this.found = found
  }
}

/** The data directory cannot be used: foreign, in use, unwritable, or with a part missing. */
export class DataDirError extends Error {
  override readonly name = 'DataDirError'
}

/** The log stopped accepting writes after an I/O error; only opening it anew helps. */
export class WalBrokenError extends Error {
  override readonly name = 'WalBrokenError'
}

/** There is no room for a write. Nothing of it was kept, so it may be tried again later. */
export class NoSpaceError extends Error {
  override readonly name = 'NoSpaceError'
  readonly code = 'ENOSPC'
}

/** What the system has against a directory: it is read-only, belongs to somebody else, is full. */
export function toDataDirError(action: string, dir: string, cause: unknown): DataDirError {
  if (cause instanceof DataDirError) return cause
  const reason = cause instanceof Error ? cause.message : String(cause)
  return new DataDirError(`cannot ${action} directory "${dir}": ${reason}`, { cause })
}
