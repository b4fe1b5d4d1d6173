// This module is the backup agent behind `backup follow`: it keeps a backup of a cluster up to date
// until its signal is aborted.
//
// The agent works in sessions. When a `BackupSession` fails with an error that is not fatal, the
// next one resumes where the backup ends. A `BackupMonitor` checks the files meanwhile.

import {
  awaitingPasswordMessage,
  isAwaitingPassword,
  isRenewable,
} from '../../../connection/auth/login.js'
import { LargeAnswerError } from '../../../connection/watch/change-stream.js'
import { LinkedAbortController } from '../../../platform/abort/linked-abort.js'
import { errorMessage } from '../../../platform/error-message.js'
import { backoffMs } from '../../../platform/time/backoff.js'
import { pause } from '../../../platform/time/pause.js'
import { requestTimeoutMs } from '../cluster/cluster-queries.js'
import { mayBeFatal, throwIfFatal } from './agent-errors.js'
import { BackupSession, RestartSession, type SessionDeps } from './backup-session.js'
import { HistoryVerifier } from './history-verifier.js'
import { Journal, type JournalDeps } from './journal.js'
import { LeaseRecorder, type LeaseRecorderDeps } from './lease-recorder.js'
import { BackupMonitor, type MonitorDeps } from './monitor.js'

export interface BackupAgentDeps
  extends JournalDeps,
    MonitorDeps,
    Pick<SessionDeps, 'connection' | 'snapshotEveryMs'>,
    Pick<LeaseRecorderDeps, 'maxPendingLeases'> {
  /** Called once the backup is open, so that the caller can read its status. */
  onOpen?(monitor: Pick<BackupMonitor, 'status'>): void
}

/**
 * The initial delay between sessions. The delay doubles, up to `maxRetryMs`, for as long as
 * sessions make no progress.
 */
const retryBackoff = { minMs: 100, maxMs: 5000 }
/** A session that has lasted this long had a valid token, even if the cluster was idle. */
const steadySessionMs = 60_000
const clockCheckIntervalMs = 500

/**
 * Runs the backup agent. Resolves when the signal is aborted, and throws errors that a retry cannot
 * fix.
 */
export async function runBackupAgent(agentDeps: BackupAgentDeps): Promise<void> {
  const abortController = new LinkedAbortController(agentDeps.signal)
  const deps = { ...agentDeps, signal: abortController.signal }
  const journal = await Journal.open(deps)
  const monitor = new BackupMonitor(journal, deps)
  deps.onOpen?.(monitor)
  const tasks = [runSessions(deps, journal), watchClock(deps, journal), ...monitor.start()]
  try {
    await Promise.race(tasks)
  } catch (error) {
    if (!agentDeps.signal.aborted) throw error
  } finally {
    abortController.abort()
    await Promise.allSettled(tasks)
    await journal.recordClockJump({ isFinal: true }).catch((error) => logUnrecorded(deps, error))
    await journal.close().finally(() => logUploadLag(deps, journal))
  }
}

/** An upload whose response was lost may have stored more than the bucket has confirmed. */
function logUploadLag({ log }: BackupAgentDeps, { uploadLag }: Journal): void {
  if (uploadLag === undefined) return
  const remedy = 'the next agent saves them unless the cluster compacts them first'
  log.error(`stopping although the bucket has not confirmed the last changes; ${remedy}`, {
    'uploaded-revision': uploadLag.uploaded,
    'received-revision': uploadLag.received,
  })
}

/** Records the jumps of the clock, which the sessions do only while they reach the cluster. */
async function watchClock(deps: BackupAgentDeps, journal: Journal): Promise<never> {
  const { signal } = deps
  for (let isFailing = false; ; ) {
    await pause(deps, isFailing ? retryBackoff.maxMs : clockCheckIntervalMs, { signal })
    try {
      await journal.recordClockJump()
      isFailing = false
    } catch (error) {
      if (signal.aborted || mayBeFatal(error)) throw error
      if (!isFailing) logUnrecorded(deps, error)
      isFailing = true
    }
  }
}

const logUnrecorded = ({ log }: BackupAgentDeps, error: unknown): void =>
  log.warn('failed to record a jump of the clock', { error: errorMessage(error) })

async function runSessions(deps: BackupAgentDeps, journal: Journal): Promise<void> {
  const { signal, clock, log } = deps
  const verifier = new HistoryVerifier()
  const leases = new LeaseRecorder({ ...deps, journal })
  let failureCount = 0
  let isFragmented = false
  let wasTokenRejected = false
  while (!signal.aborted) {
    const startPosition = journal.position
    const startMs = clock.now()
    try {
      await deps.connection.abilities.require('snapshots', { signal, deadlineMs: requestTimeoutMs })
      await new BackupSession({ ...deps, journal, verifier, leases, isFragmented }).run()
    } catch (error) {
      if (signal.aborted) return
      await throwIfFatal(error, deps)
      isFragmented = error instanceof LargeAnswerError
      const hasProgressed = journal.position?.lastRevision !== startPosition?.lastRevision
      if (hasProgressed) failureCount = 0
      // A rejected token is routine, unless the token that replaces it does not work either.
      const hasWorked = hasProgressed || clock.now() - startMs >= steadySessionMs
      const isRenewal = isRenewable(error) && (hasWorked || !wasTokenRejected)
      wasTokenRejected = isRenewable(error)
      const isPlanned = isFragmented || isRenewal || error instanceof RestartSession
      if (isAwaitingPassword(error)) log.warn(awaitingPasswordMessage)
      else if (!isPlanned) log.warn('backup interrupted; retrying', { error: errorMessage(error) })
      await pause({ clock }, backoffMs(retryBackoff, ++failureCount), { signal }).catch(() => {})
    }
  }
}
