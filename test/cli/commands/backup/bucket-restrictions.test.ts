// Tests the backup commands on buckets that lock objects, refuse deletions, lack conditional writes
// or accept only short-lived credentials.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { HeadObjectCommand, ListObjectVersionsCommand } from '@aws-sdk/client-s3'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { type Clock, systemClock } from '../../../../src/platform/clock.js'
import { madeUpKeys } from '../../../data/s3/test-settings.js'
import { eventually } from '../../../support/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/embedded.js'
import { describeWithS3, minioKmsKey, startS3Server } from '../../../support/s3-server.js'
import { type ScriptedS3, s3Error, startScriptedS3 } from '../../../support/scripted-s3.js'
import { allowSlowTests } from '../../../support/timeouts.js'
import { liveRun } from '../../framework/live-run.js'
import { lastLine, run } from '../../framework/run.js'

allowSlowTests()

import { freePorts } from '../../../support/free-ports.js'

const url = 's3://backups/prod'
let cluster: EmbeddedServer
let env: Record<string, string>

beforeEach(async () => {
  cluster = await startEmbedded({ storage: 'memory' })
  env = {
    ETCDCTL_ENDPOINTS: cluster.endpoint,
    HOME: '/nonexistent',
    AWS_EC2_METADATA_DISABLED: 'true',
  }
})
afterEach(() => cluster[Symbol.asyncDispose]())

const cli = (...args: string[]) => run(args, { env, connection: 'real' })

async function stdoutOf(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await cli(...args)
  expect(code, stderr).toBe(0)
  return stdout.toString()
}

function startFollowing(...flags: string[]) {
  // This clock shortens the agent's intervals and backoffs, but not its timeouts for the cluster.
  let speed = 50
  const clock: Clock = {
    ...systemClock,
    after: (ms, callback) => systemClock.after(ms < 10_000 ? ms / speed : ms, callback),
  }
  const agent = liveRun(['backup', 'follow', url, '--upload-every=100ms', ...flags], env, { clock })
  onTestFinished(async () => {
    agent.interrupt()
    await agent.code
  })
  return {
    ...agent,
    /** Stores `value`, waits until the backup has it, and stops the agent. */
    async stopAfterPut(value: string): Promise<void> {
      // At full speed, the agent could add objects faster than the test reads them.
      speed = 1
      await stdoutOf('put', 'k', value)
      await eventually(`${value} in the backup`, async () => {
        const { stdout } = await cli('get', 'k', '--snapshot', url)
        return stdout.toString() === `k\n${value}\n` || undefined
      })
      agent.interrupt()
      expect(await agent.code, agent.stderr()).toBe(0)
    },
  }
}

/** Runs two agents in turn. A compaction between them makes the second one take a snapshot. */
async function writeTwoSnapshots(first: ReturnType<typeof startFollowing>, ...flags: string[]) {
  await first.waitForOutput(/took a snapshot/)
  await first.stopAfterPut('1')
  for (const value of ['2', '3']) await stdoutOf('put', 'k', value)
  await stdoutOf('compact', '4')
  const second = startFollowing(...flags)
  await second.waitForOutput(/took a snapshot/)
  await second.stopAfterPut('4')
}

describe('on a scripted server', () => {
  let s3: ScriptedS3
  beforeEach(async () => {
    s3 = await startScriptedS3()
    Object.assign(env, madeUpKeys, { AWS_ENDPOINT_URL: s3.endpoint })
  })
  afterEach(async () => {
    vi.unstubAllEnvs()
    await s3[Symbol.asyncDispose]()
  })

  test('follow notices a jump of the clock while it opens the backup', async () => {
    let stepMs = 0
    s3.script = () => {
      stepMs = -10_000
      return undefined
    }
    const clock = { ...systemClock, wall: () => systemClock.wall() + stepMs }
    const agent = liveRun(['backup', 'follow', url], env, { clock })
    await agent.waitForOutput(/took a snapshot/)
    agent.interrupt()
    await agent.code
    expect(agent.stderr()).toMatch(/the system clock jumped.*"offset-seconds": -(10|9\.9)/)
  })

  test.each(['deletions', 'overwrites and deletions'])(
    'follow continues if %s are refused, and prune says what is retained',
    async (refused) => {
      s3.script = ({ method, url: { pathname }, headers }) => {
        const exists = s3.objects.has(pathname.replace('/backups/', ''))
        const isOverwrite = method === 'PUT' && exists && !headers['if-none-match']
        const isRefused = method === 'DELETE' || (isOverwrite && refused !== 'deletions')
        return isRefused ? s3Error(403, 'AccessDenied', 'retention') : undefined
      }
      const agent = startFollowing()
      await agent.waitForOutput(/failed to merge .*retention\)/)
      await writeTwoSnapshots(agent)
      const pruned = await cli('backup', 'prune', url, '--keep-for=0s')
      expect([pruned.code, `${pruned.stdout}`]).toEqual([1, '0 files removed, 0 B\n'])
      expect(lastLine(pruned)).toMatch(
        /\d+ expired files could not be removed, starting with \S+\.db: .*retention/,
      )
      expect(await stdoutOf('backup', 'verify', url, '--live')).toContain(' 0 problems')
    },
  )

  test('follow needs --single-writer if the server rejects conditional writes', async () => {
    s3.script = ({ headers }) =>
      headers['if-none-match'] ? s3Error(501, 'NotImplemented') : undefined
    expect(lastLine(await cli('backup', 'follow', url))).toContain('--single-writer')
    await writeTwoSnapshots(startFollowing('--single-writer'), '--single-writer')
    expect(await stdoutOf('backup', 'verify', url)).toContain(' 0 problems')
  })

  test('follow outlasts a busy server at its start and while it runs', async () => {
    s3.script = () => s3Error(503, 'SlowDown')
    const agent = startFollowing()
    await agent.waitForOutput(/retrying.*SlowDown/)
    s3.script = undefined
    await agent.waitForOutput(/took a snapshot/)
    s3.script = () => ({ status: 520 })
    await agent.waitForOutput(/retrying.*520/)
    s3.script = undefined
    await agent.stopAfterPut('1')
  })

  test('follow exits if it cannot connect to the bucket at its start', async () => {
    env.AWS_ENDPOINT_URL = `http://127.0.0.1:${(await freePorts(1))[0]}`
    const agent = startFollowing()
    expect([await agent.code, agent.stderr()]).toEqual([1, expect.stringContaining('ECONNREFUSED')])
  })

  test('follow renews an expired session, and waits while that is impossible', async () => {
    let validKey = 'first'
    let issuedKey = 'first'
    s3.script = ({ url: { pathname }, accessKeyId }) => {
      if (pathname !== '/credentials') {
        return accessKeyId === validKey ? undefined : s3Error(400, 'ExpiredToken')
      }
      const Expiration = new Date(Date.now() + 3_600_000)
      const credentials = { AccessKeyId: issuedKey, SecretAccessKey: 's', Token: 't', Expiration }
      return { body: JSON.stringify(credentials) }
    }
    // The SDK's provider reads the process's variables.
    vi.stubEnv('AWS_CONTAINER_CREDENTIALS_FULL_URI', `${s3.endpoint}/credentials`)
    Object.assign(env, { AWS_ACCESS_KEY_ID: '', AWS_CONTAINER_CREDENTIALS_FULL_URI: 'set' })
    const agent = startFollowing()
    await agent.waitForOutput(/took a snapshot/)
    validKey = 'second'
    await agent.waitForOutput(/retrying.*session of the access key \\"first\\" has expired/)
    issuedKey = 'second'
    await agent.stopAfterPut('1')
  })

  test('a KMS key cannot be combined with AES256', async () => {
    const result = await cli('snapshot', 'save', url, '--s3-sse=AES256', '--s3-kms-key=k')
    expect(lastLine(result)).toContain('--s3-kms-key needs --s3-sse aws:kms')
  })
})

describeWithS3(
  'on MinIO',
  () => {
    test('a context encrypts a backup with Object Lock, which is pruned and restored', async () => {
      await using minio = await startS3Server('minio')
      await minio.createBucket('backups', { hasObjectLock: true })
      const home = await mkdtemp(path.join(tmpdir(), 'locked-'))
      onTestFinished(() => rm(home, { recursive: true }))
      env = { ...minio.env, HOME: home, TSCTL_CONTEXT: 'prod' }
      const s3Flags = ['--s3-endpoint', minio.endpoint, '--s3-kms-key', minioKmsKey]
      const setContext = ['context', 'set', 'prod', '--endpoints', cluster.endpoint, ...s3Flags]
      expect(await run(setContext, { env: { HOME: home } })).toMatchObject({ code: 0 })
      await writeTwoSnapshots(startFollowing())

      const pruned = await cli('backup', 'prune', url, '--keep-for=0s')
      expect(pruned.stdout.toString()).toMatch(/\.db .*files removed/s)
      expect(lastLine(pruned)).toMatch(/has versioning enabled.*Object Lock .* until 2/)
      expect(await stdoutOf('backup', 'verify', url, '--live')).toContain(' 0 problems')
      await stdoutOf('snapshot', 'restore', url, '--data-dir', path.join(home, 'new'))
      expect(await stdoutOf('get', 'k', '--snapshot', path.join(home, 'new/member/snap/db'))).toBe(
        'k\n4\n',
      )

      const Bucket = 'backups'
      const { Versions = [] } = await minio.client.send(new ListObjectVersionsCommand({ Bucket }))
      const encryptions = new Set<string | undefined>()
      for (const { Key, VersionId } of Versions) {
        const head = await minio.client.send(new HeadObjectCommand({ Bucket, Key, VersionId }))
        encryptions.add(head.SSEKMSKeyId)
      }
      expect(encryptions).toEqual(new Set([`arn:aws:kms:${minioKmsKey}`]))
    })
  },
  'minio',
)
