// The keys with which most scenarios begin. They are written without the route.
import type { Trial } from '../trial.js'

/** The lease of /app/leased, as commands write it. */
export const appLease = 'e10'

/** The revision of each write is in the comment. */
export async function writeAppKeys(trial: Trial): Promise<void> {
  const { ID } = await trial.direct.lease.leaseGrant({ ID: `${0xe10}`, TTL: '3600' })
  await trial.put('/app/a', '1') // 2
  await trial.put('/app/a', '2') // 3
  await trial.put('/app/gone', 'last') // 4
  await trial.direct.kv.deleteRange({ key: Buffer.from('/app/gone') }) // 5
  await trial.put('/app/leased', 'l', ID) // 6
  await trial.put('/app/dir/b', '3') // 7
  // The last change is outside of /app/, so no event shows where the history of /app/ ends.
  await trial.put('/zebra', '4') // 8
  await trial.recordState()
}

/** Matches the times at which a command observed something, and the seconds left of a lease. */
export const timePattern = /\d{4}-\d\d-\d\d[T ][\d:.]+Z?|\b3[3-6]\d\d(?!\d)/g
