// This module starts a real S3 server for tests on free loopback ports with a temporary data
// directory: SeaweedFS, or MinIO with S3_SERVER=minio. Startup takes about a second, so a test file
// shares one server and each test creates its own bucket.
//
// If the server is not on PATH, the suites that need it are skipped with that reason. With
// INTEROP=required they fail instead, unless S3_SERVER=none declares that this machine cannot run
// it. SeaweedFS 4.18 blocks writers for the first 15 seconds, so CI installs an older version.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import {
  CreateBucketCommand,
  PutObjectLockConfigurationCommand,
  S3Client,
} from '@aws-sdk/client-s3'
import { describe } from 'vitest'
import { withEnvironmentVariables } from '../../../src/platform/process/environment.js'
import { temporaryDir } from '../disks/temporary-dir.js'
import { freePorts } from '../network/free-ports.js'
import { findProgram } from '../programs/find-program.js'
import { skipWhen } from '../runner/skipping.js'

export const isMinio = process.env.S3_SERVER === 'minio'

type S3Program = 'weed' | 'minio'
const defaultProgram: S3Program = isMinio ? 'minio' : 'weed'

/** Declares a suite that needs an S3 server. */
export function describeWithS3(name: string, suite: () => void, program = defaultProgram): void {
  const isInstalled = findProgram(program) !== undefined
  const { INTEROP, S3_SERVER } = process.env
  const isRequired = INTEROP === 'required' && S3_SERVER !== 'none'
  describe(
    name,
    skipWhen(!isInstalled && !isRequired, `the S3 server ${program} is not installed`),
    suite,
  )
}

export interface S3Keys {
  readonly accessKey: string
  readonly secretKey: string
}

export interface S3Server {
  /** http://127.0.0.1:PORT */
  readonly endpoint: string
  /** `keys` belongs to a user with full access, and `readerKeys` to a read-only user. */
  readonly keys: S3Keys
  readonly readerKeys: S3Keys
  /** The environment variables that authenticate a command as the user with full access. */
  readonly env: Readonly<Record<string, string>>
  /** A client with full access, to configure and inspect buckets. */
  readonly client: S3Client
  /**
   * A bucket name must have 3 to 63 characters. With `hasObjectLock`, the bucket is versioned and
   * retains every version for a day.
   */
  createBucket(name: string, options?: { hasObjectLock?: boolean }): Promise<void>
  /** Creates a user who has only this IAM policy. It needs MinIO. */
  addUser(userKeys: S3Keys, policy: string): Promise<void>
  /** Kills the process. `start()` then serves the same data on the same ports. */
  kill(): Promise<void>
  start(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

const keys = { accessKey: 'writer', secretKey: 'secret/of+writer' }
const readerKeys = { accessKey: 'reader', secretKey: 'secret/of+reader' }

export async function startS3Server(program = defaultProgram): Promise<S3Server> {
  const { dir, removeDir } = temporaryDir('s3-server-')
  const ports = await freePorts(portFlags.length)
  const endpoint = `http://127.0.0.1:${ports[0]}`
  const args = program === 'minio' ? minioArgs(dir, ports) : await weedArgs(dir, ports)
  let running: ChildProcess | undefined

  async function start(): Promise<void> {
    running = await startProcess(program, args)
  }

  async function kill(): Promise<void> {
    const child = running
    running = undefined
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
    const closed = once(child, 'close')
    child.kill('SIGKILL')
    await closed
  }

  await start()
  const minio = createMinioAdmin(dir, endpoint)
  if (program === 'minio') minio.addUser(readerKeys, 'readonly')
  const client = createAdminClient(endpoint)
  return {
    endpoint,
    keys,
    readerKeys,
    env: { AWS_ACCESS_KEY_ID: keys.accessKey, AWS_SECRET_ACCESS_KEY: keys.secretKey },
    client,
    async createBucket(name, { hasObjectLock = false } = {}) {
      const lock = hasObjectLock ? { ObjectLockEnabledForBucket: true } : {}
      await client.send(new CreateBucketCommand({ Bucket: name, ...lock }))
      if (!hasObjectLock) return
      const Rule = { DefaultRetention: { Mode: 'COMPLIANCE', Days: 1 } } as const
      const ObjectLockConfiguration = { ObjectLockEnabled: 'Enabled', Rule } as const
      await client.send(
        new PutObjectLockConfigurationCommand({ Bucket: name, ObjectLockConfiguration }),
      )
    },
    async addUser(userKeys, policy) {
      const file = path.join(dir, 'policy.json')
      await writeFile(file, policy)
      minio.admin('policy', 'create', 's3', userKeys.accessKey, file)
      minio.addUser(userKeys, userKeys.accessKey)
    },
    kill,
    start,
    async [Symbol.asyncDispose]() {
      client.destroy()
      await kill()
      await removeDir()
      for (const [index, port] of ports.entries()) {
        await rm(`/tmp/seaweedfs-${socketNames[index]}-${port}.sock`, { force: true })
      }
    },
  }
}

function createAdminClient(endpoint: string): S3Client {
  const credentials = { accessKeyId: keys.accessKey, secretAccessKey: keys.secretKey }
  return withEnvironmentVariables(
    { AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true' },
    () => new S3Client({ endpoint, region: 'us-east-1', forcePathStyle: true, credentials }),
  )
}

async function weedArgs(dir: string, ports: readonly number[]): Promise<string[]> {
  await mkdir(path.join(dir, 'data'))
  const users = path.join(dir, 'users.json')
  const identities = [
    { name: 'writer', credentials: [keys], actions: ['Admin', 'Read', 'Write', 'List'] },
    { name: 'reader', credentials: [readerKeys], actions: ['Read', 'List'] },
  ]
  await writeFile(users, JSON.stringify({ identities }))
  return [
    '-logtostderr',
    'server',
    `-dir=${path.join(dir, 'data')}`,
    '-ip=127.0.0.1',
    '-ip.bind=127.0.0.1',
    ...portFlags.map((flag, index) => `-${flag}=${ports[index]}`),
    '-filer',
    '-s3',
    `-s3.config=${users}`,
    '-s3.iam=false',
    '-s3.port.iceberg=0',
    '-master.peers=none',
    '-master.volumeSizeLimitMB=64',
    '-volume.max=0',
  ]
}

const minioArgs = (dir: string, ports: readonly number[]): string[] => [
  'server',
  `--address=127.0.0.1:${ports[0]}`,
  path.join(dir, 'data'),
]

export const minioKmsKey = 'backup-key'

const minioEnv = {
  MINIO_ROOT_USER: keys.accessKey,
  MINIO_ROOT_PASSWORD: keys.secretKey,
  MINIO_BROWSER: 'off',
  MINIO_UPDATE: 'off',
  // This built-in key enables server-side encryption without a key server.
  MINIO_KMS_SECRET_KEY: `${minioKmsKey}:${Buffer.alloc(32, 'k').toString('base64')}`,
}

/** Manages users with MinIO's client `mc`, because the S3 API cannot create them. */
function createMinioAdmin(dir: string, endpoint: string) {
  const owner = `${keys.accessKey}:${keys.secretKey}`
  const env = { PATH: process.env.PATH, MC_HOST_s3: endpoint.replace('//', `//${owner}@`) }
  const admin = (...args: string[]) =>
    execFileSync('mc', ['--quiet', `--config-dir=${dir}/mc`, 'admin', ...args], { env })
  function addUser({ accessKey, secretKey }: S3Keys, policyName: string): void {
    admin('user', 'add', 's3', accessKey, secretKey)
    admin('policy', 'attach', 's3', policyName, '--user', accessKey)
  }
  return { admin, addUser }
}

const portFlags = [
  's3.port',
  'filer.port',
  's3.port.grpc',
  'filer.port.grpc',
  'master.port',
  'master.port.grpc',
  'volume.port',
  'volume.port.grpc',
]

/**
 * SeaweedFS leaves sockets with these names in /tmp, regardless of its data directory. The order
 * matches `portFlags`.
 */
const socketNames = [
  's3',
  'filer',
  's3-grpc',
  'filer-grpc',
  'master',
  'master-grpc',
  'volume',
  'volume-grpc',
]

/** Resolves when the server accepts clients. Rejects with the log if it exits first. */
async function startProcess(program: S3Program, args: readonly string[]): Promise<ChildProcess> {
  const env = { PATH: process.env.PATH, HOME: tmpdir(), ...minioEnv }
  const child = spawn(program, [...args], { env, stdio: ['ignore', 'pipe', 'pipe'] })
  const log: string[] = []
  await new Promise<void>((resolve, reject) => {
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => {
        log.push(line)
        if (/Start Seaweed S3 API Server|^API: /.test(line)) resolve()
      })
    }
    child.on('error', reject)
    child.on('close', (code) =>
      reject(new Error(`${program} ended with ${code}:\n${log.join('\n')}`)),
    )
  })
  return child
}
