// This module connects `snapshot save --keep` to a healthy member. The command runs unattended, so
// every wait has a limit, unlike those of a plain `snapshot save`.

import type { Connection } from '../../../../connection/connect.js'
import { probeKey } from '../../../../connection/diagnosis/read-check.js'
import { SnapshotError } from '../../../../data/snapshot/errors.js'
import { receiveToFile, type SaveProgress } from '../../../../data/snapshot/file/save.js'
import { LinkedAbortController } from '../../../../platform/abort/linked-abort.js'
import { hexId } from '../../../../protocol/etcd/ids.js'
import { isEtcdError } from '../../../../protocol/etcd/rpc-errors.js'
import type { CommandContext } from '../../../command.js'
import { withSpinner } from '../../../runtime/terminal/progress-line.js'
import { chooseHealthyEndpoint, findStatusProblem, refuseKine } from '../choose-endpoint.js'
import type { SnapshotSender } from './rotate.js'

export async function openSender(ctx: CommandContext): Promise<SnapshotSender> {
  const connection = await ctx.connect(
    (await ctx.endpoints()).length > 1
      ? { endpoints: [await chooseHealthyEndpoint(ctx, { isRotating: true })] }
      : undefined,
  )
  const status = await connection.maintenance.status(ctx.commandTimeout())
  refuseKine(status)
  const problem = findStatusProblem(status)
  if (problem !== undefined) {
    const advice = 'to use it anyway, save to a file with --consistency s'
    throw new SnapshotError(`the member is not healthy (${problem}); ${advice}`)
  }
  // The read is linearizable, because the revision of a member that lags would look like a restore.
  const { header } = await connection.kv
    .range({ key: probeKey }, ctx.commandTimeout())
    .catch((error: unknown) => {
      // The usual hint would suggest a permission for the key of this read.
      throw isEtcdError(error, 'permissionDenied')
        ? new SnapshotError('permission denied: a snapshot needs the role root')
        : error
    })
  if (header === undefined) throw new SnapshotError('the server did not report its revision')
  return {
    origin: { clusterId: hexId(header.cluster_id), revision: BigInt(header.revision) },
    download: (handle, file) =>
      withSpinner(ctx, 'Saving a snapshot', (showProgress) => {
        const progress = ({ receivedBytes, remainingBytes }: SaveProgress): void =>
          showProgress({ doneBytes: receivedBytes, totalBytes: receivedBytes + remainingBytes })
        return receiveToFile(handle, file, streamUntilSilent(ctx, connection), { progress })
      }),
  }
}

/** This is far longer than a member needs to begin a snapshot, or a slow link for one chunk. */
const silenceMsMin = 60_000

async function* streamUntilSilent(ctx: CommandContext, connection: Connection) {
  const silenceMs = Math.max(silenceMsMin, ctx.globals.commandTimeoutMs)
  const timeout = ctx.globals.isCommandTimeoutSet ? ctx.commandTimeout() : {}
  const controller = new LinkedAbortController(ctx.signal)
  const { signal } = controller
  const startTimer = () => ctx.clock.after(silenceMs, () => controller.abort())
  let timer = startTimer()
  try {
    for await (const chunk of connection.snapshot({ signal, ...timeout, isLent: true })) {
      // The time that our own disk takes does not count as silence.
      timer.cancel()
      yield chunk
      timer = startTimer()
    }
  } catch (error) {
    if (!signal.aborted) throw error
    throw new SnapshotError(`nothing was saved: the member sent no data for ${silenceMs / 1000}s`)
  } finally {
    timer.cancel()
    controller.abort()
  }
}
