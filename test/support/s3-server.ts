// s3-server.ts: a real S3 server for a test, SeaweedFS on free ports of 127.0.0.1, or MinIO with
// S3_SERVER=minio. Its data is in a temporary folder that goes away with it. It answers after about
// a second, so a file of tests shares one and each test makes a bucket of its own. Where `weed` is
// not on PATH the tests that need it are skipped and say so; with INTEROP=required that is a
// failure, unless S3_SERVER=none says that this machine cannot have it. SeaweedFS 4.18 keeps
// writers waiting for the first 15 seconds: .ci/run installs an older one.
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { describe } from 'vitest'
import { signedHeaders } from '../../src/data/s3/signature.js'
import { freePorts } from './free-ports.js'

export const isMinio = process.env.S3_SERVER === 'minio'
const program = isMinio ? 'minio' : 'weed'
const isInstalled = spawnSync(program, ['--version'], { stdio: 'ignore' }).error === undefined

/** A suite that needs an S3 server. */
export function describeWithS3(name: string, suite: () => void): void {
  const { INTEROP, S3_SERVER } = process.env
  if (isInstalled || (INTEROP === 'required' && S3_SERVER !== 'none')) describe(name, suite)
  else describe.skip(`${name} (SKIPPED: the S3 server ${program} is not installed)`, suite)
}

export interface S3Keys {
  readonly accessKey: string
  readonly secretKey: string
}

export interface S3Server {
  /** http://127.0.0.1:PORT */
  readonly endpoint: string
  /** Of a user who may do everything, and of one who may only read. */
  readonly keys: S3Keys
  readonly readerKeys: S3Keys
  /** What a command needs to be this user. */
  readonly env: Readonly<Record<string, string>>
  /** Names have 3 to 63 characters. */
  createBucket(name: string): Promise<void>
  /** Ends the process at once; start() serves the same data on the same ports. */
  kill(): Promise<void>
  start(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

const keys = { accessKey: 'writer', secretKey: 'secret/of+writer' }
const readerKeys = { accessKey: 'reader', secretKey: 'secret/of+reader' }

export async function startS3Server(): Promise<S3Server> {
  const dir = await mkdtemp(path.join(tmpdir(), 's3-server-'))
  const ports = await freePorts(portFlags.length)
  const endpoint = `http://127.0.0.1:${ports[0]}`
  const args = isMinio ? minioArgs(dir, ports) : await weedArgs(dir, ports)
  let running: ChildProcess | undefined

  async function start(): Promise<void> {
    running = await startProcess(args)
  }

  async function kill(): Promise<void> {
    const child = running
    running = undefined
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
    const ended = once(child, 'close')
    child.kill('SIGKILL')
    await ended
  }

  await start()
  if (isMinio) addMinioReader(dir, endpoint)
  return {
    endpoint,
    keys,
    readerKeys,
    env: { AWS_ACCESS_KEY_ID: keys.accessKey, AWS_SECRET_ACCESS_KEY: keys.secretKey },
    async createBucket(name) {
      const url = new URL(`${endpoint}/${name}`)
      const request = { method: 'PUT', url, headers: {}, body: Buffer.alloc(0) }
      const credentials = { accessKeyId: keys.accessKey, secretAccessKey: keys.secretKey }
      const signing = { region: 'us-east-1', credentials, time: Date.now() }
      const response = await fetch(url, { method: 'PUT', headers: signedHeaders(request, signing) })
      if (!response.ok) throw new Error(`bucket ${name}: ${await response.text()}`)
    },
    kill,
    start,
    async [Symbol.asyncDispose]() {
      await kill()
      await rm(dir, { recursive: true, force: true })
      for (const [index, port] of ports.entries()) {
        await rm(`/tmp/seaweedfs-${socketNames[index]}-${port}.sock`, { force: true })
      }
    },
  }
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

const minioEnv = {
  MINIO_ROOT_USER: keys.accessKey,
  MINIO_ROOT_PASSWORD: keys.secretKey,
  MINIO_BROWSER: 'off',
  MINIO_UPDATE: 'off',
}

/** With `mc`, its own client: no call of S3 makes users. */
function addMinioReader(dir: string, endpoint: string): void {
  const { accessKey, secretKey } = readerKeys
  const owner = `${keys.accessKey}:${keys.secretKey}`
  const env = { PATH: process.env.PATH, MC_HOST_s3: endpoint.replace('//', `//${owner}@`) }
  const mc = (...words: string[]) =>
    execFileSync('mc', ['--quiet', `--config-dir=${dir}/mc`, 'admin', ...words], { env })
  mc('user', 'add', 's3', accessKey, secretKey)
  mc('policy', 'attach', 's3', 'readonly', '--user', accessKey)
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

/** It leaves sockets of these names behind, whatever its folder is; in the order of the ports. */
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

/** Resolves when clients are served; fails with the log when it gives up before that. */
async function startProcess(args: readonly string[]): Promise<ChildProcess> {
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
