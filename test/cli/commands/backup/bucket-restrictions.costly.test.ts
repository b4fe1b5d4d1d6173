// Tests the backup commands on buckets that refuse deletions, lack conditional writes or accept
// only short-lived credentials.
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { liveRun } from '../../../support/cli/live-run.js'
import { lastLine } from '../../../support/cli/run.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { type ScriptedS3, s3Error, startScriptedS3 } from '../../../support/s3/scripted-s3.js'
import { madeUpKeys } from '../../../support/s3/test-settings.js'
import { url, useBucketAgent } from './bucket-agent.js'

let s3: ScriptedS3

const { env, tsctl, startFollowing, writeTwoSnapshots } = useBucketAgent((value) =>
  [...s3.objects.values()].some((content) => content.includes(value)),
)

describe('on a scripted server', () => {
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

  const refusals = ['deletions', 'overwrites and deletions']

  /** Starts an agent on a bucket that refuses these requests, and waits until a merge fails. */
  async function followUntilRefused(refused: string) {
    s3.script = ({ method, url: { pathname }, headers }) => {
      const exists = s3.objects.has(pathname.replace('/backups/', ''))
      const isOverwrite = method === 'PUT' && exists && !headers['if-none-match']
      const isRefused = method === 'DELETE' || (isOverwrite && refused !== 'deletions')
      return isRefused ? s3Error(403, 'AccessDenied', 'retention') : undefined
    }
    const agent = startFollowing()
    agent.pollQuickly()
    await agent.waitForOutput(/failed to merge .*retention\)/)
    return agent
  }

  test('follow continues if only deletions are refused', async () => {
    await (await followUntilRefused('deletions')).stopAfterPut('value-1')
  })

  test.each(repetitions({ always: refusals.slice(1), all: refusals }))(
    'follow continues if %s are refused, and prune says what is retained',
    async (refused) => {
      await writeTwoSnapshots(await followUntilRefused(refused))
      const pruned = await tsctl('backup', 'prune', url, '--keep-for=0s')
      expect([pruned.code, pruned.stdout]).toEqual([1, '0 files removed, 0 B\n'])
      expect(lastLine(pruned)).toMatch(
        /\d+ expired files could not be removed, starting with \S+\.db: .*retention/,
      )
      expect(await tsctl.ok('backup', 'verify', url, '--live')).toContain(' 0 problems')
    },
  )

  test('follow needs --single-writer if the server rejects conditional writes', async () => {
    s3.script = ({ headers }) =>
      headers['if-none-match'] ? s3Error(501, 'NotImplemented') : undefined
    expect(lastLine(await tsctl('backup', 'follow', url))).toContain('--single-writer')
    await writeTwoSnapshots(startFollowing('--single-writer'), '--single-writer')
    expect(await tsctl.ok('backup', 'verify', url)).toContain(' 0 problems')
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
    await agent.stopAfterPut('value-1')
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
    await agent.stopAfterPut('value-1')
  })

  test('a KMS key cannot be combined with AES256', async () => {
    const result = await tsctl('snapshot', 'save', url, '--s3-sse=AES256', '--s3-kms-key=k')
    expect(lastLine(result)).toContain('--s3-kms-key needs --s3-sse aws:kms')
  })
})
