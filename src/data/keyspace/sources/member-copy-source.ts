// This module downloads a snapshot of one running member and opens it as a `Source`. It is used to
// inspect the old revisions that a member still stores, which only its database file shows. The
// copy is kept in a temporary directory, which is removed when the source is closed.
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Connection } from '../../../connection/connection.js'
import type { Files } from '../../../platform/files/files.js'
import { saveSnapshot } from '../../snapshot/file/save.js'
import { openSnapshotSource } from './snapshot-source.js'
import type { Source } from './source.js'

interface MemberCopyDeps {
  /** A connection to that member only. */
  readonly connection: Pick<Connection, 'snapshot'>
  readonly files: Files
  readonly random: { bytes(count: number): Buffer }
  /** Aborts the download. */
  readonly signal: AbortSignal
}

/**
 * Downloads and opens the copy. The caller must close the source. Throws SnapshotError, or the
 * error that the member returns.
 */
export async function openMemberCopy({
  connection,
  files,
  random,
  signal,
}: MemberCopyDeps): Promise<Source> {
  const folder = path.join(tmpdir(), `tsctl-copy-${random.bytes(8).toString('hex')}`)
  await files.makeDir(folder)
  try {
    const file = path.join(folder, 'member.db')
    await saveSnapshot(connection.snapshot({ signal, isLent: true }), file, { files })
    const source = await openSnapshotSource({ files }, { path: file })
    const { close } = source
    return Object.assign(source, {
      async close() {
        await close.call(source)
        await files.remove(folder)
      },
    })
  } catch (error) {
    await files.remove(folder)
    throw error
  }
}
