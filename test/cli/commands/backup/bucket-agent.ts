// This module runs `backup follow` and other commands for a cluster whose backup is in a bucket.
import { afterEach, beforeEach, expect, onTestFinished } from 'vitest'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { eventually } from '../../../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

export const url = 's3://backups/prod'

/** The interval at which the agent samples the cluster. */
const pollIntervalMs = 1000

/**
 * Starts a cluster for each test of the calling file. `mayHave` is a cheap check for a value in the
 * bucket, which spares reading the backup while the value has not arrived.
 */
export function useBucketAgent(mayHave: (value: string) => boolean = () => true) {
  let cluster: EmbeddedServer
  /** The variables of all commands. A test may change them. */
  const env: Record<string, string> = {}

  beforeEach(async () => {
    cluster = await startEmbedded({ storage: 'memory' })
    for (const name of Object.keys(env)) delete env[name]
    Object.assign(env, {
      ETCDCTL_ENDPOINTS: cluster.endpoint,
      HOME: '/nonexistent',
      AWS_EC2_METADATA_DISABLED: 'true',
    })
  })
  afterEach(() => cluster[Symbol.asyncDispose]())

  const tsctl = createTsctl({ env })

  function startFollowing(...flags: string[]) {
    // This clock shortens the agent's intervals and backoffs, but not its timeouts for the cluster.
    let speed = 50
    // Each poll adds an object to the bucket, which every later command has to read.
    let pollSpeed = 3
    const speedFor = (ms: number): number => (ms === pollIntervalMs ? pollSpeed : speed)
    const clock: Clock = {
      ...systemClock,
      after: (ms, callback) => systemClock.after(ms < 10_000 ? ms / speedFor(ms) : ms, callback),
    }
    const argv = ['backup', 'follow', url, '--upload-every=100ms', ...flags]
    const agent = liveRun(argv, env, { clock })
    onTestFinished(async () => {
      agent.interrupt()
      await agent.code
    })
    return {
      ...agent,
      /** Makes the agent upload as many objects as a merge needs within a short time. */
      pollQuickly(): void {
        pollSpeed = speed
      },
      /** Stores `value`, waits until the backup has it, and stops the agent. */
      async stopAfterPut(value: string): Promise<void> {
        // At full speed, the agent could add objects faster than the test reads them.
        speed = 1
        pollSpeed = 1
        await tsctl.ok('put', 'k', value)
        await eventually(`${value} in the backup`, async () => {
          if (!mayHave(value)) return undefined
          const { stdout } = await tsctl('get k --snapshot', url)
          return stdout === `k\n${value}\n` || undefined
        })
        agent.interrupt()
        expect(await agent.code, agent.stderr()).toBe(0)
      },
    }
  }

  /** Runs two agents in turn. A compaction between them makes the second one take a snapshot. */
  async function writeTwoSnapshots(first: ReturnType<typeof startFollowing>, ...flags: string[]) {
    await first.waitForOutput(/took a snapshot/)
    await first.stopAfterPut('value-1')
    for (const value of ['value-2', 'value-3']) await tsctl.ok('put', 'k', value)
    await tsctl.ok('compact', '4')
    const second = startFollowing(...flags)
    await second.waitForOutput(/took a snapshot/)
    await second.stopAfterPut('value-4')
  }

  return { env, tsctl, startFollowing, writeTwoSnapshots }
}
