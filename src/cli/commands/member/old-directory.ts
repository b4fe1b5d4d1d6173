// This module handles the --data-dir of `member replace`: it checks before any change that the
// directory is that of the replaced member, and empties it afterwards.
import path from 'node:path'
import { readOldMember } from '../../../data/recovery/replace/old-member.js'
import { checkCanSetAside, setMemberAside } from '../../../data/recovery/replace/replace.js'
import type { MemberDirs } from '../../../data/recovery/replace/replacement.js'
import type { Files } from '../../../platform/files/files.js'
import type { MemberRecord } from '../../../storage/schema.js'
import type { CommandContext } from '../../command.js'
import { confirmingStopped } from '../defrag/offline.js'

export interface OldDirectory extends MemberDirs {
  /** The member to which the files belong. It is undefined if they do not tell. */
  readonly owner: MemberRecord | undefined
  /** Moves the files into a dated folder, and prints where they are. */
  setAside(): Promise<void>
}

/** Throws if the directory does not exist, or is in use. */
export async function openOldDirectory(
  ctx: CommandContext,
  dirs: MemberDirs,
): Promise<OldDirectory> {
  const { files, clock } = ctx
  const deps = await confirmingStopped(ctx, async (assumesStopped) => {
    await checkCanSetAside(dirs, { files, clock, assumesStopped })
    return { files, clock, assumesStopped }
  })
  return {
    ...dirs,
    owner: await findOwner(dirs, files),
    async setAside() {
      for (const keptPath of await setMemberAside(dirs, deps))
        ctx.writeStderr(`the old files are kept in ${keptPath}\n`)
    },
  }
}

/** After an earlier run, the files are in the newest dated folder. */
async function findOwner({ dataDir, walDir }: MemberDirs, files: Files) {
  const kept = (await files.list(dataDir)).filter((name) => /^member\.\d/.test(name)).sort()
  for (const name of ['member', ...kept.slice(-1)]) {
    const snapDir = path.join(dataDir, name, 'snap')
    const ownWalDir = name === 'member' && walDir ? walDir : path.join(dataDir, name, 'wal')
    const { cluster } = await readOldMember({ snapDir, walDir: ownWalDir }, files)
    if (cluster?.members.length || cluster?.localRecord) return cluster.localRecord
  }
  return undefined
}
