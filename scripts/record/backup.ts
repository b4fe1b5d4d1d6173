// This module records the continuous backup and the undo data of a release's fixtures (`npm run
// record-release`). Two `backup follow` processes, one writing to a folder and one to a bucket,
// follow a cluster through a gap and a restore, and are then killed. It needs `weed` and `script`
// on the PATH.
import '../../test/support/s3/aws-isolation.mjs'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, readdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { Bucket } from '../../src/data/s3/bucket.js'
import {
  type BackupRecording,
  bucketUrl,
  createBucket,
  normalizeOutput,
  objectPrefix,
  packFolder,
  s3Env,
} from '../../test/released/backup-support.js'
import { programArgv, programCommand } from '../../test/support/programs/program.js'
import { startS3Server } from '../../test/support/s3/s3-server.js'
import { runTsctl, startServerProcess } from '../../test/support/servers/server-process.js'

interface Recorder {
  /** The directory of the release's fixtures. */
  readonly target: string
  /** A temporary directory. */
  readonly work: string
  readonly folder: string
  readonly bucket: Bucket
  readonly env: Record<string, string>
}

const waitTimeoutMs = 60_000

export async function recordBackup(dirs: Pick<Recorder, 'target' | 'work'>): Promise<void> {
  const { target, work } = dirs
  await using s3 = await startS3Server()
  const bucket = await createBucket(s3)
  const folder = path.join(work, 'backup')
  const recorder = { target, work, folder, bucket, env: { ...s3Env(s3), TZ: 'UTC' } }
  const firstHistoryEnd = await recordFirstHistory(recorder)
  const cluster = await recordSecondHistory(recorder)
  const objects = path.join(work, 'objects')
  await mkdir(objects)
  for (const { name, size } of await bucket.list(objectPrefix)) {
    await writeFile(path.join(objects, path.basename(name)), await bucket.read(name, 0, size))
  }
  await packFolder(folder, { to: path.join(target, 'backup-folder.tar.gz') })
  await packFolder(objects, { to: path.join(target, 'backup-bucket.tar.gz') })
  const outputs = {
    folder: await readOutputs(recorder, { location: folder, firstHistoryEnd }),
    bucket: await readOutputs(recorder, { location: bucketUrl, firstHistoryEnd }),
  }
  const recording: BackupRecording = { ...cluster, outputs }
  await writeFile(path.join(target, 'backup.json'), `${JSON.stringify(recording, null, 2)}\n`)
}

/** Records revisions 2 to 5. Returns a time at which both backups were at revision 5. */
async function recordFirstHistory(recorder: Recorder): Promise<string> {
  const { work, env } = recorder
  await using server = await startServerProcess([`--data-dir=${work}/first`])
  env.ETCDCTL_ENDPOINTS = server.endpoint
  await run(recorder, 'put app/a 1', 'put app/b 1')
  await run(recorder, `snapshot save ${work}/restore.db`)
  let time = ''
  await whileFollowing(recorder, 'SIGTERM', async () => {
    await run(recorder, 'put app/a first-history', 'del app/b')
    await waitForBackups(recorder)
    time = new Date(Math.ceil(Date.now() / 1000) * 1000).toISOString().replace('.000', '')
    await setTimeout(1000)
  })
  return time
}

/** Restores revision 3, then records changes, a gap, undo data and a verification. */
async function recordSecondHistory(recorder: Recorder): Promise<Omit<BackupRecording, 'outputs'>> {
  const { target, work, folder, env } = recorder
  const dataDir = path.join(work, 'second')
  await run(recorder, `snapshot restore ${work}/restore.db --data-dir ${dataDir}`)
  await using server = await startServerProcess([`--data-dir=${dataDir}`])
  env.ETCDCTL_ENDPOINTS = server.endpoint
  await whileFollowing(recorder, 'SIGTERM', async () => {
    await run(recorder, 'put app/a 2', 'put app/c 1')
  })
  await run(recorder, 'put app/a lost', 'put app/a lost-too', 'put app/a 3', 'compaction 8')
  await whileFollowing(recorder, 'SIGKILL', async () => {
    const [, lease] = /lease (\w+)/.exec(await run(recorder, 'lease grant 1000000')) ?? []
    await run(recorder, `put jobs/leased x --lease=${lease}`)
    await writeFile(`${work}/binary.jsonl`, '{"key":"jobs/binary","valueBase64":"/wA="}\n')
    await run(recorder, `import ${work}/binary.jsonl`)
    await writeFile(`${work}/changes.json`, '{"app/a":"4","app/new":"1"}')
    await runOnTerminal(recorder, `import ${work}/changes.json --yes`)
    await runOnTerminal(recorder, 'del jobs/ --prefix')
    await run(recorder, 'put app/c 2', 'compaction 13')
    await waitForBackups(recorder)
    await run(recorder, `backup verify ${folder} --live`, `backup verify ${bucketUrl} --live`)
  })
  const revision = await clusterRevision(recorder)
  await server.stop('SIGTERM')
  await packFolder(dataDir, { to: path.join(target, 'backup-cluster.tar.gz') })
  return { revision, endpoint: server.endpoint, undoRevisions: '11-12' }
}

async function readOutputs(
  recorder: Recorder,
  { location, firstHistoryEnd }: { location: string; firstHistoryEnd: string },
): Promise<Record<string, string>> {
  const moments = ['', `@${firstHistoryEnd}`, '@3', '@5', '@8', '@10', '@11']
  const lines = [
    'backup status BACKUP',
    'backup status BACKUP -w json',
    'backup verify BACKUP',
    'history app/a --from BACKUP -w jsonl',
    'ls app/ --from BACKUP -w jsonl',
    'export --from BACKUP@10',
    ...moments.map((moment) => `get  --from-key -w json --snapshot BACKUP${moment}`),
  ]
  const outputs: Record<string, string> = {}
  for (const line of lines) {
    const output = await run(recorder, line.replace('BACKUP', location))
    outputs[line] = normalizeOutput(output, { location })
  }
  return outputs
}

/** Runs commands in order and returns the output of the last one. */
async function run({ env }: Recorder, ...lines: string[]): Promise<string> {
  let output = ''
  for (const line of lines) {
    const { code, stdout, stderr } = await runTsctl(line.split(' '), { env })
    if (code !== 0) throw new Error(`tsctl ${line} exited with ${code}: ${stderr}`)
    output = stdout
  }
  return output
}

/** Undo data is only saved on a terminal. */
async function runOnTerminal({ env, target }: Recorder, line: string): Promise<void> {
  const command = `${programCommand()} ${line}`
  await promisify(execFile)('script', ['-qec', command, '/dev/null'], {
    env: { ...env, PATH: process.env.PATH, XDG_STATE_HOME: path.join(target, 'state') },
    timeout: waitTimeoutMs,
  })
}

/** Runs `action` between the snapshots that both backups take and the signal that stops them. */
async function whileFollowing(
  recorder: Recorder,
  signal: NodeJS.Signals,
  action: () => Promise<void>,
): Promise<void> {
  const [program = '', ...programArgs] = programArgv()
  const writers = [recorder.folder, bucketUrl].map((location) => {
    const args = [...programArgs, 'backup', 'follow', location, '--upload-every=500ms']
    const child = spawn(program, args, { env: recorder.env })
    const writer = { child, closed: once(child, 'close'), log: '' }
    child.stderr.on('data', (chunk) => {
      writer.log += chunk
    })
    return writer
  })
  try {
    await waitUntil('snapshots', async () => writers.every(({ log }) => /took a snap/.test(log)))
    await action()
    await waitForBackups(recorder)
    await waitUntil('index files', () => areSnapshotsIndexed(recorder))
  } finally {
    for (const { child } of writers) child.kill(signal)
    await Promise.all(writers.map(({ closed }) => closed))
  }
}

async function areSnapshotsIndexed({ folder, bucket }: Recorder): Promise<boolean> {
  const objects = (await bucket.list(objectPrefix)).map(({ name }) => name)
  const names = [...(await readdir(folder)), ...objects]
  return names.every((name) => !name.endsWith('.db') || names.includes(`${name}.keys`))
}

const clusterRevision = async (recorder: Recorder): Promise<number> =>
  JSON.parse(await run(recorder, 'get app/a -w json')).header.revision

/** Waits until both backups have everything that happened before the call, and one second more. */
async function waitForBackups(recorder: Recorder): Promise<void> {
  const time = Date.now() + 1000
  for (const location of [recorder.folder, bucketUrl]) {
    await waitUntil(location, async () => {
      const [status] = JSON.parse(await run(recorder, `backup status ${location} -w json`))
      return Date.parse(status.reaches) > time
    })
  }
}

async function waitUntil(description: string, condition: () => Promise<boolean>): Promise<void> {
  const deadline = Date.now() + waitTimeoutMs
  while (!(await condition())) {
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${description}`)
    await setTimeout(300)
  }
}
