// `tsctl snapshot save FOLDER --keep N` saves a snapshot, verifies it, and only then removes the
// oldest ones. `planRotation` decides which; the order of the steps here makes a failure harmless.

import { verifySnapshot } from '../../../../data/snapshot/checks/verify.js'
import { SnapshotError } from '../../../../data/snapshot/errors.js'
import { openRecords } from '../../../../data/snapshot/keys/records.js'
import { planRotation, type SnapshotOrigin } from '../../../../data/snapshot/rotation.js'
import { errorMessage } from '../../../../platform/error-message.js'
import { cancelableFiles } from '../../../../platform/files/cancelable-files.js'
import type { FileHandle } from '../../../../platform/files/files.js'
import { type CommandContext, CommandError } from '../../../command.js'
import { rethrowAsNotSaved } from '../save-error.js'
import { type FolderDeps, openSnapshotFolder, type SnapshotFolder } from './folder.js'

export type RotationDeps = FolderDeps & Pick<CommandContext, 'signal' | 'out'>

export interface SnapshotSender {
  readonly origin: SnapshotOrigin
  download(handle: FileHandle, file: string): Promise<unknown>
}

interface RotationOptions {
  readonly location: string
  readonly keep: number
  openSender(): Promise<SnapshotSender>
}

export async function saveAndRotate(deps: RotationDeps, options: RotationOptions): Promise<void> {
  const { folder, name, plan } = await save(deps, options).catch(rethrowAsNotSaved(deps))
  await deps.out.write(`Snapshot saved at ${folder.pathOf(name)}\n`)
  if (plan.ahead.length > 0) {
    const problem =
      "nothing was removed: the cluster's revision has fallen, so it may have lost data"
    const advice = `after an intended restore, move these files out of ${options.location}`
    const names = plan.ahead.map((file) => file.name).join(' ')
    throw new CommandError(`${problem}; ${advice}: ${names}`, { code: 'conditionNotMet' })
  }
  await removeExpired(deps, folder, plan.expired)
}

/** One file that cannot be removed, as under a legal hold, must not let the folder grow. */
async function removeExpired(
  deps: RotationDeps,
  folder: SnapshotFolder,
  names: readonly string[],
): Promise<void> {
  const failures = new Map<string, unknown>()
  for (const name of names) {
    await folder.remove(name).then(
      () => deps.out.write(`Removed ${folder.pathOf(name)}\n`),
      (error: unknown) => failures.set(name, error),
    )
  }
  if (failures.size === 0) return
  const [cause] = failures.values()
  const remaining = [...failures.keys()].join(', ')
  const problem = `the snapshot was saved, but ${remaining} could not be removed`
  throw new CommandError(`${problem}: ${errorMessage(cause)}`, { cause })
}

async function save(deps: RotationDeps, { location, keep, openSender }: RotationOptions) {
  const folder = await openSnapshotFolder(deps, location)
  // List first, so that two overlapping runs cannot each remove the file of the other.
  const earlier = await folder.list()
  const { origin, download } = await openSender()
  const plan = planRotation(earlier, origin, keep)
  // Mark first, because the revision may have risen again before a save succeeds.
  for (const file of plan.ahead) if (!file.isMarked) await folder.mark(file.name)
  const name = await folder.add(origin, async (handle, file) => {
    await download(handle, file)
    const revision = await verifyAndReadRevision(deps, file)
    // The download may have reconnected, to a member that was wiped after `origin` was read.
    if (planRotation(earlier, { ...origin, revision }, keep).ahead.length > plan.ahead.length) {
      const problem = `the snapshot has revision ${revision}, expected ${origin.revision}`
      throw new SnapshotError(`nothing was saved: ${problem}`)
    }
  })
  return { folder, name, plan }
}

/** Returns the revision at which a cluster that is restored from the file would start. */
async function verifyAndReadRevision(deps: RotationDeps, file: string): Promise<bigint> {
  const files = cancelableFiles(deps)
  const [finding] = (await verifySnapshot(file, { files })).findings
  if (finding !== undefined) {
    const problem = `the snapshot is damaged at byte ${finding.offset} (${finding.what})`
    throw new SnapshotError(`nothing was saved: ${problem}; try another member`)
  }
  const records = await openRecords(file, { files })
  await records.close()
  return BigInt(records.lastRevision)
}
