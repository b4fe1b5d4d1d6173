// Test helpers that inspect the queue of a lock or an election. Each holder or waiter has one key
// below the name of the lock or election.

import { run } from '../../support/cli/run.js'
import { eventually } from '../../support/servers/cluster.js'

interface Queue {
  name: string
  env: Record<string, string>
}

/** Returns the keys in the queue, one for each holder or waiter. */
export async function queueKeys({ name, env }: Queue): Promise<string[]> {
  const args = ['get', `${name}/`, '--prefix', '--keys-only']
  const { stdout } = await run(args, { env, connection: 'real' })
  return stdout
    .toString()
    .split('\n')
    .filter((line) => line !== '')
}

/** Resolves when the queue has exactly `count` keys. */
export async function waitForQueueLength(count: number, queue: Queue): Promise<void> {
  await eventually(`${count} in the queue`, async () => {
    return (await queueKeys(queue)).length === count || undefined
  })
}
