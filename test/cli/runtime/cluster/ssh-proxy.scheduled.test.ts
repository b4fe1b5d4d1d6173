// This test reaches a TLS cluster through a real `ssh -D`. sshd runs in a mount namespace with its
// own /etc/hosts, so only it can resolve the names that the members advertise.
import { execFile, execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import net from 'node:net'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createSelfSignedCertificate } from '../../../../src/server/tls/self-signed.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { findProgram } from '../../../support/programs/find-program.js'
import { programArgv } from '../../../support/programs/program.js'
import { needsInstalled, skipWhen } from '../../../support/runner/skipping.js'
import {
  createProcessCluster,
  eventually,
  type ProcessCluster,
} from '../../../support/servers/cluster.js'

// Only root has /usr/sbin on its PATH.
const sshd = findProgram('sshd') ?? '/usr/sbin/sshd'
const requirements = {
  ...skipWhen(
    spawnSync('unshare', ['--mount', 'true']).status !== 0,
    'this user cannot create a mount namespace',
  ),
  ...needsInstalled(existsSync(sshd) && findProgram('ssh') !== undefined, 'OpenSSH'),
}

const hosts = ['m1.cluster.invalid', 'm2.cluster.invalid', 'm3.cluster.invalid']

const cleanups: (() => unknown)[] = []
const dir = suiteDir()
let cluster: ProcessCluster
let urls: string[]
let proxyUrl: string

const inDir = (name: string): string => path.join(dir, name)

/** Starts a program, and waits until it listens on `port`. */
async function startListener(file: string, args: readonly string[], port: number): Promise<void> {
  const child = spawn(file, args, { stdio: ['ignore', 'ignore', 'pipe'] })
  const closed = once(child, 'exit')
  let log = ''
  child.stderr.on('data', (chunk) => {
    log += chunk
  })
  cleanups.push(() => child.kill() && closed)
  await eventually(`${file} to listen`, async () => {
    if (child.exitCode !== null) return false
    const socket = net.connect(port, '127.0.0.1')
    return once(socket, 'connect').then(() => socket.destroy())
  })
  expect(child.exitCode, log).toBeNull()
}

async function startBastion(): Promise<string> {
  const [sshPort = 0, socksPort = 0] = await freePorts(2)
  for (const name of ['host-key', 'user-key'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', inDir(name)])
  await writeFile(inDir('hosts'), `127.0.0.1 localhost ${hosts.join(' ')}\n`)
  await writeFile(inDir('known-hosts'), `* ${await readFile(inDir('host-key.pub'))}`)
  const settings = [
    `ListenAddress 127.0.0.1:${sshPort}`,
    `HostKey "${inDir('host-key')}"`,
    `AuthorizedKeysFile "${inDir('user-key.pub')}"`,
    'AuthenticationMethods publickey',
    'StrictModes no',
    'PidFile none',
  ]
  await writeFile(inDir('sshd-config'), `${settings.join('\n')}\n`)
  const script = [
    'mount --bind "$1" /etc/hosts',
    'mount -t tmpfs none /run',
    'mkdir /run/sshd',
    'exec "$2" -D -e -f "$3"',
  ].join(' && ')
  const scriptArgs = ['sh', inDir('hosts'), sshd, inDir('sshd-config')]
  await startListener('unshare', ['--mount', 'sh', '-c', script, ...scriptArgs], sshPort)
  const sshArgs = [
    ...['-F', 'none', '-N', '-D', `127.0.0.1:${socksPort}`, '-p', String(sshPort)],
    ...['-i', inDir('user-key'), '-o', 'IdentitiesOnly=yes', '-o', 'IdentityAgent=none'],
    ...['-o', 'BatchMode=yes', '-o', `UserKnownHostsFile="${inDir('known-hosts')}"`],
  ]
  await startListener('ssh', [...sshArgs, '127.0.0.1'], socksPort)
  return `socks5://127.0.0.1:${socksPort}`
}

/** Starts three members, whose certificate lists their names but no address. */
async function startMembers(): Promise<void> {
  cluster = await createProcessCluster({ programs: ['tsctl', 'tsctl', 'tsctl'] })
  cleanups.push(() => cluster[Symbol.asyncDispose]())
  const ports = cluster.members.map(({ clientUrl }) => new URL(clientUrl).port)
  urls = hosts.map((host, index) => `https://${host}:${ports[index]}`)
  const validity = { nowMs: Date.now(), serial: Buffer.of(1) }
  const { cert, key } = createSelfSignedCertificate(hosts, validity)
  await writeFile(inDir('tls.crt'), cert)
  await writeFile(inDir('tls.key'), key)
  await Promise.all(
    cluster.members.map((member, index) =>
      member.start([
        `--initial-cluster=${cluster.initialCluster()}`,
        `--listen-client-urls=https://127.0.0.1:${ports[index]}`,
        `--advertise-client-urls=${urls[index]}`,
        `--cert-file=${inDir('tls.crt')}`,
        `--key-file=${inDir('tls.key')}`,
      ]),
    ),
  )
}

function spawnTsctl(...args: string[]): Promise<{ code: unknown; output: string }> {
  const [file = '', ...programArgs] = programArgv()
  const flags = [
    '--endpoints',
    urls[0] ?? '',
    '--cacert',
    inDir('tls.crt'),
    '--proxy-url',
    proxyUrl,
  ]
  return new Promise((resolve) => {
    execFile(file, [...programArgs, ...flags, ...args], { env: {} }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    )
  })
}

describe('through ssh -D', requirements, () => {
  beforeAll(async () => {
    proxyUrl = await startBastion()
    await startMembers()
    await eventually(
      'a write',
      async () => (await spawnTsctl('put', 'k', 'v')).code === 0 || undefined,
    )
  })
  afterAll(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup()
  })

  test('status finds every member healthy', async () => {
    const { code, output } = await spawnTsctl('status')
    expect(code, output).toBe(0)
    expect(output).toContain('3 of 3 members healthy')
  })

  test('doctor checks the certificate and every member', async () => {
    const { code, output } = await spawnTsctl('doctor')
    expect(code, output).toBe(0)
    expect(output).toContain('3 of 3 voting members responding')
    expect(output).toContain(`certificate for ${hosts[0]}`)
    // This line would name the members whose metrics could not be read.
    expect(output).not.toContain('not measured')
  })

  test('HTTP paths are read', async () => {
    expect(await spawnTsctl('endpoint', 'health', '--local')).toMatchObject({ code: 0 })
  })

  test('the error for a member that is down names the proxy', async () => {
    await cluster.members[0]?.stop()
    const { output } = await spawnTsctl('get', 'k', '--command-timeout=2s')
    expect(output).toContain(`the proxy ${proxyUrl} does not connect to ${hosts[0]}:`)
  })
})
