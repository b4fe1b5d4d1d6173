// copied-source.ts: a member with its old revisions, which only its database tells: a copy of that,
// in a temporary folder that goes away with the source.
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Connection } from '../../connection/connection.js'
import type { Files } from '../../platform/files.js'
import { saveSnapshot } from '../snapshot/save.js'
import { openSnapshotSource } from './snapshot-source.js'
import type { Source } from './source.js'

interface MemberCopyDeps {
  /** To that member alone. */
  readonly connection: Pick<Connection, 'snapshot'>
  readonly files: Files
  readonly random: { bytes(count: number): Buffer }
  /** Ends the copying. */
  readonly signal: AbortSignal
}

/** Whoever asks for it closes it. Throws SnapshotError, and what the member answers. */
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
