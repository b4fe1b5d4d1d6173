// These tests check that backups and undo data written by released versions can be read in full,
// produce the recorded output, and can be continued. scripts/record/backup.ts describes the history
// of the recorded cluster.

import { existsSync, readFileSync } from 'node:fs'
import { cp, mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { finishedFiles, readChain } from '../../src/data/backup/chain/chain.js'
import { openIndex } from '../../src/data/backup/format/key-index.js'
import {
  decodeSegmentHeader,
  encodeSegmentHeader,
} from '../../src/data/backup/format/segment-header.js'
import {
  readVerification,
  writeVerification,
} from '../../src/data/backup/format/verification-record.js'
import { createFolderStore } from '../../src/data/backup/store/store.js'
import { systemFiles } from '../../src/platform/files/files.js'
import { currentProcessOwner } from '../../src/storage/dir-lock.js'
import { liveRun } from '../support/cli/live-run.js'
import { run } from '../support/cli/run.js'
import { tsctl as tsctlTool } from '../support/cli/tools.js'
import { testDir } from '../support/disks/test-dirs.js'
import { repetitions } from '../support/runner/repetitions.js'
import { describeWithS3, startS3Server } from '../support/s3/s3-server.js'
import { startScriptedS3 } from '../support/s3/scripted-s3.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { unpackArchive } from './archive.js'
import {
  type BackupRecording,
  bucketUrl,
  createBucket,
  type Layout,
  normalizeOutput,
  objectPrefix,
  s3Env,
} from './backup-support.js'
import { releases } from './releases.js'

type Env = Record<string, string>

const polling = { timeout: 60_000, interval: 250 }

let dir = ''
beforeEach(() => {
  dir = testDir()
  vi.stubEnv('TZ', 'UTC')
})
afterEach(() => {
  vi.unstubAllEnvs()
})

async function outputOf(line: string, env: Env = {}): Promise<string> {
  const { code, stdout, lastError } = await tsctlTool.run(line.split(' '), { TZ: 'UTC', ...env })
  expect(code, `${line}: ${lastError}`).toBe(0)
  return Buffer.from(stdout, 'latin1').toString()
}

/** Starts `backup follow`. Disposal stops it. */
function startFollowing(location: string, env: Env) {
  const writer = liveRun(['backup', 'follow', location, '--upload-every=100ms'], env)
  return {
    log: writer.stderr,
    async [Symbol.asyncDispose]() {
      writer.interrupt('SIGTERM')
      await writer.code
    },
  }
}

/** The sentences of `backup verify` and `backup status` are for people, and have been reworded. */
const withCurrentWording = (recorded: string): string =>
  recorded
    .replace(
      /^(histories +\d+: )(the cluster was restored)$/m,
      '$1a new one began when $2 or replaced; --ranges lists each history',
    )
    .replace(', 0 made again from the changes', ' checked')
    .replace(
      /, (\d+) made again from the changes/,
      ' checked, $1 compared with a replay of the change log',
    )

interface FilledBucket extends AsyncDisposable {
  readonly env: Env
}

type Objects = ReadonlyMap<string, Buffer>

async function startMemoryBucket(objects: Objects): Promise<FilledBucket> {
  const s3 = await startScriptedS3()
  for (const [name, content] of objects) s3.objects.set(name, content)
  const keys = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' }
  const env = { ...keys, AWS_REGION: 'us-east-1', AWS_ENDPOINT_URL: s3.endpoint }
  return { env, [Symbol.asyncDispose]: () => s3[Symbol.asyncDispose]() }
}

async function startRealBucket(objects: Objects): Promise<FilledBucket> {
  const s3 = await startS3Server()
  try {
    const bucket = await createBucket(s3)
    for (const [name, content] of objects) await bucket.write(name, content)
  } catch (error) {
    await s3[Symbol.asyncDispose]()
    throw error
  }
  return { env: s3Env(s3), [Symbol.asyncDispose]: () => s3[Symbol.asyncDispose]() }
}

const startBucket = repetitions({ always: startMemoryBucket, all: startRealBucket })
const describeWithBucket = repetitions<typeof describeWithS3>({
  always: (name, suite) => describe(name, suite),
  all: describeWithS3,
})

const withBackup = releases.filter(({ folder }) => existsSync(path.join(folder, 'backup.json')))

/** SEED selects the release that CI checks thoroughly. */
const sampledRelease = withBackup[Number(process.env.SEED ?? 1) % withBackup.length]

/** These command lines read every file of a backup, and its newest state. */
const essentialLine = /^backup verify|--snapshot BACKUP$/

describe.each(withBackup)('the backup of $name', ({ folder }) => {
  const recording: BackupRecording = JSON.parse(readFileSync(`${folder}/backup.json`, 'utf8'))
  const unpack = (name: Layout | 'cluster'): Promise<string> =>
    unpackArchive(path.join(folder, `backup-${name}.tar.gz`), { to: path.join(dir, name) })

  /** A backup in one of these layouts gets every recorded command line, and is continued. */
  const thoroughLayouts = repetitions<Layout[]>({
    always: folder === sampledRelease?.folder ? ['folder'] : [],
    all: ['folder', 'bucket'],
  })

  async function expectOutputs(layout: Layout, location: string, env: Env = {}): Promise<void> {
    for (const [line, expected] of Object.entries(recording.outputs[layout])) {
      if (!thoroughLayouts.includes(layout) && !essentialLine.test(line)) continue
      const output = await outputOf(line.replace('BACKUP', location), env)
      expect(normalizeOutput(output, { location }), line).toBe(withCurrentWording(expected))
    }
  }

  /** The recorded writer was killed, so this also takes over its lock or its unfinished file. */
  async function expectToContinue(location: string, bucketEnv: Env = {}): Promise<void> {
    await using server = await startEmbedded({ dataDir: await unpack('cluster') })
    const env = { ...bucketEnv, ETCDCTL_ENDPOINTS: server.endpoint }
    const status = async () => JSON.parse(await outputOf(`backup status ${location} -w json`, env))
    await outputOf('put app/a continued', env)
    await using writer = startFollowing(location, env)
    await expect
      .poll(writer.log, polling)
      .toContain(`backup resumed\t{"after-revision": ${recording.revision}}`)
    const continued = { revision: recording.revision + 1, gaps: 1, problems: 0 }
    await expect.poll(status, polling).toMatchObject([continued])
    const value = `get app/a --print-value-only --snapshot ${location}`
    expect(await outputOf(value, env)).toBe('continued\n')
    expect(await outputOf(`${value}@10`, env)).toBe('3\n')
    expect(await outputOf(`backup status ${location}`, env)).toMatch(/^histories +2:/m)
    await outputOf(`backup verify ${location} --live`, env)
  }

  async function fillBucket(): Promise<FilledBucket> {
    const unpacked = await unpack('bucket')
    const objects = new Map<string, Buffer>()
    for (const name of await readdir(unpacked)) {
      objects.set(objectPrefix + name, await readFile(path.join(unpacked, name)))
    }
    return startBucket(objects)
  }

  describe('in a folder', () => {
    test('produces the recorded output', async () => {
      await expectOutputs('folder', await unpack('folder'))
    })

    test('has segment headers that re-encode byte for byte', async () => {
      const backup = await unpack('folder')
      const names = (await readdir(backup)).filter((name) => name.endsWith('.changes'))
      expect(names).toHaveLength(6)
      for (const name of names) {
        const content = await readFile(path.join(backup, name), 'latin1')
        const [json = ''] = /\{"format":(?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*\}/.exec(content) ?? []
        expect(encodeSegmentHeader(decodeSegmentHeader(Buffer.from(json), name)).toString()).toBe(
          json,
        )
      }
    })

    // Readers silently ignore an index that they cannot open, so the output does not show this.
    test('has key indexes that open and match their files', async () => {
      const store = createFolderStore(await unpack('folder'), systemFiles)
      const files = finishedFiles((await readChain(store)).runs)
      expect(files.length).toBeGreaterThanOrEqual(6)
      for (const file of files) {
        const index = await openIndex(store, file)
        expect(await index?.matches(store, file), file.name).toBe(true)
        await index?.close()
      }
    })

    test('has a verification result that re-encodes byte for byte', async () => {
      const backup = await unpack('folder')
      const verification = await readVerification(createFolderStore(backup, systemFiles))
      if (verification === undefined) throw new Error('the verification result was not read')
      const copy = path.join(dir, 'copy')
      await mkdir(copy)
      await writeVerification(createFolderStore(copy, systemFiles), verification)
      const [name = ''] = await readdir(copy)
      expect(await readFile(`${copy}/${name}`, 'utf8')).toBe(
        await readFile(`${backup}/${name}`, 'utf8'),
      )
    })

    test('is not taken over while the owner of its lock is running', async ({ skip }) => {
      skip(!existsSync('/proc/self/stat'), 'this system has no /proc')
      const backup = await unpack('folder')
      const lockFile = path.join(backup, 'follow.lock')
      const lockFormat = /^\d+ \d+ [0-9a-f-]{36}\n$/
      expect(await readFile(lockFile, 'utf8')).toMatch(lockFormat)
      const owner = `${(await currentProcessOwner(systemFiles)).identity}\n`
      expect(owner).toMatch(lockFormat)
      await writeFile(lockFile, owner)
      const { stderr } = await run(['backup', 'follow', backup])
      expect(stderr).toContain(`process ${process.pid}`)
    })
  })

  describeWithBucket('in a bucket', () => {
    test('produces the recorded output', async () => {
      await using bucket = await fillBucket()
      await expectOutputs('bucket', bucketUrl, bucket.env)
    })
  })

  for (const layout of thoroughLayouts) {
    const describeLayout = layout === 'bucket' ? describeWithBucket : describe
    describeLayout(`in a ${layout}, after its writer was killed`, () => {
      test('can be continued', async () => {
        await using bucket = layout === 'bucket' ? await fillBucket() : undefined
        await expectToContinue(bucket ? bucketUrl : await unpack('folder'), bucket?.env)
      })
    })
  }

  test('undo data restores changed, created and deleted keys after a compaction', async () => {
    await using server = await startEmbedded({ dataDir: await unpack('cluster') })
    const state = path.join(dir, 'state')
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, XDG_STATE_HOME: state }
    const rollback = `rollback --changes ${recording.undoRevisions} --leases renew --yes`
    const withoutUndoData = await run(rollback.split(' '), { env, connection: 'real' })
    expect(withoutUndoData.stderr).toContain('compacted')
    // Undo data only applies to the address at which it was saved.
    await cp(path.join(folder, 'state'), state, { recursive: true })
    for (const name of await readdir(path.join(state, 'tsctl'))) {
      const file = path.join(state, 'tsctl', name)
      const content = await readFile(file, 'utf8')
      await writeFile(file, content.replace(recording.endpoint, server.endpoint))
    }
    await outputOf(rollback, env)
    const rows = (await outputOf('export', env)).trim().split('\n').slice(1, -1)
    expect(rows.map((row) => JSON.parse(row))).toEqual([
      { key: 'app/a', value: '3' },
      { key: 'app/b', value: '1' },
      { key: 'app/c', value: '2' },
      { key: 'jobs/binary', valueBase64: '/wA=' },
      { key: 'jobs/leased', value: 'x', lease: expect.any(String), ttl: 1_000_000 },
    ])
  })
})
