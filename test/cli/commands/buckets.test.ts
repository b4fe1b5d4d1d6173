// Backups and snapshot files in a bucket, on a real S3 server: commands say what they say of the
// same files on this machine.
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { openBucket } from '../../../src/data/s3/bucket.js'
import { loadBucketSettings } from '../../../src/data/s3/settings.js'
import { systemClock as clock } from '../../../src/platform/clock.js'
import { systemFiles as files } from '../../../src/platform/files.js'
import { systemRandom as random } from '../../../src/platform/random.js'
import { open } from '../../data/keyspace/stores.js'
import { recordedFile } from '../../data/snapshot/files.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { madeBackup } from '../../support/made-backup.js'
import { describeWithS3, type S3Server, startS3Server } from '../../support/s3-server.js'
import { lastLine, run } from '../framework/run.js'

describeWithS3('a bucket', () => {
  let server: S3Server
  let cluster: Embedded
  let folder: string
  /** Of the follower's only change after its snapshot. */
  const time = Date.parse('2026-12-23T14:05:00')

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'buckets-'))
    ;[server, cluster] = await Promise.all([startS3Server(), startEmbedded({ storage: 'memory' })])
    await server.createBucket('backups')
    const endpoint = { AWS_ENDPOINT_URL_S3: server.endpoint }
    const machine = { files, clock, random, env: { ...server.env, ...endpoint } }
    const bucket = openBucket('backups', await loadBucketSettings(machine))
    await bucket.write('nightly/a+b@20m.db', await readFile(recordedFile))

    const connection = await open(cluster.endpoint)
    const put = (value: string) =>
      connection.kv.put({ key: Buffer.from('/app/mode'), value: Buffer.from(value) })
    await put('old')
    const backup = await madeBackup(folder, cluster.endpoint)
    await put('live')
    await backup.follow(() => time)
    await put('new')
    await connection.close()
    // As another tool copies it.
    for (const name of await readdir(folder)) {
      await bucket.write(`pre@fix/${name}`, await readFile(path.join(folder, name)))
    }
  })

  afterAll(async () => {
    await server[Symbol.asyncDispose]()
    await cluster[Symbol.asyncDispose]()
    await rm(folder, { recursive: true })
  })

  const cli = async (...words: string[]) => {
    const env = { ...server.env, ETCDCTL_ENDPOINTS: cluster.endpoint, HOME: folder }
    const flags = ['--s3-endpoint', server.endpoint]
    const ended = await run([...words, ...flags], { env, connection: 'real' })
    const { code, stdout, stderr } = ended
    return { code, stdout: String(stdout), stderr, last: lastLine(ended) }
  }

  test.each([
    ['snapshot status', 'nightly/a+b@20m.db'],
    ['snapshot verify', 'nightly/a+b@20m.db'],
    ['snapshot hashkv', 'nightly/a+b@20m.db'],
    ['ls --from', 'nightly/a+b@20m.db'],
    ['ls /app/ --from', 'pre@fix'],
    ['get --prefix /app/ --snapshot', 'pre@fix@2'],
    ['find /app/ --name mode --from', 'pre@fix@2'],
    ['du --from', 'pre@fix@2'],
    ['diff /app/ --from', 'pre@fix@2026-12-23 14:04:59'],
    ['history /app/mode --from', 'pre@fix'],
    ['export /app/ --from', 'pre@fix@3'],
    ['rollback /app/ --dry-run --from', 'pre@fix@2'],
    ['ls --from', 'pre@fix@7'],
  ])('%s s3://backups/%s', async (words, place) => {
    const here = place.replace('pre@fix', folder).replace('nightly/a+b@20m.db', recordedFile)
    const remote = `s3://backups/${place}`
    const [found, expected] = [
      await cli(...words.split(' '), remote),
      await cli(...words.split(' '), here),
    ]
    const alike = (text: string): string =>
      text.replaceAll(folder, 's3://backups/pre@fix').replaceAll(recordedFile, remote)
    expect(found.stdout).toBe(alike(expected.stdout))
    expect(found.stderr).toBe(alike(expected.stderr))
    expect(found.stdout + found.stderr).not.toBe('')
  })

  test('a context knows the bucket of its backup, and the server of the bucket', async () => {
    const to = ['--endpoints', cluster.endpoint, '--backup', 's3://backups/pre@fix']
    expect((await cli('context', 'set', 'prod', ...to)).code).toBe(0)
    const env = { ...server.env, HOME: folder }
    const from = 'prod@2026-12-23 14:05'
    const { stdout, stderr } = await run(['ls', '/app/', '--from', from], { env })
    expect(`${stdout}${stderr}`).toBe('mode\n')
  })

  test('a snapshot is saved as a whole, in place of the last one, and restored', async () => {
    const place = 's3://backups/new/prod.db'
    const saved = `Snapshot saved at ${place}\n`
    expect(await cli('snapshot', 'save', place)).toMatchObject({ code: 0, stderr: '' })
    expect((await cli('ls', '/app/', '--from', `${place}@2`)).stdout).toBe('mode\n')
    const again = await cli('snapshot', 'save', place, '--from', 's3://backups/pre@fix@3')
    expect(again).toMatchObject({ code: 0, stderr: '', stdout: `${saved}Revision 3\n` })
    const dataDir = path.join(folder, 'new.etcd')
    const restored = await cli('snapshot', 'restore', place, '--data-dir', dataDir)
    expect(restored).toMatchObject({ code: 0, stderr: '' })
    const file = path.join(dataDir, 'member/snap/db')
    const { stdout } = await cli('get', '/app/mode', '--snapshot', file, '--print-value-only')
    expect(stdout).toBe('live\n')
  })

  test('a snapshot that cannot be saved leaves nothing, and what was there as it was', async () => {
    const place = 's3://backups/pre@fix'
    expect((await cli('snapshot', 'save', place)).last).toMatch(/pre@fix is a folder/)
    expect((await cli('ls', '--from', 's3://backups/nightly')).last).toMatch(/without a backup/)
    const other = 's3://backups/nightly/a+b@20m.db'
    const before = await cli('snapshot', 'status', other)
    async function* snapshot() {
      // More than goes up in one request.
      yield { blob: Buffer.alloc(9 * 2 ** 20), remaining_bytes: '1', version: '' }
      throw new Error('the member is gone')
    }
    const words = ['snapshot', 'save', other, '--s3-endpoint', server.endpoint]
    const failed = await run(words, { env: server.env, connection: () => ({ snapshot }) })
    expect(lastLine(failed)).toBe('Error: the member is gone')
    expect(await cli('snapshot', 'status', other)).toEqual(before)
  })

  test.each([
    ['s3://backups/b.db', 'stat s3://backups/b.db: no such file or directory'],
    ['s3://backup/b.db', /^bucket s3:\/\/backup not found at 127/],
    ['s3://', /invalid S3 URL/],
  ])('snapshot status %s is refused', async (place, message) => {
    const { last } = await cli('snapshot', 'status', place)
    expect(last.replace('Error: ', '')).toMatch(message)
  })
})
