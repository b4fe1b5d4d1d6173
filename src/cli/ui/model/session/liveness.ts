// This module decides whether a UI is live, which means that it shows every change as it happens,
// and words that state for both UIs. It is pure and uses no Node APIs, because the web UI also runs
// it in the browser.

import { formatTime } from '../format.js'
import type { RevisionObservation } from '../history/revision-times.js'
import type { ClusterHealth, Outage, SessionInfo } from '../protocol.js'

export interface Liveness {
  /** `fixed` is the state of a file or a backup, which is not expected to be live. */
  readonly state: 'live' | 'connecting' | 'fixed' | 'outdated'
  /** A few words for a header. */
  readonly label: string
  /** Sentences that explain the state, and say what the user can do about it. */
  readonly explanation: string
}

interface LivenessFacts {
  readonly kind: SessionInfo['kind']
  /** The newest known revision, or 0 if the source has no revisions. */
  readonly revision: number
  readonly outage: Outage | undefined
  /** The times that a backup has recorded, if they have been loaded. */
  readonly observations?: readonly RevisionObservation[] | undefined
}

const outageTexts: Readonly<
  Record<Exclude<Outage['cause'], 'connecting'>, readonly [reason: string, explanation: string]>
> = {
  disconnected: [
    'disconnected',
    'This page is disconnected from tsctl ui. If the command has ended, start it again and open ' +
      'the URL that it prints.',
  ],
  unreachable: ['unreachable', 'No member of the cluster responds.'],
  noQuorum: [
    'no quorum',
    'The cluster has no quorum, so the keys are those of one member, which may lack changes.',
  ],
  interrupted: ['reconnecting', 'The watch for changes was interrupted, and is being retried.'],
  loginRejected: ['login rejected', 'The cluster has rejected the password or the token.'],
  watchDenied: ['watch denied', 'This user may not watch these keys for changes.'],
}

export function describeLiveness(
  { kind, revision, outage, observations }: LivenessFacts,
  now: number,
): Liveness {
  if (kind === 'file') {
    const time = observations?.findLast((observed) => observed.revision === revision)?.to
    const moment = time === undefined ? `revision ${revision}` : formatTime(time, now)
    return {
      state: 'fixed',
      label: revision > 0 ? `as of ${moment}` : 'not live',
      explanation: 'A file or a backup is shown as it was when it was opened. Reload to reread it.',
    }
  }
  if (outage === undefined) {
    const explanation = 'Changes by other clients appear automatically.'
    return { state: 'live', label: 'live', explanation }
  }
  if (outage.cause === 'connecting') {
    const explanation = 'The watch for changes is starting.'
    return { state: 'connecting', label: 'connecting', explanation }
  }
  const [reason, explanation] = outageTexts[outage.cause]
  const label = `${reason}, as of ${formatTime(outage.sinceMs, now)}`
  return { state: 'outdated', label, explanation }
}

/** Returns whether an outage proves a result of `cluster` wrong, before the next one arrives. */
export const contradictsHealth = (
  outage: Outage | undefined,
  { state }: Pick<ClusterHealth, 'state'>,
): boolean =>
  outage?.cause === 'disconnected' ||
  (state !== 'bad' && (outage?.cause === 'unreachable' || outage?.cause === 'noQuorum'))
