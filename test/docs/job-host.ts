// This module provides the machine on which a guide's scheduled job runs: a temporary folder with a
// home, /backup and /pki, and the context `prod` for a cluster that requires client certificates.
import assert from 'node:assert'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { copyFile, mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { startServer } from '../../src/sdk/test-server/library.js'
import { longTimeoutEnv } from '../support/cli/run.js'
import { temporaryDir } from '../support/disks/temporary-dir.js'
import { freePorts } from '../support/network/free-ports.js'
import { tlsFixture } from '../support/network/tls-fixture.js'
import { findProgram } from '../support/programs/find-program.js'
import { programCommand } from '../support/programs/program.js'
import type { S3Keys } from '../support/s3/s3-server.js'

export type Variables = Readonly<Record<string, string>>

export interface Job {
  readonly script: string
  readonly env?: Variables
}

export interface BucketAccess {
  readonly endpoint: string
  /** The keys of the profile `backup`. There is no default profile. */
  readonly keys: S3Keys
}

/** A job that is still running after this time would have run for ever. */
const jobTimeoutMs = 120_000

export type JobHost = Awaited<ReturnType<typeof startJobHost>>

export async function startJobHost(bucket?: BucketAccess) {
  const { dir: root, removeDir } = temporaryDir('job-host-')
  await createFiles(root, bucket)
  const [port = 0] = await freePorts(1)
  const endpoint = `https://127.0.0.1:${port}`
  const read = (name: string) => readFileSync(tlsFixture(name))
  const tls = { ca: read('ca.crt'), cert: read('server.crt'), key: read('server.key') }
  const server = await startServer({ port, tls: { ...tls, requireClientCert: true } })

  /** Moves the guides' paths and addresses to this host. */
  const localize = (text: string): string =>
    text
      .replace(/(?<![\w/])\/(backup|pki|usr\/local\/bin)\b/g, `${root}/$1`)
      .replace('https://127.0.0.1:2379', endpoint)

  /** Starts a job in the home folder. Disposing ends all of its processes. */
  function start({ script, env }: Job) {
    const variables = Object.entries({ PATH: `/usr/local/bin:${process.env.PATH}`, ...env })
    const child = spawn('sh', ['-c', localize(script)], {
      cwd: root,
      env: {
        HOME: root,
        AWS_SHARED_CREDENTIALS_FILE: path.join(root, '.aws/credentials'),
        ...Object.fromEntries(variables.map(([name, value]) => [name, localize(value)])),
      },
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    let output = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (output += data))
    const result = once(child, 'close').then(() => ({ code: child.exitCode, output }))
    async function kill(): Promise<void> {
      const isRunning = child.exitCode === null && child.signalCode === null
      if (isRunning && child.pid !== undefined) process.kill(-child.pid, 'SIGKILL')
      await result
    }
    return { result, [Symbol.asyncDispose]: kill }
  }

  async function run(job: Job): Promise<{ code: number; output: string }> {
    const running = start(job)
    const timer = setTimeout(() => void running[Symbol.asyncDispose](), jobTimeoutMs)
    const { code, output } = await running.result.finally(() => clearTimeout(timer))
    assert(code !== null, `the job did not end: ${job.script}\n${output}`)
    return { code, output }
  }

  /** Runs a job that must succeed, however busy the machine is, and returns its output. */
  async function succeed(job: Job): Promise<string> {
    // A variable and its flag must not both be set.
    const { ETCDCTL_DIAL_TIMEOUT } = longTimeoutEnv
    const hasFlag = job.script.includes('--command-timeout')
    const timeouts = hasFlag ? { ETCDCTL_DIAL_TIMEOUT } : longTimeoutEnv
    const { code, output } = await run({ ...job, env: { ...timeouts, ...job.env } })
    assert(code === 0, `exit code ${code}: ${job.script}\n${output}`)
    return output
  }

  const host = {
    root,
    endpoint,
    s3Endpoint: bucket?.endpoint,
    start,
    run,
    succeed,
    stopCluster: () => server.stop(),
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]()
      await removeDir()
    },
  }
  const flags = [
    `--endpoints ${endpoint} --cacert /pki/ca.crt`,
    '--cert /pki/healthcheck-client.crt --key /pki/healthcheck-client.key',
    bucket === undefined ? '' : `--s3-endpoint ${bucket.endpoint}`,
  ]
  await succeed({ script: `tsctl context set prod ${flags.join(' ')}` })
  await succeed({ script: 'tsctl --context prod put /app/name shop' })
  return host
}

async function createFiles(root: string, bucket: BucketAccess | undefined): Promise<void> {
  for (const dir of ['backup', 'pki', 'usr/local/bin', '.aws']) {
    await mkdir(path.join(root, dir), { recursive: true })
  }
  await copyFile(tlsFixture('ca.crt'), path.join(root, 'pki/ca.crt'))
  await copyFile(tlsFixture('client.crt'), path.join(root, 'pki/healthcheck-client.crt'))
  await copyFile(tlsFixture('client.key'), path.join(root, 'pki/healthcheck-client.key'))
  const addProgram = (name: string, command: string) =>
    writeFile(path.join(root, 'usr/local/bin', name), `#!/bin/sh\nexec ${command} "$@"\n`, {
      mode: 0o755,
    })
  await addProgram('tsctl', programCommand())
  // With a fixed day, a second run of a job writes to the name of the first one's backup.
  await addProgram('date', `'${findProgram('date')}' -d 2026-12-25`)
  if (bucket === undefined) return
  await addProgram('aws', `'${findProgram('aws')}' --endpoint-url ${bucket.endpoint}`)
  const { accessKey, secretKey } = bucket.keys
  const keyLines = `aws_access_key_id = ${accessKey}\naws_secret_access_key = ${secretKey}\n`
  await writeFile(path.join(root, '.aws/credentials'), `[backup]\n${keyLines}`)
}
