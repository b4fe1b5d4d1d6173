// This module runs a Kubernetes control plane with kubeadm's file layout below a temporary folder.
// There is no kubelet or container runtime. In their place, `ControlPlane` runs the command of each
// static Pod as a process while its manifest exists, and a script named crictl lists the processes.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { shellQuote } from '../../../src/cli/command-line/arguments/shell-quote.js'
import { freePorts } from '../network/free-ports.js'
import { programArgv } from '../programs/program.js'
import { eventually } from '../servers/cluster.js'

interface Ports {
  readonly client: number
  readonly peer: number
  readonly api: number
}

/** Starts the control plane, and resolves when the API server is ready. */
export async function startControlPlane(options: { keepsFolder: boolean }): Promise<ControlPlane> {
  const [client = 0, peer = 0, api = 0] = await freePorts(3)
  const node = new ControlPlane({ client, peer, api }, options)
  try {
    await node.start()
    return node
  } catch (error) {
    await node[Symbol.asyncDispose]()
    throw error
  }
}

const syncIntervalMs = 200
const commandTimeoutMs = 300_000

/** A stopping API server waits up to a minute for open watches, so it is killed after this time. */
const gracePeriodMs = 10_000

export class ControlPlane {
  readonly peerUrl: string
  /** The whole environment of commands. It has none of the user's contexts or credentials. */
  readonly env: Record<string, string | undefined>
  readonly #root = fs.mkdtempSync(path.join(tmpdir(), 'kubernetes-drill-'))
  readonly #ports: Ports
  readonly #keepsFolder: boolean
  readonly #processes = new Map<string, ChildProcess>()
  #syncTimer: NodeJS.Timeout | undefined

  constructor(ports: Ports, { keepsFolder }: { keepsFolder: boolean }) {
    this.#ports = ports
    this.#keepsFolder = keepsFolder
    this.peerUrl = `http://127.0.0.1:${ports.peer}`
    this.env = {
      PATH: `${this.#root}/bin:${process.env.PATH}`,
      HOME: this.#root,
      KUBECONFIG: this.relocate('/etc/kubernetes/admin.conf'),
      AWS_EC2_METADATA_DISABLED: process.env.AWS_EC2_METADATA_DISABLED,
      AWS_ENDPOINT_URL: process.env.AWS_ENDPOINT_URL,
    }
  }

  /** Moves a node's paths into the temporary folder, and etcd's port to the one in use. */
  relocate(text: string): string {
    return text
      .replace(/\/(etc\/kubernetes|var\/lib\/etcd|var\/backups)/g, `${this.#root}$&`)
      .replaceAll('127.0.0.1:2379', `127.0.0.1:${this.#ports.client}`)
  }

  /** Runs a script in bash. Rejects if any of its commands fails. */
  shell(script: string, input = ''): Promise<{ stdout: string; stderr: string }> {
    const options = {
      cwd: this.#root,
      env: this.env,
      maxBuffer: 2 ** 26,
      timeout: commandTimeoutMs,
    }
    const result = promisify(execFile)('bash', ['--norc', '-eo', 'pipefail', '-c', script], options)
    result.child.stdin?.on('error', () => {}).end(input) // The exit code reports a failure.
    return result
  }

  /** Starts a process that logs to NAME.log and ends with the control plane. */
  startProcess(name: string, [program = '', ...args]: readonly string[], env = {}): void {
    const log = fs.openSync(`${this.#root}/${name}.log`, 'a')
    const child = spawn(program, args, {
      env: { ...this.env, ...env },
      stdio: ['ignore', log, log],
    })
    fs.closeSync(log)
    this.#processes.set(name, child)
    this.#write(`${this.#root}/running/${name}`, '')
    child.once('error', (error) => console.error(`${name}: ${error.message}`))
    child.once('close', () => {
      this.#processes.delete(name)
      fs.rmSync(`${this.#root}/running/${name}`)
    })
  }

  async start(): Promise<void> {
    this.#write(
      `${this.#root}/bin/tsctl`,
      `#!/bin/sh\nexec ${programArgv()
        .map((arg) => shellQuote(arg))
        .join(' ')} "$@"\n`,
    )
    // The arguments are `ps -q --name PATTERN`.
    this.#write(`${this.#root}/bin/crictl`, `#!/bin/sh\nls ${this.#root}/running | grep -E "$4"\n`)
    fs.mkdirSync(this.relocate('/var/backups/etcd'), { recursive: true })
    await this.#writeCredentials()
    for (const [name, flags] of Object.entries(this.#componentFlags())) {
      const command = [name, ...flags.map((flag) => this.relocate(`--${flag}`))]
      const pod = { apiVersion: 'v1', kind: 'Pod', spec: { containers: [{ name, command }] } }
      this.#write(this.relocate(`/etc/kubernetes/manifests/${name}.yaml`), JSON.stringify(pod))
    }
    this.#syncTimer = setInterval(() => this.#syncStaticPods(), syncIntervalMs)
    await eventually('the API server', () => this.shell('kubectl get --raw /readyz'))
  }

  /** Kills every process, and starts no static Pod until `whileDown` has finished. */
  async losePower(whileDown: () => Promise<void>): Promise<void> {
    await this.#killAll()
    await whileDown()
    this.#syncTimer = setInterval(() => this.#syncStaticPods(), syncIntervalMs)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#killAll()
    if (this.#keepsFolder) console.log(`the files and logs are in ${this.#root}`)
    else fs.rmSync(this.#root, { recursive: true })
  }

  async #killAll(): Promise<void> {
    clearInterval(this.#syncTimer)
    const children = [...this.#processes.values()]
    for (const child of children) child.kill('SIGKILL')
    await Promise.all(children.map((child) => once(child, 'close')))
  }

  #syncStaticPods(): void {
    for (const name of Object.keys(this.#componentFlags())) {
      const manifest = this.relocate(`/etc/kubernetes/manifests/${name}.yaml`)
      const child = this.#processes.get(name)
      const isWanted = fs.existsSync(manifest)
      if (isWanted && child === undefined) {
        this.startProcess(
          name,
          JSON.parse(fs.readFileSync(manifest, 'utf8')).spec.containers[0].command,
        )
      } else if (!isWanted && child?.killed === false) {
        child.kill('SIGTERM')
        setTimeout(() => child.kill('SIGKILL'), gracePeriodMs).unref()
      }
    }
  }

  #write(file: string, text: string): void {
    fs.mkdirSync(path.dirname(file), { recursive: true })
    fs.writeFileSync(file, text, { mode: 0o700 })
  }

  /** One self-signed certificate serves the authority, every server and every client. */
  async #writeCredentials(): Promise<void> {
    await this.shell(
      this.relocate(`mkdir -p ${pki} && cd ${pki}
        openssl req -x509 -newkey rsa:2048 -nodes -days 2 -keyout ca.key -out ca.crt \\
          -subj /O=system:masters/CN=drill -addext subjectAltName=IP:127.0.0.1
        cp ca.crt healthcheck-client.crt && cp ca.key healthcheck-client.key`),
    )
    const cluster = {
      server: `https://127.0.0.1:${this.#ports.api}`,
      'certificate-authority': cert,
    }
    const kubeconfig = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'drill', cluster }],
      users: [{ name: 'drill', user: { 'client-certificate': cert, 'client-key': key } }],
      contexts: [{ name: 'drill', context: { cluster: 'drill', user: 'drill' } }],
      'current-context': 'drill',
    }
    this.#write(
      this.relocate('/etc/kubernetes/admin.conf'),
      this.relocate(JSON.stringify(kubeconfig)),
    )
    const keys = [{ name: 'key1', secret: randomBytes(32).toString('base64') }]
    const encryption = {
      apiVersion: 'apiserver.config.k8s.io/v1',
      kind: 'EncryptionConfiguration',
      resources: [{ resources: ['secrets'], providers: [{ aescbc: { keys } }] }],
    }
    this.#write(this.relocate('/etc/kubernetes/enc.yaml'), JSON.stringify(encryption))
  }

  #componentFlags(): Record<string, readonly string[]> {
    const etcdUrl = 'https://127.0.0.1:2379'
    const controller = [
      'kubeconfig=/etc/kubernetes/admin.conf',
      'secure-port=0',
      'leader-elect=false',
    ]
    return {
      etcd: [
        'name=node-1',
        'data-dir=/var/lib/etcd',
        `listen-client-urls=${etcdUrl}`,
        `advertise-client-urls=${etcdUrl}`,
        `listen-peer-urls=${this.peerUrl}`,
        `initial-advertise-peer-urls=${this.peerUrl}`,
        `initial-cluster=node-1=${this.peerUrl}`,
        `cert-file=${cert}`,
        `key-file=${key}`,
        `trusted-ca-file=${cert}`,
        'client-cert-auth=true',
      ],
      'kube-apiserver': [
        'bind-address=127.0.0.1',
        'advertise-address=127.0.0.1',
        `secure-port=${this.#ports.api}`,
        // The reconciler rejects a loopback address.
        'endpoint-reconciler-type=none',
        `etcd-servers=${etcdUrl}`,
        'etcd-compaction-interval=10s',
        `etcd-cafile=${cert}`,
        `etcd-certfile=${cert}`,
        `etcd-keyfile=${key}`,
        `tls-cert-file=${cert}`,
        `tls-private-key-file=${key}`,
        `client-ca-file=${cert}`,
        `service-account-key-file=${cert}`,
        `service-account-signing-key-file=${key}`,
        `service-account-issuer=https://127.0.0.1:${this.#ports.api}`,
        'service-cluster-ip-range=10.96.0.0/16',
        'authorization-mode=RBAC',
        'encryption-provider-config=/etc/kubernetes/enc.yaml',
      ],
      'kube-controller-manager': [
        ...controller,
        `root-ca-file=${cert}`,
        `service-account-private-key-file=${key}`,
        'flex-volume-plugin-dir=/etc/kubernetes/volume-plugins',
      ],
      'kube-scheduler': controller,
    }
  }
}

const pki = '/etc/kubernetes/pki/etcd'
const cert = `${pki}/ca.crt`
const key = `${pki}/ca.key`
