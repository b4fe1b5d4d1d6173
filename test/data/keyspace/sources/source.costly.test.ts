// Runs one test suite against every kind of source of keys: a running bundled server and a real
// etcd (at the newest and at older revisions), a backup, a snapshot file saved by etcdctl, the data
// directory of a member, and exports.

import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Connection } from '../../../../src/connection/connect.js'
import { createFolderStore } from '../../../../src/data/backup/store/store.js'
import {
  openClusterSource,
  openPathSource,
} from '../../../../src/data/keyspace/sources/open-source.js'
import type { ReadDetail, Source } from '../../../../src/data/keyspace/sources/source.js'
import { parseSourceSpec } from '../../../../src/data/keyspace/sources/source-spec.js'
import { systemFiles as files } from '../../../../src/platform/files/files.js'
import { systemClock as clock } from '../../../../src/platform/time/clock.js'
import { openEnd } from '../../../../src/protocol/etcd/key-order.js'
import { type KeyRange, prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../../src/protocol/etcd/key-value-view.js'
import { startTestAgent } from '../../../support/backups/test-agent.js'
import { run } from '../../../support/cli/run.js'
import { open } from '../../../support/clients/connecting.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { noBucket } from '../../../support/s3/fake-bucket.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'
import {
  type KeyChange,
  type KeyState,
  type SampleHistory,
  writeSampleHistory,
} from '../sample-history.js'

/**
 * A server that contains the sample history, and the specifications of the sources that contain it.
 */
interface Fixture {
  history: SampleHistory
  connection: Connection
  /** The source specification for each kind of source. Each may be followed by `@REV`. */
  specs: Readonly<Record<string, string>>
}

const cleanups: (() => Promise<unknown>)[] = []
afterAll(async () => {
  for (const close of cleanups.reverse()) await close()
})

async function createFixture(server: { endpoint: string } & AsyncDisposable): Promise<Fixture> {
  cleanups.push(async () => server[Symbol.asyncDispose]())
  const connection = await open(server.endpoint)
  cleanups.push(() => connection.close())
  return {
    connection,
    history: await writeSampleHistory(connection),
    specs: { live: server.endpoint },
  }
}

const everything: KeyRange = { key: openEnd, range_end: openEnd }

async function listKeyValues(
  source: Source,
  range: KeyRange,
  detail?: ReadDetail,
): Promise<KeyValueView[]> {
  const kvs: KeyValueView[] = []
  for await (const batch of source.keyValues(range, detail && { detail })) kvs.push(...batch)
  return kvs
}

const toKeyState = ({
  key,
  value,
  createRevision,
  modRevision,
  version,
}: KeyValueView): KeyState => ({
  key: key.toString('latin1'),
  value: value.toString('latin1'),
  createRevision,
  modRevision,
  version,
})

async function listChanges(source: Source, range: KeyRange): Promise<KeyChange[]> {
  const all: KeyChange[] = []
  for await (const changes of source.changes(range)) {
    for (const { revision, isDeletion, pair } of changes) {
      const value = isDeletion ? undefined : pair.value.toString('latin1')
      all.push({ revision, key: pair.key.toString('latin1'), value })
    }
  }
  return all
}

interface Traits {
  /**
   * True if the source has older revisions, the changes between them, and the mod revision of each
   * key.
   */
  hasHistory: boolean
}

/** A test that does not apply to a kind of source is omitted rather than reported as skipped. */
const testIf = (applies: boolean): ((name: string, run: () => Promise<void>) => void) =>
  applies ? test : () => undefined

function suite(kind: string, fixture: () => Fixture, { hasHistory }: Traits = fullTraits): void {
  /** Returns the state at a revision, without the fields that this kind of source lacks. */
  const stateAt = (revision: number): KeyState[] => {
    const none = hasHistory ? {} : { createRevision: 0, modRevision: 0, version: 0 }
    return fixture()
      .history.at(revision)
      .map((one) => ({ ...one, ...none }))
  }
  const source = (at: string): Promise<Source> => {
    const { connection, specs: sourceSpecs } = fixture()
    const deps = { connection, call: {}, clock, files, openBucket: noBucket }
    const spec = parseSourceSpec(`${sourceSpecs[kind]}${at}`)
    return spec.kind === 'path'
      ? openPathSource(deps, spec)
      : openClusterSource(deps, { name: 'here', revision: spec.revision })
  }

  test('returns every key of the newest revision, in order, with all its fields', async () => {
    const { history } = fixture()
    await using opened = disposable(await source(''))
    expect((await listKeyValues(opened.source, everything, 'values')).map(toKeyState)).toEqual(
      stateAt(history.last),
    )
    expect(await opened.source.revision()).toBe(history.last)
  })

  testIf(hasHistory)('returns every key of an older revision', async () => {
    const { history } = fixture()
    for (const revision of [2, history.middle]) {
      await using opened = disposable(await source(`@${revision}`))
      const kvs = await listKeyValues(opened.source, everything, 'values')
      expect(kvs.map(toKeyState)).toEqual(history.at(revision))
      expect(await opened.source.revision()).toBe(revision)
    }
  })

  test('omits values, and reports their sizes on request', async () => {
    const { history } = fixture()
    await using opened = disposable(await source(''))
    const range = prefixRange(Buffer.from('/'))
    const expected = stateAt(history.last).filter(({ key }) => key.startsWith('/'))
    const keys = await listKeyValues(opened.source, range)
    expect(keys.map(toKeyState)).toEqual(expected.map((one) => ({ ...one, value: '' })))
    const sizes = await listKeyValues(opened.source, range, 'sizes')
    expect(sizes.map(({ valueSize }) => valueSize)).toEqual(expected.map((one) => one.value.length))
  })

  test('omits key-values that the filter rejects', async () => {
    const { history } = fixture()
    await using opened = disposable(await source(''))
    const isWanted = ({ valueSize }: KeyValueView): boolean => valueSize % 2 === 1
    const options = { detail: 'values', isWanted } as const
    const actual: KeyValueView[] = []
    for await (const batch of opened.source.keyValues(everything, options)) actual.push(...batch)
    const expected = stateAt(history.last).filter(({ value }) => value.length % 2 === 1)
    expect(actual.map(toKeyState)).toEqual(expected)
    expect(actual).not.toHaveLength(0)
    const transient: KeyState[] = []
    const batches = opened.source.transientKeyValues?.(everything, options) ?? [actual]
    for await (const batch of batches) for (const pair of batch) transient.push(toKeyState(pair))
    expect(transient).toEqual(expected)
  })

  test('reads, counts and gets keys for any range', async () => {
    const { history } = fixture()
    const all = stateAt(hasHistory ? history.middle : history.last)
    await using opened = disposable(await source(hasHistory ? `@${history.middle}` : ''))
    const bounds = fc.constantFrom('\0', '/app', '/app/', '/many/1', '/many/1/4', 'x', '\u00ff')
    await fc.assert(
      fc.asyncProperty(bounds, fc.oneof(bounds, fc.constant('')), async (from, end) => {
        const range = { key: Buffer.from(from, 'latin1'), range_end: Buffer.from(end, 'latin1') }
        const isInside = ({ key }: KeyState): boolean => {
          if (end === '') return key === from
          return key >= from && (end === '\0' || key < end)
        }
        const expected = all.filter(isInside)
        const actual = await listKeyValues(opened.source, range)
        expect(actual.map(({ key }) => key.toString('latin1'))).toEqual(expected.map((k) => k.key))
        expect(await opened.source.countKeys([range, everything])).toEqual([
          expected.length,
          all.length,
        ])
        const [one] = await opened.source.get([range.key])
        expect(one && toKeyState(one)).toEqual(all.find(({ key }) => key === from))
      }),
      { numRuns: repetitions({ always: 3, all: 25 }) },
    )
  })

  test('reports the size of every key', async () => {
    const { history } = fixture()
    await using opened = disposable(await source(''))
    const usage: unknown[] = []
    for await (const keys of opened.source.usage(everything)) {
      const live = keys.filter(({ isDeleted }) => isDeleted !== true)
      usage.push(...live.map(({ key, sizeBytes }) => [key.toString('latin1'), sizeBytes]))
    }
    const sizeOf = ({ key, value }: KeyState) => [key, key.length + value.length]
    expect(usage).toEqual(stateAt(history.last).map(sizeOf))
  })

  testIf(hasHistory)(
    'returns every change of all keys or of one key, up to its revision',
    async () => {
      const { history } = fixture()
      await using opened = disposable(await source(''))
      expect(await listChanges(opened.source, everything)).toEqual(history.changes)
      for (const key of ['/app/db/host', '/app/db/port', '/app/gone', '/none']) {
        const range = { key: Buffer.from(key), range_end: Buffer.alloc(0) }
        expect(await listChanges(opened.source, range)).toEqual(
          history.changes.filter((one) => one.key === key),
        )
      }
      await using before = disposable(await source(`@${history.middle}`))
      expect(await listChanges(before.source, everything)).toEqual(
        history.changes.filter(({ revision }) => revision <= history.middle),
      )
    },
  )

  testIf(hasHistory)('rejects a future revision and reports the newest one', async () => {
    const { history } = fixture()
    const reading = async (): Promise<unknown> => {
      await using opened = disposable(await source('@99999'))
      return await listKeyValues(opened.source, everything)
    }
    await expect(reading()).rejects.toThrow(
      `revision 99999 does not exist yet; the newest is ${history.last}`,
    )
  })

  testIf(!hasHistory)(
    'rejects requests for other revisions or history, with the reason',
    async () => {
      const { history } = fixture()
      await expect(source(`@${history.middle}`)).rejects.toThrow(
        `is an export, which holds only one revision (${history.last}): leave out @${history.middle}`,
      )
      await using opened = disposable(await source(''))
      await expect(listChanges(opened.source, everything)).rejects.toThrow(
        'is an export: it has no history',
      )
    },
  )
}

const fullTraits: Traits = { hasHistory: true }

const disposable = (source: Source) => ({
  source,
  [Symbol.asyncDispose]: () => source.close(),
})

describe('the bundled server', () => {
  let fixture: Fixture
  beforeAll(async () => {
    fixture = await createFixture(await startEmbedded({ storage: 'memory' }))
  })
  suite('live', () => fixture)

  describe('backed up by a backup agent', () => {
    let backupFixture: Fixture
    const folder = suiteDir()
    beforeAll(async () => {
      const server = await startEmbedded({ storage: 'memory' })
      const connection = await open(server.endpoint)
      cleanups.push(() => connection.close())
      const agent = startTestAgent(createFolderStore(folder, files), connection)
      await agent.waitForLog('took a snapshot')
      backupFixture = { ...(await createFixture(server)), specs: { backup: folder } }
      await agent.waitForRevision(backupFixture.history.last)
      await agent.stop()
    })
    suite('backup', () => backupFixture)
  })

  describe('exported', () => {
    const formats: readonly [string, readonly string[]][] = [
      ['lines', ['--format', 'jsonl']],
      ['yaml', ['--format', 'yaml']],
      ['folder', ['--to-dir']],
    ]
    const dir = suiteDir()
    beforeAll(async () => {
      const env = { ETCDCTL_ENDPOINTS: fixture.specs.live ?? '' }
      for (const [kind, flags] of formats) {
        const file = path.join(dir, kind)
        const isFolder = kind === 'folder'
        const args = ['export', ...flags, ...(isFolder ? [file] : [])]
        const { code, stdout } = await run(args, { env, connection: 'real' })
        expect(code).toBe(0)
        if (!isFolder) await writeFile(file, stdout)
        fixture.specs = { ...fixture.specs, [kind]: file }
      }
    })
    describe.each(formats)('as %s', (kind) => suite(kind, () => fixture, { hasHistory: false }))
  })
})

describeWithEtcd('a real etcd', () => {
  let killed: Fixture
  let fixture: Fixture
  beforeAll(async () => {
    const etcd = await startRealEtcd()
    const saved = path.join(etcd.dir, 'saved.db')
    fixture = await createFixture(etcd)
    await etcd.etcdctl(['snapshot', 'save', saved])
    fixture.specs = { ...fixture.specs, saved }
    // With these flags, all writes are only in the WAL and not yet in the database.
    const flags = ['--backend-batch-interval=1h', '--backend-batch-limit=1000000']
    const uncommittedEtcd = await startRealEtcd({ flags })
    killed = await createFixture(uncommittedEtcd)
    await uncommittedEtcd.stop('SIGKILL')
    killed.specs = { directory: path.join(uncommittedEtcd.dir, 'data') }
  })
  describe('running', () => suite('live', () => fixture))
  describe('saved by etcdctl', () => suite('saved', () => fixture))
  describe('killed', () => suite('directory', () => killed))
})
