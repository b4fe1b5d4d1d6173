// Tests how a reader determines the present of a backup that does not end at its own present.
import { expect, test, vi } from 'vitest'
import { observePresent } from '../../../../src/data/backup/chain/activity.js'
import { openStore } from '../../../../src/data/backup/store/open-store.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { createFolder } from '../../../simulation/backup/storage.js'
import { simulateAgent } from '../simulated-agent.js'

test('an age does not count the time of a second listing', async () => {
  const folder = await createFolder()
  const { start, run, readBackup, wall } = simulateAgent(folder)
  const kill = start()
  await run(3)
  kill()
  const store = await openStore(folder.path, folder.access())
  vi.spyOn(store, 'hasLockFile').mockResolvedValue(false)
  const list = vi.spyOn(store, 'list')
  // Each listing takes 300 ms, and the backup ended a minute ago.
  const clock = {
    ...systemClock,
    now: () => 300 * list.mock.calls.length,
    wall: () => wall() + 60_000,
  }
  const { waitedMs } = await observePresent({ store, chain: await readBackup(), clock })
  expect(waitedMs).toBe(300)
})
