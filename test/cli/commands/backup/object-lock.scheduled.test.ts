// Tests the backup commands on MinIO, in a bucket that locks and encrypts its objects.
import path from 'node:path'
import { HeadObjectCommand, ListObjectVersionsCommand } from '@aws-sdk/client-s3'
import { expect, test } from 'vitest'
import { lastLine, run } from '../../../support/cli/run.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { describeWithS3, minioKmsKey, startS3Server } from '../../../support/s3/s3-server.js'
import { url, useBucketAgent } from './bucket-agent.js'

const { env, tsctl, startFollowing, writeTwoSnapshots } = useBucketAgent()

describeWithS3(
  'on MinIO',
  () => {
    test('a context encrypts a backup with Object Lock, which is pruned and restored', async () => {
      await using minio = await startS3Server('minio')
      await minio.createBucket('backups', { hasObjectLock: true })
      const home = testDir()
      const { ETCDCTL_ENDPOINTS: endpoint = '' } = env
      delete env.ETCDCTL_ENDPOINTS
      Object.assign(env, minio.env, { HOME: home, TSCTL_CONTEXT: 'prod' })
      const s3Flags = ['--s3-endpoint', minio.endpoint, '--s3-kms-key', minioKmsKey]
      const setContext = ['context', 'set', 'prod', '--endpoints', endpoint, ...s3Flags]
      expect(await run(setContext, { env: { HOME: home } })).toMatchObject({ code: 0 })
      await writeTwoSnapshots(startFollowing())

      const pruned = await tsctl('backup', 'prune', url, '--keep-for=0s')
      expect(pruned.stdout).toMatch(/\.db .*files removed/s)
      expect(lastLine(pruned)).toMatch(/has versioning enabled.*Object Lock .* until 2/)
      expect(await tsctl.ok('backup', 'verify', url, '--live')).toContain(' 0 problems')
      await tsctl.ok('snapshot', 'restore', url, '--data-dir', path.join(home, 'new'))
      expect(await tsctl.ok('get', 'k', '--snapshot', path.join(home, 'new/member/snap/db'))).toBe(
        'k\nvalue-4\n',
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
