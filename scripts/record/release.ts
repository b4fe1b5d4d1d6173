// This script records the files that a release stores, and what it prints about them. Every later
// version must open those files. Run it on the release commit, after a build:
//
//     npm run record-release v0.2.0
//
// It writes fixtures/released/NAME/ by running the CLI as a user would. The fixtures include the
// data of a stopped and of a killed server, a snapshot, exports, contexts, watch state files, a
// continuous backup, undo data, access files, an interrupted restore and the hash of a token.
import '../../test/support/s3/aws-isolation.mjs'
import { execFile } from 'node:child_process'
import { copyFile, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { runTsctl, startServerProcess } from '../../test/support/servers/server-process.js'
import { recordAccess } from './access.js'
import { recordBackup } from './backup.js'
import { recordRestoreJournal } from './restore-journal.js'
import { recordToken } from './token.js'

const [name] = process.argv.slice(2)
if (name === undefined || !/^[\w.-]+$/.test(name)) {
  throw new Error('specify the commit or version of the release')
}
const target = path.join(import.meta.dirname, '../../fixtures/released', name)
const work = await mkdtemp(path.join(tmpdir(), 'release-'))
const dataDir = path.join(work, 'data')

type Env = Record<string, string>

/** Runs a command line, split at spaces, and returns its standard output. */
async function tsctl(line: string, env: Env = {}): Promise<string> {
  const args = line.split(' ').map((arg) => {
    return arg === 'FILE' ? path.join(target, 'snapshot.db') : arg.replace('DIR', target)
  })
  const { code, stdout, stderr } = await runTsctl(args, { env, cwd: target })
  if (code !== 0) throw new Error(`tsctl ${line} exited with ${code}: ${stderr}`)
  return stdout
}

async function collectOutputs(
  lines: readonly string[],
  env: Env = {},
): Promise<Record<string, string>> {
  const outputs: Record<string, string> = {}
  for (const line of lines) outputs[line] = await tsctl(line, env)
  return outputs
}

/** Archives the data directory in its current state. */
const archiveDataDir = (to: string): Promise<unknown> =>
  promisify(execFile)('tar', ['-czf', path.join(target, to), '-C', dataDir, '.'])

/** Creates modified, deleted, compacted and leased keys, a large value, a role and two users. */
async function populateCluster(env: Env): Promise<void> {
  for (let index = 0; index < 12; index++) await tsctl(`put app/${index} value-${index}`, env)
  for (const value of ['second', 'third', 'fourth']) await tsctl(`put app/10 ${value}`, env)
  await tsctl('del app/0 --prefix', env)
  const [, lease = ''] = /lease (\w+)/.exec(await tsctl('lease grant 1000000', env)) ?? []
  await tsctl(`put leased/a 1 --lease=${lease}`, env)
  await tsctl(`put big ${'x'.repeat(9000)}`, env)
  await tsctl('put conf/db/host a.example', env)
  await tsctl('put conf/db/port 0644', env)
  await tsctl('put conf/mode 1.10', env)
  await tsctl('compaction 9', env)
  await tsctl('role add reader', env)
  await tsctl('role grant-permission reader read app/ --prefix', env)
  await tsctl('user add root:secret', env)
  await tsctl('user add guest:guest', env)
  await tsctl('user grant-role guest reader', env)
  await tsctl('user grant-role root root', env)
}

/** Records the files that commands write for later commands to read. */
async function recordFiles(env: Env): Promise<void> {
  await tsctl('snapshot save FILE', env)
  await writeFile(path.join(target, 'conf.jsonl'), await tsctl('export conf', env))
  await writeFile(path.join(target, 'conf.yaml'), await tsctl('export conf --format yaml', env))
  await tsctl('export conf --to-dir DIR/conf', env)
  const contexts = { XDG_CONFIG_HOME: path.join(target, 'config') }
  const prod = '--endpoints https://10.0.0.1:2379 --user root --protect /orders/'
  await tsctl(`context set prod ${prod}`, contexts)
  await tsctl('context set dev --endpoints http://127.0.0.1:2379 --read-only', contexts)
  await tsctl('context use dev', contexts)
  // One watch stops between two changes, and the other partway through its initial listing.
  await tsctl('put jobs/1 a', env)
  await tsctl('put jobs/2 b', env)
  await tsctl('watch jobs/ --prefix --initial --count 2 --state DIR/changes.state', env)
  await tsctl('watch jobs/ --prefix --initial --count 1 --state DIR/initial.state', env)
  await tsctl('put jobs/3 c', env)
  await tsctl('del jobs/1', env)
}

/** Resumes each watch from a copy of its state file and returns the outputs. */
async function resumeWatches(env: Env): Promise<Record<string, string>> {
  const outputs: Record<string, string> = {}
  for (const [state, line] of [
    ['changes.state', 'watch jobs/ --prefix --count 2 --state STATE'],
    ['initial.state', 'watch jobs/ --prefix --initial --count 3 --state STATE'],
  ] as const) {
    const copy = path.join(work, state)
    await copyFile(path.join(target, state), copy)
    outputs[line.replace('STATE', `DIR/${state}`)] = await tsctl(line.replace('STATE', copy), env)
  }
  return outputs
}

const readAllCommands = ['get  --from-key -w json', 'get  --from-key --rev 12 -w json']

async function record(): Promise<void> {
  await mkdir(target, { recursive: true })
  let watches: Record<string, string>
  {
    await using server = await startServerProcess([`--data-dir=${dataDir}`])
    const env = { ETCDCTL_ENDPOINTS: server.endpoint }
    await populateCluster(env)
    await recordFiles(env)
    watches = await resumeWatches(env)
    await server.stop('SIGTERM')
    await archiveDataDir('stopped.tar.gz')
  }
  let killed: Record<string, string>
  {
    await using server = await startServerProcess([`--data-dir=${dataDir}`])
    const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_USER: 'root:secret' }
    for (const index of [1, 2, 3])
      await tsctl(`put after/${index} written-after-the-checkpoint`, env)
    await tsctl('auth enable', env)
    const users = ['user get guest --detail', 'role list', 'lease list']
    killed = await collectOutputs([...readAllCommands, 'endpoint hashkv -w json', ...users], env)
    await server.stop('SIGKILL')
    await archiveDataDir('killed.tar.gz')
  }
  const snapshotCommands = ['status FILE -w json', 'hashkv FILE -w json', 'verify FILE']
  const snapshot = await collectOutputs([
    ...readAllCommands.map((line) => `${line} --snapshot FILE`),
    ...snapshotCommands.map((line) => `snapshot ${line}`),
  ])
  const contexts = { XDG_CONFIG_HOME: path.join(target, 'config') }
  const files = {
    ...(await collectOutputs(['ls conf --from DIR/conf.jsonl', 'find conf --from DIR/conf.yaml'])),
    ...(await collectOutputs(['context list', 'context show prod', 'context show dev'], contexts)),
  }
  const outputs = { killed, snapshot, files, watches }
  await writeFile(path.join(target, 'answers.json'), `${JSON.stringify(outputs, null, 2)}\n`)
}

try {
  await record()
  await recordAccess({ target, work })
  await recordBackup({ target, work })
  await recordRestoreJournal({ target, work })
  await recordToken({ target, work })
} finally {
  await rm(work, { recursive: true, force: true })
}
