// Runs the table of an operator's accidents with a data directory, with real processes. The
// scheduled run repeats it with each release of etcd, and with the single executable. The cells
// that it skips as unprotected are listed in docs/internals/storage-formats.md.
import { readdir, rename, rm, stat } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { systemFiles } from '../../../src/platform/files/files.js'
import { openDatabase } from '../../../src/storage/bbolt/reader.js'
import { findProgram } from '../../support/programs/find-program.js'
import { binary } from '../../support/programs/program.js'
import { isScheduledTier, repetitions } from '../../support/runner/repetitions.js'
import { needsLinux, skipWhen } from '../../support/runner/skipping.js'
import { eventually } from '../../support/servers/cluster.js'
import { installedVersion } from '../../support/servers/etcd-version.js'
import { needsEtcd } from '../../support/servers/real-etcd.js'
import { needsExecutable } from '../runtimes/runtimes.js'
import { needsContainers, onNode, type Program, Scene, type Server } from './scene.js'

const executable: Program = { name: 'the executable', file: binary ?? '', needs: needsExecutable }
const etcd: Program = {
  name: `etcd ${installedVersion}`,
  file: findProgram('etcd') ?? '',
  needs: needsEtcd,
}

const current = binary === undefined ? onNode : executable
const runtimes = repetitions({ always: [current], all: [onNode, executable] })
const settings = repetitions({ always: [true], all: [false, true] }).map((isContained) => ({
  isContained,
  name: isContained ? 'in two PID namespaces' : 'in one PID namespace',
  needs: isContained ? needsContainers : needsLinux,
}))

const offlineCommands = ({ snapshotFile }: Scene) => [
  ['tsctl', 'defrag'],
  ...repetitions({
    always: [],
    all: [
      ['etcdutl', 'migrate', '--target-version=3.5', '--force', '--timeout=1ms'],
      ['tsctl', 'snapshot', 'restore', snapshotFile, '--replace'],
      ['tsctl', 'user', 'passwd', 'root', '--interactive=false'],
    ],
  }),
]

const refusal = { code: 1, output: expect.stringContaining('is in use by') }

async function save(scene: Scene, { tsctl }: Server, ...flags: string[]): Promise<void> {
  expect(await tsctl('snapshot', 'save', scene.snapshotFile, ...flags)).toMatch(/^0/)
}

async function restore({ snapshotFile, dataDir }: Scene, { tsctl }: Server): Promise<void> {
  expect(await tsctl('snapshot', 'restore', snapshotFile, '--data-dir', dataDir)).toMatch(/^0/)
}

async function expectFenced(scene: Scene, server: Server): Promise<void> {
  await eventually('a failed health check', async () => !(await server.isHealthy()) || undefined)
  await expect(scene.write(server)).rejects.toThrow('lost its data directory')
}

async function waitForCheckpoint({ dataDir }: Scene): Promise<void> {
  await eventually('a checkpoint', async () => {
    await using database = await openDatabase(`${dataDir}/member/snap/db`, { files: systemFiles })
    return (await database.lastLeaf('key'))?.count || undefined
  })
}

async function listChangeTimes(dir: string): Promise<string[]> {
  const names = await readdir(dir, { recursive: true })
  return Promise.all(names.map(async (name) => `${name} ${(await stat(`${dir}/${name}`)).ctimeMs}`))
}

const holders = repetitions({
  always: [
    { holder: current, hasWalDir: false },
    { holder: etcd, hasWalDir: true },
  ],
  all: [onNode, executable, etcd].flatMap((holder) =>
    [false, true].map((hasWalDir) => ({ holder, hasWalDir })),
  ),
})

for (const setting of settings)
  for (const runtime of runtimes)
    describe(`${runtime.name}, ${setting.name}`, { ...setting.needs, ...runtime.needs }, () => {
      for (const { holder, hasWalDir } of holders) {
        const { needs } = holder
        const holderName = `${holder.name}${hasWalDir ? ' with --wal-dir' : ''}`

        test(`neither serves nor changes the directory of ${holderName}`, needs, async () => {
          const scene = new Scene({ hasWalDir })
          const server = await scene.serve(holder, setting)
          await save(scene, server)
          expect(await (await scene.launchServer(runtime, setting)).stop()).toEqual(refusal)
          for (const argv of offlineCommands(scene)) {
            const { ended } = scene.launch(runtime, [...argv, '--data-dir', scene.dataDir], setting)
            expect(await ended, argv.join(' ')).toEqual(refusal)
            await scene.write(server)
          }
          await server.stop('SIGKILL')
          await scene.expectIntact(holder, setting)
        })
      }

      test('does not write together with an etcd that starts later', needsEtcd, async () => {
        const scene = new Scene()
        const server = await scene.serve(runtime, setting)
        // An etcd that starts during a checkpoint is an unprotected cell.
        await waitForCheckpoint(scene)
        const rival = await scene.launchServer(etcd, setting)
        if (runtime === executable) expect((await rival.stop()).output).toContain('already locked')
        else await expectFenced(scene, server)
        await scene.write(runtime === executable ? server : rival)
        await server.stop()
        await rival.stop()
        await scene.expectIntact(runtime)
      })

      // lost-directory.test.ts and member-lock.test.ts have the short forms.
      describe(
        'in the full table',
        skipWhen(!isScheduledTier, 'it is in the scheduled tier'),
        () => {
          test('saves every acknowledged write after a deletion', async () => {
            const scene = new Scene()
            const server = await scene.serve(runtime, setting)
            await rm(scene.dataDir, { recursive: true, maxRetries: 3 })
            await eventually('a refused write', () =>
              scene.write(server).then(
                () => undefined,
                () => true,
              ),
            )
            await expectFenced(scene, server)
            await save(scene, server, '--consistency=s')
            expect((await server.stop()).output.match(/lost the data directory/g)).toHaveLength(1)
            await restore(scene, server)
            await scene.expectIntact(runtime)
          })

          test('leaves a directory alone that was restored to its path', async () => {
            const scene = new Scene()
            const server = await scene.serve(runtime, setting)
            await save(scene, server)
            await rename(scene.dataDir, `${scene.dataDir}.old`)
            await restore(scene, server)
            const changeTimes = await listChangeTimes(scene.dataDir)
            await server.stop()
            expect(await listChangeTimes(scene.dataDir)).toEqual(changeTimes)
            await scene.expectIntact(runtime)
          })

          test('restarts after kill -9, with and without flock(1)', async () => {
            const scene = new Scene()
            const withoutFlock = { ...setting, searchPath: scene.root }
            for (const each of [setting, withoutFlock, withoutFlock])
              await (await scene.serve(runtime, each)).stop('SIGKILL')
            await scene.expectIntact(runtime, setting)
          })
        },
      )
    })

for (const runtime of runtimes)
  describe(runtime.name, { ...needsContainers, ...runtime.needs }, () => {
    const contained = { isContained: true }

    test('four servers that race for a directory have one winner', async () => {
      const scene = new Scene()
      for (let round = 0; round < repetitions({ always: 1, all: 50 }); round++) {
        // The rounds start from no directory, a killed server's and a stopped server's in turn.
        if (round % 3 === 0) await rm(scene.dataDir, { recursive: true, force: true })
        const servers = await Promise.all(
          [true, true, false, false].map((isContained) =>
            scene.launchServer(runtime, { isContained }),
          ),
        )
        const losers = servers.filter((server) => server.hasEnded())
        expect(await Promise.all(losers.map(({ ended }) => ended))).toEqual(Array(3).fill(refusal))
        await Promise.all(servers.map(({ stop }) => stop(round % 3 === 0 ? 'SIGKILL' : 'SIGTERM')))
      }
    })

    test('another container can read the directory of a running server', async () => {
      const scene = new Scene()
      await scene.serve(runtime, contained)
      const { ended } = scene.launch(runtime, ['tsctl', 'ls', '--from', scene.dataDir], contained)
      expect(await ended).toMatchObject({ code: 0 })
    })
  })

test('the claim of the executable excludes another container, and is not inherited', {
  ...needsContainers,
  ...needsExecutable,
}, async () => {
  const scene = new Scene()
  const server = await scene.serve(executable)
  const argv = [
    ...['tsctl', `--endpoints=${server.endpoint}`, 'watch', 'key', '--prefix'],
    ...[`--state=${scene.root}/state`, '--', 'sh', '-c', 'ls -l /proc/self/fd; echo listed'],
  ]
  const launch = () => scene.launch(executable, argv, { isContained: true })
  const { output } = launch()
  await eventually('an event', async () => output().includes('listed') || scene.write(server))
  expect(output()).not.toContain('tsctl-lock')
  expect((await launch().ended).output).toContain('another command')
})
