// This module runs nginx and HAProxy as round-robin load balancers, each on a free loopback port
// and with its files in a temporary directory.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import net from 'node:net'
import path from 'node:path'
import { temporaryDir } from '../disks/temporary-dir.js'
import { findProgram } from '../programs/find-program.js'
import { needsInstalled } from '../runner/skipping.js'
import { eventually } from '../servers/cluster.js'
import type { Balancer } from './balancers.js'
import { freePorts } from './free-ports.js'
import type { ServerTlsFiles } from './tls-fixture.js'

export const needsNginx = needsInstalled(findProgram('nginx') !== undefined, 'nginx')
export const needsHaproxy = needsInstalled(findProgram('haproxy') !== undefined, 'HAProxy')

/** nginx creates these directories at its start, by default outside of its prefix. */
const nginxTempPaths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']

/** With TLS, both programs would also accept HTTP/1.1, which they do not without it. */
const nginxTls = ({ ca, cert, key }: ServerTlsFiles): string => `ssl;
  ssl_certificate "${cert}";
  ssl_certificate_key "${key}";
  ssl_client_certificate "${ca}";
  ssl_verify_client on;
  if ($server_protocol != HTTP/2.0) { return 505; }`

const haproxyTls = ({ ca }: ServerTlsFiles): string =>
  `ssl crt server.pem ca-file "${ca}" verify required alpn h2
  http-request deny unless { fc_http_major eq 2 }`

/** Starts nginx with `grpc_pass`, which sends each call to the next member. */
export const startNginx = (targets: readonly string[], tls?: ServerTlsFiles): Promise<Balancer> =>
  startBalancer({
    program: 'nginx',
    args: ['-p', '.', '-e', 'stderr', '-c', 'config'],
    config: (endpoint) => `
      daemon off;
      master_process off;
      pid nginx.pid;
      events {}
      http {
        access_log off;
        ${nginxTempPaths.map((name) => `${name}_temp_path ${name};`).join(' ')}
        upstream members { ${targets.map((it) => `server ${it};`).join(' ')} keepalive 64; }
        server {
          listen ${endpoint} http2 ${tls === undefined ? ';' : nginxTls(tls)}
          location / { grpc_pass grpc://members; }
        }
      }`,
  })

/** In the mode `tcp`, HAProxy chooses a member for each connection, and in `h2` for each call. */
export function startHaproxy(
  targets: readonly string[],
  mode: 'tcp' | 'h2',
  tls?: ServerTlsFiles,
): Promise<Balancer> {
  const protocol = mode === 'h2' ? 'proto h2' : ''
  return startBalancer({
    program: 'haproxy',
    args: ['-db', '-f', 'config'],
    files: tls && { 'server.pem': `${readFileSync(tls.cert)}${readFileSync(tls.key)}` },
    config: (endpoint) => `
      global
        maxconn 400
        nbthread 1
      listen members
        mode ${mode === 'h2' ? 'http' : 'tcp'}
        bind ${endpoint} ${tls === undefined ? protocol : haproxyTls(tls)}
        balance roundrobin
        timeout connect 1m
        timeout client 10m
        timeout server 10m
        ${targets.map((it, at) => `server m${at} ${it} ${protocol}`).join('\n')}`,
  })
}

interface BalancerProgram {
  readonly program: string
  readonly args: readonly string[]
  /** The contents of further files in the working directory, by name. */
  readonly files?: Record<string, string> | undefined
  /** Returns the content of the file `config` in the working directory. */
  config(endpoint: string): string
}

async function startBalancer({ program, args, files, config }: BalancerProgram): Promise<Balancer> {
  const { dir: cwd, removeDir } = temporaryDir(`${program}-`)
  const [port = 0] = await freePorts(1)
  const endpoint = `127.0.0.1:${port}`
  for (const [name, text] of Object.entries({ ...files, config: `${config(endpoint)}\n` })) {
    await writeFile(path.join(cwd, name), text)
  }
  const env = { PATH: process.env.PATH }
  const child = spawn(program, args, { cwd, env, stdio: ['ignore', 'ignore', 'pipe'] })
  let log = ''
  const append = (text: Buffer | Error): void => {
    log += text
  }
  child.on('error', append).stderr.on('data', append)
  const closed = new Promise((resolve) => child.on('close', resolve))
  async function stop(): Promise<void> {
    child.kill('SIGKILL')
    await closed
    await removeDir()
  }
  try {
    await eventually(`${program} to listen`, async () => child.exitCode ?? (await connect(port)))
    if (child.exitCode !== null) throw new Error(`${program} ended with ${child.exitCode}:\n${log}`)
  } catch (error) {
    await stop()
    throw error
  }
  return { endpoint, [Symbol.asyncDispose]: stop }
}

async function connect(port: number): Promise<true> {
  const socket = net.connect(port, '127.0.0.1')
  await once(socket, 'connect').finally(() => socket.destroy())
  return true
}
