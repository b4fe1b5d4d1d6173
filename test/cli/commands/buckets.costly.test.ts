// Tests backups and snapshot files in a bucket on a real S3 server. Commands must print the same
// output for them as for the same files on the local disk.
import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { openBucket } from '../../../src/data/s3/bucket.js'
import { loadBucketSettings } from '../../../src/data/s3/settings.js'
import { systemFiles as files } from '../../../src/platform/files/files.js'
import { systemRandom as random } from '../../../src/platform/random.js'
import { systemClock as clock } from '../../../src/platform/time/clock.js'
import { startSyntheticBackup } from '../../support/backups/synthetic-backup.js'
import { lastLine, run } from '../../support/cli/run.js'
import { open } from '../../support/clients/connecting.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { describeWithS3, type S3Server, startS3Server } from '../../support/s3/s3-server.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import { recordedFile } from '../../support/storage/snapshot-files.js'

describeWithS3('a bucket', () => {
  let server: S3Server
  let cluster: EmbeddedServer
  const folder = suiteDir()
  /** The time of the only change that the backup agent records after its snapshot. */
  const time = Date.parse('2026-12-23T14:05:00')

  beforeAll(async () => {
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
    const backup = await startSyntheticBackup(folder, cluster.endpoint)
    await put('live')
    await backup.follow(() => time)
    await put('new')
    await connection.close()
    // Upload the backup file by file, as a third-party tool would copy it.
    for (const name of await readdir(folder)) {
      await bucket.write(`pre@fix/${name}`, await readFile(path.join(folder, name)))
    }
  })

  afterAll(async () => {
    await server[Symbol.asyncDispose]()
    await cluster[Symbol.asyncDispose]()
  })

  const withS3 = async (...args: string[]) => {
    const env = { ...server.env, ETCDCTL_ENDPOINTS: cluster.endpoint, HOME: folder }
    const flags = ['--s3-endpoint', server.endpoint]
    const result = await run([...args, ...flags], { env, connection: 'real' })
    const { code, stdout, stderr } = result
    return { code, stdout: String(stdout), stderr, last: lastLine(result) }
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
  ])('%s s3://backups/%s prints the same as for the local copy', async (args, location) => {
    const localPath = location
      .replace('pre@fix', folder)
      .replace('nightly/a+b@20m.db', recordedFile)
    const remote = `s3://backups/${location}`
    const [actual, expected] = [
      await withS3(...args.split(' '), remote),
      await withS3(...args.split(' '), localPath),
    ]
    const withRemotePaths = (text: string): string =>
      text.replaceAll(folder, 's3://backups/pre@fix').replaceAll(recordedFile, remote)
    expect(actual.stdout).toBe(withRemotePaths(expected.stdout))
    expect(actual.stderr).toBe(withRemotePaths(expected.stderr))
    expect(actual.stdout + actual.stderr).not.toBe('')
  })

  test('a context stores the backup location and the S3 endpoint', async () => {
    const to = ['--endpoints', cluster.endpoint, '--backup', 's3://backups/pre@fix']
    expect((await withS3('context', 'set', 'prod', ...to)).code).toBe(0)
    const env = { ...server.env, HOME: folder }
    const from = 'prod@2026-12-23 14:05'
    const { stdout, stderr } = await run(['ls', '/app/', '--from', from], { env })
    expect(String(stdout)).toBe('mode\n')
    // This run cannot connect to the cluster.
    expect(stderr).toMatch(/^could not check that s3:\/\/backups\/pre@fix\?endpoint=.*\n$/)
  })

  test('snapshot save uploads and replaces an object, and snapshot restore reads it', async () => {
    const location = 's3://backups/new/prod.db'
    const saved = `Snapshot saved at ${location}\n`
    expect(await withS3('snapshot', 'save', location)).toMatchObject({ code: 0, stderr: '' })
    expect((await withS3('ls', '/app/', '--from', `${location}@2`)).stdout).toBe('mode\n')
    const again = await withS3('snapshot', 'save', location, '--from', 's3://backups/pre@fix@3')
    const stderr = expect.stringMatching(/^users and roles are as of .*\n$/)
    expect(again).toMatchObject({ code: 0, stderr, stdout: `${saved}Revision 3\n` })
    const dataDir = path.join(folder, 'new.etcd')
    const restored = await withS3('snapshot', 'restore', location, '--data-dir', dataDir)
    expect(restored).toMatchObject({ code: 0, stderr: '' })
    const file = path.join(dataDir, 'member/snap/db')
    const { stdout } = await withS3('get', '/app/mode', '--snapshot', file, '--print-value-only')
    expect(stdout).toBe('live\n')
  })

  test('a failed snapshot save leaves the existing object unchanged', async () => {
    const location = 's3://backups/pre@fix'
    expect((await withS3('snapshot', 'save', location)).last).toMatch(/pre@fix is a folder/)
    expect((await withS3('ls', '--from', 's3://backups/nightly')).last).toMatch(
      /contains no backup/,
    )
    const other = 's3://backups/nightly/a+b@20m.db'
    const before = await withS3('snapshot', 'status', other)
    async function* snapshot() {
      // This is more than is uploaded in a single request.
      yield { blob: Buffer.alloc(9 * 2 ** 20), remaining_bytes: '1', version: '' }
      throw new Error('the member is gone')
    }
    const args = ['snapshot', 'save', other, '--s3-endpoint', server.endpoint]
    const failed = await run(args, { env: server.env, connection: () => ({ snapshot }) })
    expect(lastLine(failed)).toBe('Error: the member is gone')
    expect(await withS3('snapshot', 'status', other)).toEqual(before)
  })

  test.each([
    ['s3://backups/b.db', 'stat s3://backups/b.db: no such file or directory'],
    ['s3://backup/b.db', /^bucket s3:\/\/backup not found at 127/],
    ['s3://', /invalid S3 URL/],
  ])('snapshot status %s fails with a clear error', async (location, message) => {
    const { last } = await withS3('snapshot', 'status', location)
    expect(last.replace('Error: ', '')).toMatch(message)
  })
})
