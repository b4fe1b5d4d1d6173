// One suite for every kind of source: a running bundled server and a real etcd, now and at an older
// revision, a snapshot file that etcdctl saved, the directory of a member, and exports.
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { type KeyRange, openEnd, prefixRange } from '../../../src/connection/key-range.js'
import { folderStore } from '../../../src/data/backup/store.js'
import { type OpenSourceDeps, openSource } from '../../../src/data/keyspace/open-source.js'
import type { ReadDetail, Source } from '../../../src/data/keyspace/source.js'
import { parseSourceSpec } from '../../../src/data/keyspace/source-spec.js'
import { systemClock as clock } from '../../../src/platform/clock.js'
import { systemFiles as files } from '../../../src/platform/files.js'
import type { KeyValueView } from '../../../src/protocol/etcd/key-value-view.js'
import { run } from '../../cli/framework/run.js'
import { startEmbedded } from '../../support/embedded.js'
import { noBucket } from '../../support/fake-bucket.js'
import { describeWithEtcd, startRealEtcd } from '../../support/real-etcd.js'
import { following } from '../backup/following.js'
import { type Known, open, type Story, type Told, tell } from './stores.js'

/** A server with the history in it, and the words that name sources with it. */
interface Stage {
  story: Story
  connection: Connection
  /** By kind; each may be followed by `@REV`. */
  words: Readonly<Record<string, string>>
}

const closing: (() => Promise<unknown>)[] = []
afterAll(async () => {
  for (const close of closing.reverse()) await close()
})

async function staged(server: { endpoint: string } & AsyncDisposable): Promise<Stage> {
  closing.push(async () => server[Symbol.asyncDispose]())
  const connection = await open(server.endpoint)
  closing.push(() => connection.close())
  return { connection, story: await tell(connection), words: { live: server.endpoint } }
}

const everything: KeyRange = { key: openEnd, range_end: openEnd }

async function listed(
  source: Source,
  range: KeyRange,
  detail?: ReadDetail,
): Promise<KeyValueView[]> {
  const pairs: KeyValueView[] = []
  for await (const batch of source.pairs(range, detail && { detail })) pairs.push(...batch)
  return pairs
}

const known = ({ key, value, createRevision, modRevision, version }: KeyValueView): Known => ({
  key: key.toString('latin1'),
  value: value.toString('latin1'),
  createRevision,
  modRevision,
  version,
})

async function told(source: Source, range: KeyRange): Promise<Told[]> {
  const all: Told[] = []
  for await (const changes of source.changes(range)) {
    for (const { revision, isDeletion, pair } of changes) {
      const value = isDeletion ? undefined : pair.value.toString('latin1')
      all.push({ revision, key: pair.key.toString('latin1'), value })
    }
  }
  return all
}

interface Traits {
  /** Older revisions, what changed between them, and which revision changed a key last. */
  hasHistory: boolean
}

/** What a kind of source does not have is no test of it, not a skipped one. */
const testIf = (isSo: boolean): ((name: string, run: () => Promise<void>) => void) =>
  isSo ? test : () => undefined

function suite(kind: string, stage: () => Stage, { hasHistory }: Traits = whole): void {
  /** What the source can know of the state at a revision. */
  const stateAt = (revision: number): Known[] => {
    const none = hasHistory ? {} : { createRevision: 0, modRevision: 0, version: 0 }
    return stage()
      .story.at(revision)
      .map((one) => ({ ...one, ...none }))
  }
  const source = (at: string): Promise<Source> => {
    const { connection, words } = stage()
    const parts: OpenSourceDeps = {
      connect: async () => connection,
      endpoints: async () => ['here'],
      call: {},
      clock,
      files,
      bucket: noBucket,
    }
    return openSource(parseSourceSpec(`${words[kind]}${at}`), parts)
  }

  test('says every key of the newest revision, in order, with all that is known of it', async () => {
    const { story } = stage()
    await using there = closed(await source(''))
    expect((await listed(there.source, everything, 'values')).map(known)).toEqual(
      stateAt(story.last),
    )
    expect(await there.source.revision()).toBe(story.last)
  })

  testIf(hasHistory)('says the same of any older revision', async () => {
    const { story } = stage()
    for (const revision of [2, story.middle]) {
      await using there = closed(await source(`@${revision}`))
      const pairs = await listed(there.source, everything, 'values')
      expect(pairs.map(known)).toEqual(story.at(revision))
      expect(await there.source.revision()).toBe(revision)
    }
  })

  test('leaves out values, and tells their size, when asked to', async () => {
    const { story } = stage()
    await using there = closed(await source(''))
    const range = prefixRange(Buffer.from('/'))
    const expected = stateAt(story.last).filter(({ key }) => key.startsWith('/'))
    const keys = await listed(there.source, range)
    expect(keys.map(known)).toEqual(expected.map((one) => ({ ...one, value: '' })))
    const sizes = await listed(there.source, range, 'sizes')
    expect(sizes.map(({ valueSize }) => valueSize)).toEqual(expected.map((one) => one.value.length))
  })

  test('leaves out pairs that are not wanted', async () => {
    const { story } = stage()
    await using there = closed(await source(''))
    const isWanted = ({ valueSize }: KeyValueView): boolean => valueSize % 2 === 1
    const options = { detail: 'values', isWanted } as const
    const found: KeyValueView[] = []
    for await (const batch of there.source.pairs(everything, options)) found.push(...batch)
    const expected = stateAt(story.last).filter(({ value }) => value.length % 2 === 1)
    expect(found.map(known)).toEqual(expected)
    expect(found).not.toHaveLength(0)
    const passing: Known[] = []
    const batches = there.source.transientPairs?.(everything, options) ?? [found]
    for await (const batch of batches) for (const pair of batch) passing.push(known(pair))
    expect(passing).toEqual(expected)
  })

  test('reads, counts and finds keys from anywhere to anywhere', async () => {
    const { story } = stage()
    const all = stateAt(hasHistory ? story.middle : story.last)
    await using there = closed(await source(hasHistory ? `@${story.middle}` : ''))
    const bounds = fc.constantFrom('\0', '/app', '/app/', '/many/1', '/many/1/4', 'x', '\u00ff')
    await fc.assert(
      fc.asyncProperty(bounds, fc.oneof(bounds, fc.constant('')), async (from, end) => {
        const range = { key: Buffer.from(from, 'latin1'), range_end: Buffer.from(end, 'latin1') }
        const isInside = ({ key }: Known): boolean => {
          if (end === '') return key === from
          return key >= from && (end === '\0' || key < end)
        }
        const expected = all.filter(isInside)
        const found = await listed(there.source, range)
        expect(found.map(({ key }) => key.toString('latin1'))).toEqual(expected.map((k) => k.key))
        expect(await there.source.counts([range, everything])).toEqual([
          expected.length,
          all.length,
        ])
        const [one] = await there.source.get([range.key])
        expect(one && known(one)).toEqual(all.find(({ key }) => key === from))
      }),
      { numRuns: 25 },
    )
  })

  test('tells what every key takes', async () => {
    const { story } = stage()
    await using there = closed(await source(''))
    const usage: unknown[] = []
    for await (const keys of there.source.usage(everything)) {
      const live = keys.filter(({ isDeleted }) => isDeleted !== true)
      usage.push(...live.map(({ key, sizeBytes }) => [key.toString('latin1'), sizeBytes]))
    }
    const sizeOf = ({ key, value }: Known) => [key, key.length + value.length]
    expect(usage).toEqual(stateAt(story.last).map(sizeOf))
  })

  testIf(hasHistory)('tells every change of all keys and of one, up to its revision', async () => {
    const { story } = stage()
    await using there = closed(await source(''))
    expect(await told(there.source, everything)).toEqual(story.changes)
    for (const key of ['/app/db/host', '/app/db/port', '/app/gone', '/none']) {
      const range = { key: Buffer.from(key), range_end: Buffer.alloc(0) }
      expect(await told(there.source, range)).toEqual(
        story.changes.filter((one) => one.key === key),
      )
    }
    await using before = closed(await source(`@${story.middle}`))
    expect(await told(before.source, everything)).toEqual(
      story.changes.filter(({ revision }) => revision <= story.middle),
    )
  })

  testIf(hasHistory)(
    'refuses a revision that lies ahead, and says which is the newest',
    async () => {
      const { story } = stage()
      const reading = async (): Promise<unknown> => {
        await using there = closed(await source('@99999'))
        return await listed(there.source, everything)
      }
      await expect(reading()).rejects.toThrow(
        `revision 99999 does not exist yet; the newest is ${story.last}`,
      )
    },
  )

  testIf(!hasHistory)('refuses other revisions and history, and says why', async () => {
    const { story } = stage()
    await expect(source(`@${story.middle}`)).rejects.toThrow(
      `is an export, which has one revision (${story.last}): leave out @${story.middle}`,
    )
    await using there = closed(await source(''))
    await expect(told(there.source, everything)).rejects.toThrow('is an export: it has no history')
  })
}

const whole: Traits = { hasHistory: true }

const closed = (source: Source) => ({
  source,
  [Symbol.asyncDispose]: () => source.close(),
})

describe('the bundled server', () => {
  let stage: Stage
  beforeAll(async () => {
    stage = await staged(await startEmbedded({ storage: 'memory' }))
  })
  suite('live', () => stage)

  describe('followed by a backup', () => {
    let followed: Stage
    beforeAll(async () => {
      const server = await startEmbedded({ storage: 'memory' })
      const folder = await mkdtemp(path.join(tmpdir(), 'backup-'))
      closing.push(() => rm(folder, { recursive: true }))
      const connection = await open(server.endpoint)
      closing.push(() => connection.close())
      const follower = following(folderStore(folder, files), connection)
      await follower.said('took a snapshot')
      followed = { ...(await staged(server)), words: { backup: folder } }
      await follower.reached(followed.story.last)
      await follower.stop()
    })
    suite('backup', () => followed)
  })

  describe('exported', () => {
    const words: readonly [string, readonly string[]][] = [
      ['lines', ['--format', 'jsonl']],
      ['yaml', ['--format', 'yaml']],
      ['folder', ['--to-dir']],
    ]
    beforeAll(async () => {
      const dir = await mkdtemp(path.join(tmpdir(), 'exported-'))
      closing.push(() => rm(dir, { recursive: true }))
      const env = { ETCDCTL_ENDPOINTS: stage.words.live ?? '' }
      for (const [kind, flags] of words) {
        const file = path.join(dir, kind)
        const isFolder = kind === 'folder'
        const line = ['export', ...flags, ...(isFolder ? [file] : [])]
        const { code, stdout } = await run(line, { env, connection: 'real' })
        expect(code).toBe(0)
        if (!isFolder) await writeFile(file, stdout)
        stage.words = { ...stage.words, [kind]: file }
      }
    })
    describe.each(words)('as %s', (kind) => suite(kind, () => stage, { hasHistory: false }))
  })
})

describeWithEtcd('a real etcd', () => {
  let killed: Stage
  let stage: Stage
  beforeAll(async () => {
    const etcd = await startRealEtcd()
    const saved = path.join(etcd.dir, 'saved.db')
    stage = await staged(etcd)
    await etcd.etcdctl(['snapshot', 'save', saved])
    stage.words = { ...stage.words, saved }
    // All that this one was told is in its log and in no database.
    const flags = ['--backend-batch-interval=1h', '--backend-batch-limit=1000000']
    const hasty = await startRealEtcd({ flags })
    killed = await staged(hasty)
    await hasty.stop('SIGKILL')
    killed.words = { directory: path.join(hasty.dir, 'data') }
  })
  describe('running', () => suite('live', () => stage))
  describe('saved by etcdctl', () => suite('saved', () => stage))
  describe('killed', () => suite('directory', () => killed))
})
