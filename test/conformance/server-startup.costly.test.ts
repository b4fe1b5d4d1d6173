// These tests start a server in the ways that systemd units, manifests and scripts start etcd. Each
// runs with a real etcd and with the bundled server invoked as `etcd`, and both must produce the
// same member.

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdir, readFile, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { run } from '../support/cli/run.js'
import { testDir } from '../support/disks/test-dirs.js'
import { programArgv, programFile } from '../support/programs/program.js'
import { repetitions } from '../support/runner/repetitions.js'
import { eventually, type Program } from '../support/servers/cluster.js'
import { startCluster } from '../support/servers/embedded-cluster.js'
import { isEtcdSince } from '../support/servers/etcd-version.js'
import { describeWithEtcd, freePorts } from '../support/servers/real-etcd.js'
import { runTsctl, startServerProcess } from '../support/servers/server-process.js'

interface StartupConfig {
  args: readonly string[]
  env?: Record<string, string>
  /** The content of `etcd.yml` in the working directory. */
  file?: string
}

const startupStyles: Record<string, (client: string, peer: string) => StartupConfig> = {
  'flags with one dash': (client, peer) => ({
    args: [
      ...['-name', 'm1', `-advertise-client-urls=${client}`, '-listen-client-urls', client],
      ...['-listen-peer-urls', peer, `-initial-advertise-peer-urls=${peer}`],
      ...[`-initial-cluster=m1=${peer}`, '-quota-backend-bytes', '-10'],
    ],
  }),
  'a static pod': (client, peer) => ({
    args: [
      ...['--name=m1', '--data-dir=data', '--snapshot-count=10000', '--client-cert-auth=false'],
      ...[`--advertise-client-urls=${client}`, `--listen-client-urls=${client}`],
      ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
      ...[`--initial-cluster=m1=${peer}`, '--peer-client-cert-auth=false', '--logger=zap'],
      ...['--strict-reconfig-check=true', '--max-snapshots=5', '--max-wals=5'],
      ...['--grpc-keepalive-min-time=5s', '--auto-compaction-retention=8', '--enable-pprof'],
      ...['--backend-batch-limit=10000', '--peer-auto-tls=false', '--log-outputs=stderr'],
      // Later releases have removed these flags.
      ...(isEtcdSince('3.6') ? [] : ['--enable-v2=true', '--proxy=off']),
      ...(isEtcdSince('3.7') ? [] : ['--experimental-initial-corrupt-check=true']),
    ],
  }),
  'environment variables, some of them empty': (client, peer) => ({
    args: [],
    env: {
      ETCD_NAME: 'm1',
      ETCD_DATA_DIR: '',
      ETCD_WAL_DIR: '',
      ETCD_CORS: '',
      ETCD_DISCOVERY: '',
      ETCD_LISTEN_CLIENT_URLS: client,
      ETCD_ADVERTISE_CLIENT_URLS: client,
      ETCD_LISTEN_PEER_URLS: peer,
      ETCD_INITIAL_ADVERTISE_PEER_URLS: peer,
      ETCD_INITIAL_CLUSTER: `m1=${peer}`,
      ETCD_LOGGER: 'zap',
      ETCD_ENABLE_V2: 'true',
    },
  }),
  'a configuration file, which overrides flags and variables': (client, peer) => ({
    args: ['--config-file', 'etcd.yml', '--name', 'other'],
    env: { ETCD_INITIAL_CLUSTER_TOKEN: 'other' },
    file: [
      'name: m1',
      'data-dir: # the default',
      `listen-client-urls: "${client}"`,
      `advertise-client-urls: '${client}'`,
      `listen-peer-urls: ${peer}`,
      `initial-advertise-peer-urls: ${peer}`,
      `initial-cluster: m1=${peer}`,
      'strict-reconfig-check: false',
      'client-transport-security:\n  cert-file:\n  client-cert-auth: false',
      'peer-transport-security: {auto-tls: false}',
      'logger: zap\nlog-outputs: [stderr]',
    ].join('\n'),
  }),
}

describeWithEtcd('both take', () => {
  test.each(Object.entries(startupStyles))('%s', async (_, style) => {
    const [clientPort, peerPort] = await freePorts(2)
    const start = style(`http://127.0.0.1:${clientPort}`, `http://127.0.0.1:${peerPort}`)
    const etcd = await memberStartedBy('etcd', start, `127.0.0.1:${clientPort}`)
    expect(await memberStartedBy('tsctl', start, `127.0.0.1:${clientPort}`)).toEqual(etcd)
  })
})

const runTsctlLine = repetitions<(argv: string[]) => Promise<{ code: number | null }>>({
  always: run,
  all: runTsctl,
})

describeWithEtcd('etcd and the bundled server exit with the same code for', () => {
  test.each([
    ['--nope'],
    ['-nope=1'],
    ['--max-txn-ops=many'],
    ['--pre-vote=maybe'],
    ['--data-dir'],
    ['word'],
    ['--pre-vote', 'false'],
    ['--config-file=/no/etcd.yml'],
    ['--initial-cluster-state=old'],
    ['--heartbeat-interval=1000', '--election-timeout=1000'],
  ])('%s', async (...argv) => {
    const etcd = spawn('etcd', argv, { stdio: 'ignore', env: { PATH: process.env.PATH } })
    const [code] = await once(etcd, 'exit')
    expect((await runTsctlLine(['server', ...argv])).code).toBe(code)
  })
})

describeWithEtcd('scripts find', () => {
  test.each(repetitions<Program[]>({ always: ['tsctl'], all: ['etcd', 'tsctl'] }))(
    'in the log of %s that peers are connected',
    async (program) => {
      await using cluster = await startCluster({ programs: [program, program] })
      const [member] = cluster.members
      await eventually('the line of the log', async () =>
        member?.log.find((line) =>
          line.includes('"msg":"established TCP streaming connection with remote peer"'),
        ),
      )
    },
  )
})

test('--version prints the same lines as etcd', async () => {
  const { code, stdout } = await runTsctl(['server', '--version'])
  expect([code, ...stdout.split('\n').map((line) => line.replace(/:.*/, ''))]).toEqual([
    ...[0, 'etcd Version', 'Git SHA', 'Go Version', 'Go OS/Arch', ''],
  ])
})

test('reports the path of a missing configuration file', async () => {
  const { code, stderr } = await runTsctl(['server', '--config-file=/no/etcd.yml'])
  expect(code).toBe(1)
  expect(JSON.parse(stderr)).toMatchObject({
    level: 'fatal',
    msg: 'failed to verify flags',
    error: 'open /no/etcd.yml: no such file or directory',
  })
})

test('notifies systemd when it is ready to serve clients', async () => {
  const dir = testDir()
  // A fake systemd-notify writes its arguments to a file.
  const argsFile = path.join(dir, 'told')
  const script = `#!/bin/sh\necho "$@" "$NOTIFY_SOCKET" > ${argsFile}\n`
  await writeFile(path.join(dir, 'systemd-notify'), script, { mode: 0o755 })
  const env = { PATH: `${dir}:${process.env.PATH}`, NOTIFY_SOCKET: '/run/notify' }
  const listenFlags = ['--listen-peer-urls=', '--listen-client-urls=http://127.0.0.1:0']
  const args = [`--data-dir=${dir}/data`, ...listenFlags]
  const [program = '', ...first] = programArgv()
  const child = spawn(program, [...first, 'server', ...args], {
    env,
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  const lines: string[] = []
  for await (const line of createInterface({ input: child.stderr })) {
    lines.push(line)
    if (/successfully notified|failed to notify/.test(line)) child.kill()
  }
  expect(lines.join()).toContain('successfully notified init daemon')
  expect(await readFile(argsFile, 'utf8')).toBe('--ready /run/notify\n')
})

test('SIGHUP does not stop a server without a terminal, as under nohup', async () => {
  await using server = await startServerProcess([])
  process.kill(server.pid, 'SIGHUP')
  const health = await fetch(`http://${server.endpoint}/health`)
  expect(await health.json()).toMatchObject({ health: 'true' })
  expect(await server.stop('SIGTERM')).toBe(0)
})

const isLinux = process.platform === 'linux'

async function processName({ pid }: ChildProcess): Promise<string> {
  return (await readFile(`/proc/${pid}/comm`, 'utf8')).trim()
}

/** Starts a member and returns its `member list` output and the directories that it created. */
async function memberStartedBy(
  program: 'etcd' | 'tsctl',
  { args, env = {}, file }: StartupConfig,
  endpoint: string,
): Promise<{ member: string; directories: string[] }> {
  const dir = testDir()
  let child: ChildProcess | undefined
  try {
    const link = path.join(dir, 'etcd')
    if (program === 'tsctl') await symlink(programFile, link)
    if (file !== undefined) await writeFile(path.join(dir, 'etcd.yml'), file)
    const PATH = process.env.PATH ?? ''
    const options = { cwd: dir, env: { ...env, PATH }, stdio: 'ignore' } as const
    child = spawn(program === 'tsctl' ? link : 'etcd', args, options)
    const client = { env: { PATH, ETCDCTL_ENDPOINTS: endpoint } }
    // The command returns as soon as the member is up.
    const argv = ['member', 'list', '--command-timeout=60s']
    const { stdout } = await promisify(execFile)('etcdctl', argv, client)
    const entries = await readdir(dir)
    if (isLinux) expect(await processName(child), 'name in the list of processes').toBe('etcd')
    const directories = entries.filter((name) => name !== 'etcd' && name !== 'etcd.yml')
    return { member: stdout, directories }
  } finally {
    if (child !== undefined && child.exitCode === null && child.signalCode === null) {
      const ended = once(child, 'exit')
      child.kill('SIGKILL')
      await ended
    }
  }
}
