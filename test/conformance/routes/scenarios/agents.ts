// The scenarios of snapshots, and of the agents that keep a backup or a mirror.
import { expect } from 'vitest'
import type { Connection } from '../../../../src/connection/connect.js'
import { connected } from '../../../support/clients/connecting.js'
import { eventually } from '../../../support/servers/cluster.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { root } from '../logins.js'
import { readKeys } from '../members.js'
import type { Scenario } from '../scenario.js'
import type { Trial } from '../trial.js'
import { timePattern, writeAppKeys } from './app-keys.js'

/** Checks that a server which is restored from `source` has the keys of the members. */
async function expectRestorable(trial: Trial, source: string): Promise<void> {
  await trial.tsctl(`snapshot restore ${source} --data-dir DIR/restored`, {
    hasOwnOutput: true,
    varying: new RegExp(`${timePattern.source}|(?<=with authentication )\\w+`, 'g'),
  })
  await using server = await startEmbedded({ dataDir: `${trial.dir}/restored` })
  await using connection = await connected(server.endpoint, { user: root })
  expect(await readKeys(connection)).toEqual((await trial.state()).keys)
}

const waitForKey = (connection: Connection, entry: string) =>
  eventually(entry, async () => (await readKeys(connection)).find((it) => it.startsWith(entry)))

const put = ({ kv }: Connection, key: string, value: string) =>
  kv.put({ key: Buffer.from(key), value: Buffer.from(value) })

/**
 * An agent's log has times and durations, so only its warnings and errors are compared. Under
 * `ignoreStalls()`, a stall of the machine looks like a jump of the wall clock.
 */
const varyingLines = /^\S+\s+(info\s|warn\s+the system clock jumped).*\n/gim

/** Follows, resets and promotes a mirror. One of the two clusters is behind the route. */
async function runMirror(
  trial: Trial,
  { source, copy, flags }: { source: Connection; copy: Connection; flags: string },
): Promise<void> {
  const args = `/app/ /standby/ ${flags}`
  await put(source, '/app/a', 'first')
  const agent = trial.start(`mirror follow ${args}`)
  await agent.waitForOutput(/following the source/)
  await trial.expireTokens()
  await put(source, '/app/a', 'second')
  await waitForKey(copy, '/standby/a=second')
  await trial.tsctl(`mirror status ${flags} -w csv --columns state,keys`)
  await trial.stop(agent, { varying: varyingLines })

  await put(copy, '/standby/foreign', 'written by another client')
  await trial.tsctl(`mirror reset ${args} --yes`, { varying: /\d+/g })
  const nextAgent = trial.start(`mirror follow ${args}`)
  await nextAgent.waitForOutput(/following the source/)
  await put(source, '/app/b', 'last')
  await trial.tsctl(`mirror promote ${args}`, { varying: /\d+/g })
  // The agent notices the promotion when it tries to copy this change.
  await put(source, '/app/c', 'too late')
  expect(await nextAgent.code).toBe(0)
  expect(await readKeys(copy)).toEqual([
    '/standby/a=second, version 2',
    '/standby/b=last, version 1',
  ])
}

const mirrorCommands = ['mirror follow', 'mirror reset', 'mirror promote']

export const agentScenarios: readonly Scenario[] = [
  {
    name: 'saving a snapshot',
    commands: ['snapshot save'],
    async run(trial) {
      await writeAppKeys(trial)
      await trial.put('/large', 'v'.repeat(300_000))
      await trial.recordState()
      // The grpc-proxy of etcd 3.4 drops the server's version, which 3.4 does not send either.
      const varying = /^Server version .*\n/gm
      await trial.tsctl('snapshot save DIR/saved.db', { hasOneEndpoint: true, varying })
      await expectRestorable(trial, 'DIR/saved.db')
    },
  },
  {
    name: 'rotating snapshots',
    commands: ['snapshot save'],
    async run(trial) {
      const varying = /etcd-\S+\.db/g
      await trial.tsctl('snapshot save DIR/ --keep 1', { varying })
      await writeAppKeys(trial)
      await trial.tsctl('snapshot save DIR/ --keep 1', { varying })
    },
  },
  {
    name: 'keeping a continuous backup',
    commands: ['backup follow', 'backup verify'],
    hasOverlappingWatches: true,
    isSlow: true,
    async run(trial) {
      const waitForBackup = (value: string) =>
        eventually(`${value} in the backup`, async () => {
          const { stdout } = await trial.attempt('export /app/a --from DIR/backup')
          return stdout.includes(value) || undefined
        })
      await writeAppKeys(trial)
      const agent = trial.start('backup follow DIR/backup')

      await agent.waitForOutput(/took a snapshot/)
      await trial.put('/app/a', 'followed')
      await waitForBackup('followed')
      await trial.stop(agent, { varying: varyingLines })

      await trial.put('/app/missed', 'while the agent was stopped')
      const nextAgent = trial.start('backup follow DIR/backup')

      await trial.put('/app/a', 'resumed')
      await waitForBackup('resumed')
      await trial.stop(nextAgent, { varying: varyingLines })
      await trial.tsctl('backup verify DIR/backup --live', { varying: /[\d.]+/g })
      await expectRestorable(trial, 'DIR/backup')
    },
  },
  {
    name: 'mirroring from the cluster',
    commands: mirrorCommands,
    hasOverlappingWatches: true,
    isSlow: true,
    async run(trial) {
      const copy = await trial.startOther()
      await runMirror(trial, { source: trial.direct, copy, flags: '--to other' })
    },
  },
  {
    name: 'mirroring to the cluster',
    commands: [...mirrorCommands, 'mirror status'],
    isSlow: true,
    async run(trial) {
      const source = await trial.startOther()
      await runMirror(trial, { source, copy: trial.direct, flags: '--to routed --context other' })
    },
  },
  {
    name: 'mirroring as etcdctl does',
    commands: ['make-mirror'],
    async run(trial) {
      await writeAppKeys(trial)
      const other = await trial.startOther()
      const outward = trial.start('make-mirror other --prefix /app/')
      await waitForKey(other, '/app/leased=l')
      await trial.put('/app/a', 'outward')
      await waitForKey(other, '/app/a=outward')
      await trial.kill(outward)

      const inward = trial.start(
        'make-mirror routed --context other --prefix /app/ --dest-prefix /b/',
      )
      await waitForKey(trial.direct, '/b/leased=l')
      await trial.expireTokens()
      await put(other, '/app/a', 'inward')
      await waitForKey(trial.direct, '/b/a=inward')
      await trial.kill(inward)
    },
  },
]
