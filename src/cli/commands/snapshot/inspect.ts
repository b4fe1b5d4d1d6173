// `tsctl snapshot status` and `tsctl snapshot verify` read snapshot files. Among several files, one
// that is damaged fails the command only after the others have been listed.

import path from 'node:path'
import { snapshotStatus } from '../../../data/snapshot/checks/status.js'
import { verifySnapshot } from '../../../data/snapshot/checks/verify.js'
import { withUnpackedSnapshot } from '../../../data/snapshot/file/compressed.js'
import { findDigestProblem } from '../../../data/snapshot/file/digest.js'
import { markerNameOf, parseSnapshotNames } from '../../../data/snapshot/rotation.js'
import { awaitBoth } from '../../../platform/await-both.js'
import { errorMessage } from '../../../platform/error-message.js'
import { type CommandContext, CommandError } from '../../command.js'
import { withSpinner } from '../../runtime/terminal/progress-line.js'
import { findRotatedSnapshots } from './keep/find-snapshots.js'

export const printStatuses = (ctx: CommandContext, paths: readonly string[]): Promise<void> =>
  inspectFiles(ctx, paths, {
    async read(file) {
      // The file's SHA-256 digest can reveal a corrupt value even if all database pages are valid.
      const [status, problem] = await withSpinner(ctx, `Reading ${file}`, (progress) =>
        withUnpackedSnapshot(file, ctx, (files) =>
          awaitBoth(snapshotStatus(file, { files, progress }), findDigestProblem(file, { files })),
        ),
      )
      return { row: { file, status }, problem }
    },
    print: (rows, layout) => ctx.out.print({ kind: 'snapshotStatus', rows, ...layout }),
  })

const missingDigestMessage =
  'the digest is missing, so the values cannot be verified; the file is truncated, or is a copy ' +
  'of member/snap/db, which --skip-hash-check accepts'

export const printVerifications = (
  ctx: CommandContext,
  { paths, skipHashCheck }: { paths: readonly string[]; skipHashCheck: boolean },
): Promise<void> =>
  inspectFiles(ctx, paths, {
    async read(file) {
      const report = await withSpinner(ctx, `Verifying ${file}`, (progress) =>
        withUnpackedSnapshot(file, ctx, (files) => verifySnapshot(file, { files, progress })),
      )
      const row = { file, report }
      const problem = `snapshot file verification failed. ${report.findingCount} problems found.`
      if (report.findingCount > 0) return { row, problem }
      const isUnverified = report.digest === 'missing' && !skipHashCheck
      return { row, problem: isUnverified ? missingDigestMessage : undefined }
    },
    print: (rows, layout) => ctx.out.print({ kind: 'snapshotVerify', rows, ...layout }),
  })

interface Inspection<Row> {
  /** Throws if the file is too damaged to have a row. */
  read(file: string): Promise<{ row: Row; problem: string | undefined }>
  print(rows: readonly Row[], layout: { withFile: boolean }): Promise<void>
}

async function inspectFiles<Row>(
  ctx: CommandContext,
  locations: readonly string[],
  { read, print }: Inspection<Row>,
): Promise<void> {
  const paths: string[] = []
  /** A location that cannot be looked up fails like an unreadable file, without being read. */
  const lookupErrors = new Map<string, unknown>()
  // The shell's `FOLDER/*` also lists the markers of `snapshot save --keep`.
  const isRotated = (file: string) => parseSnapshotNames([path.basename(file)]).length > 0
  const markers = new Set(locations.filter(isRotated).map(markerNameOf))
  for (const location of locations.filter((it) => !markers.has(it))) {
    const rotated = await findRotatedSnapshots(ctx, location).catch((error: unknown) => {
      lookupErrors.set(location, error)
      return []
    })
    paths.push(...(rotated.length > 0 ? rotated : [location]))
  }
  const isOneFile = paths.length === 1 && paths[0] === locations[0]
  const rows: Row[] = []
  const failures: { file: string; problem: string }[] = []
  for (const file of paths) {
    try {
      if (lookupErrors.has(file)) throw lookupErrors.get(file)
      const { row, problem } = await read(file)
      rows.push(row)
      if (problem !== undefined) failures.push({ file, problem })
    } catch (error) {
      if (isOneFile) throw error
      failures.push({ file, problem: errorMessage(error) })
    }
  }
  if (rows.length > 0) await print(rows, { withFile: !isOneFile })
  if (failures[0] === undefined) return
  if (isOneFile) throw new CommandError(failures[0].problem)
  for (const { file, problem } of failures) {
    ctx.warning(problem.split(/:? /).includes(file) ? problem : `${file}: ${problem}`)
  }
  throw new CommandError(`damaged or unreadable: ${failures.length} of ${paths.length} files`)
}
