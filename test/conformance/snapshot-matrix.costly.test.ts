// These tests check that snapshots are interchangeable between tools and servers. Either server
// holds the data, either CLI saves it, both CLIs inspect the file, either CLI restores it, and
// either server starts on the result. All sixteen combinations must give the same state. CI
// runs the two in which every step changes between etcd's programs and ours.
import { cp } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import type { Connection } from '../../src/connection/connect.js'
import { verifySnapshot } from '../../src/data/snapshot/checks/verify.js'
import { systemFiles as files } from '../../src/platform/files/files.js'
import { openDatabase } from '../../src/storage/bbolt/reader.js'
import { etcdctl, externalTool, type Tool, tsctl } from '../support/cli/tools.js'
import { connected } from '../support/clients/connecting.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { repetitions } from '../support/runner/repetitions.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { isEtcdSince, needsSnapshotTool, snapshotTool } from '../support/servers/etcd-version.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'
import { credentials, fillEverything, readWholeState, type WholeState } from './whole-state.js'

/** Enough keys for the database's B+tree to have three levels. */
const keyCount = 8_000
/** Each revision is read in full, and the hash of the newest one covers the older ones. */
const revisionsMax = repetitions({ always: 2, all: Number.POSITIVE_INFINITY })
const readState = (connection: Connection) => readWholeState(connection, { revisionsMax })
const tools: Readonly<Record<string, Tool>> = {
  tsctl,
  etcdctl,
  "etcd's tool": externalTool(snapshotTool),
}
const savers = ['tsctl', 'etcdctl'] as const
const restorers = ['tsctl', "etcd's tool"] as const
const hosts = ['etcd', 'bundled'] as const

interface Host extends AsyncDisposable {
  readonly endpoint: string
  stop(): Promise<void>
}

const start = (host: (typeof hosts)[number], dataDir: string): Promise<Host> =>
  host === 'etcd' ? startRealEtcd({ flags: [`--data-dir=${dataDir}`] }) : startEmbedded({ dataDir })

async function connectAs<T>(user: typeof credentials | undefined, endpoint: string, work: Work<T>) {
  await using connection = await connected(endpoint, user === undefined ? {} : { user })
  return await work(connection)
}

type Work<T> = (connection: Connection) => Promise<T>

/** Runs a CLI command, asserts that it succeeds, and returns its output. */
async function runOk(name: string, args: readonly string[], endpoint = ''): Promise<string> {
  const { name: user, password } = credentials
  const server = { ETCDCTL_ENDPOINTS: endpoint, ETCDCTL_USER: `${user}:${password}` }
  const result = await tools[name]?.run(args, endpoint === '' ? {} : server)
  expect(result, `${name} ${args.join(' ')}`).toMatchObject({ code: 0 })
  return result?.stdout ?? ''
}

describeWithEtcd('snapshots', () => {
  const dir = suiteDir()

  describe.each(hosts)('of %s', (source) => {
    let state: WholeState
    // Each tool saves at least from the server of the other project.
    const saversOfSource = repetitions<readonly string[]>({
      always: [source === 'etcd' ? 'tsctl' : 'etcdctl'],
      all: savers,
    })
    const snapshotBy = (saver: string): string => path.join(dir, `${source}-by-${saver}.db`)

    beforeAll(async () => {
      await using server = await start(source, path.join(dir, source))
      await connectAs(undefined, server.endpoint, (connection) =>
        fillEverything(connection, keyCount),
      )
      state = await connectAs(credentials, server.endpoint, readState)
      for (const saver of saversOfSource) {
        await runOk(saver, ['snapshot', 'save', snapshotBy(saver)], server.endpoint)
      }
      await server.stop()
    })

    test('contain enough keys and revisions to be a meaningful test', () => {
      expect(Number(state.count)).toBeGreaterThan(7_000)
      expect(state.revision - state.compactRevision).toBeGreaterThan(10)
    })

    describe.each(saversOfSource)('saved by %s', (saver) => {
      test('have the same status in both tools', needsSnapshotTool, async () => {
        const file = snapshotBy(saver)
        const args = ['snapshot', 'status', file, '-w', 'json']
        const ours = JSON.parse(await runOk('tsctl', args))
        const theirs = JSON.parse(await runOk("etcd's tool", args))
        expect(ours).toEqual({ version: '', ...theirs, totalKey: Number(state.count) })
        // Before 3.6, the count includes the items of all buckets.
        expect(theirs.totalKey).toBe(isEtcdSince('3.6') ? ours.totalKey : await itemCount(file))
        expect(ours.revision).toBe(state.revision)
        const report = await verifySnapshot(file, { files })
        expect(report).toEqual({ digest: 'valid', findings: [], findingCount: 0 })
        const hash = JSON.parse(await runOk('tsctl', ['snapshot', 'hashkv', file, '-w', 'json']))
        expect(hash).toEqual({
          hash: state.hashes[state.revision],
          hashRevision: state.revision,
          compactRevision: state.compactRevision,
        })
      })

      // Each tool restores at least what the other has saved.
      const otherTool = restorers.filter(
        (restorer) => (restorer === 'tsctl') !== (saver === 'tsctl'),
      )

      describe.each(repetitions({ always: otherTool, all: [...restorers] }))(
        'restored by %s',
        (restorer) => {
          const options = restorer === 'tsctl' ? {} : needsSnapshotTool
          const restored = (): string => path.join(dir, `${source}-${saver}-${restorer}`)

          beforeAll(async () => {
            const args = ['snapshot', 'restore', snapshotBy(saver), `--data-dir=${restored()}`]
            await runOk(restorer, args)
          })

          // Each server starts at least on the other's data.
          const otherHost = hosts.filter((host) => host !== source)

          test.each(repetitions({ always: otherHost, all: [...hosts] }))(
            'contain all data when %s starts on them',
            options,
            async (host) => {
              const dataDir = `${restored()}-${host}`
              await cp(restored(), dataDir, { recursive: true })
              await using server = await start(host, dataDir)
              expect(await connectAs(credentials, server.endpoint, readState)).toEqual({
                ...state,
                members: [{ ID: '10276657743932975437', name: 'default', isLearner: false }],
              })
              const guest = { name: 'guest', password: 'guest' }
              const key = Buffer.from('key/000003')
              const response = await connectAs(guest, server.endpoint, ({ kv }) =>
                kv.range({ key }),
              )
              expect(String(response.kvs[0]?.value)).toBe('back')
              const written = await connectAs(credentials, server.endpoint, ({ kv }) =>
                kv.put({ key }),
              )
              expect(written.header?.revision).toBe(String(state.revision + 1))
              await server.stop()
            },
          )
        },
      )
    })
  })
})

async function itemCount(file: string): Promise<number> {
  const database = await openDatabase(file, { files })
  let count = 0
  for (const name of database.bucketNames) {
    for await (const leaf of database.leaves(name)) count += leaf.count
  }
  await database.close()
  return count
}
