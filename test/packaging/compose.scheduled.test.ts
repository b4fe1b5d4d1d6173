// These tests run the services of docker-compose.yml without a container engine: as local
// processes, with the environment and commands from the file. Three of its etcd servers hold an
// election.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { longTimeoutEnv } from '../cli/framework/run.js'
import { programFile } from '../support/programs/program.js'
import { describeWithEtcd, freePorts } from '../support/servers/real-etcd.js'
import { checkout, type Service, services } from './compose-file.js'

const serviceOf = (name: string): Service => {
  const service = services[name]
  if (service === undefined) throw new Error(`there is no service ${name}`)
  return service
}
const isEtcd = ({ image = '' }: Service): boolean => image.includes('etcd')

describeWithEtcd('with a real etcd', () => {
  let folder: string
  /** Maps container addresses, such as `etcd1:2379` and `etcd1:2380`, to local ports. */
  const ports = new Map<string, number>()
  const cleanups: (() => Promise<void>)[] = []

  /**
   * Returns the environment of a service, with addresses and directories translated to local ones.
   */
  function environment(name: string): NodeJS.ProcessEnv {
    const { environment: serviceEnv, network_mode: network } = serviceOf(name)
    const host = network?.replace('service:', '') ?? name
    const localize = (text: string): string =>
      text
        .replace(/(0\.0\.0\.0|localhost|[\w-]+):(2379|2380)/g, (_, to: string, port: string) => {
          const isLocal = to === '0.0.0.0' || to === 'localhost'
          return `${to === 'localhost' ? to : '127.0.0.1'}:${ports.get(`${isLocal ? host : to}:${port}`)}`
        })
        .replace('/tls', path.join(checkout, 'fixtures/tls'))
        .replace('/etcd-data', path.join(folder, name))
    const entries = Object.entries(serviceEnv).map(([key, value]) => [key, localize(value)])
    const searchPath = `${path.join(folder, 'bin')}:${process.env.PATH}`
    // The default endpoint in a container is port 2379.
    const defaultEndpoint = `127.0.0.1:${ports.get(`${host}:2379`)}`
    const defaults = {
      ...longTimeoutEnv,
      PATH: searchPath,
      ETCDCTL_API: '3',
      ETCDCTL_ENDPOINTS: defaultEndpoint,
    }
    return { ...defaults, ...Object.fromEntries(entries) }
  }

  const exec = async (name: string, [command = '', ...args]: readonly string[]): Promise<string> =>
    (await promisify(execFile)(command, args, { env: environment(name) })).stdout

  /** Emulates `docker compose run --rm NAME ...args`, or `up NAME` if `commandLine` is omitted. */
  function run(name: string, commandLine?: string): Promise<string> {
    const { entrypoint = ['tsctl'], command = [] } = serviceOf(name)
    return exec(name, [...entrypoint, ...(commandLine?.split(' ') ?? command)])
  }

  async function startEtcd(name: string): Promise<void> {
    const peer = `http://127.0.0.1:${ports.get(`${name}:2380`)}`
    const env = {
      // Each container has its own port 2380, but local processes need distinct ports.
      ETCD_LISTEN_PEER_URLS: peer,
      ETCD_INITIAL_ADVERTISE_PEER_URLS: peer,
      ETCD_INITIAL_CLUSTER: `default=${peer}`,
      ...environment(name),
      ETCD_LOGGER: 'zap',
      ETCD_UNSAFE_NO_FSYNC: 'true',
    }
    const child = spawn('etcd', [], { env, stdio: ['ignore', 'ignore', 'pipe'] })
    const ended = once(child, 'close')
    cleanups.push(async () => {
      child.kill('SIGKILL')
      await ended
    })
    const lines = createInterface({ input: child.stderr })
    for await (const line of lines) if (/serving client (traffic|requests)/.test(line)) break
    child.stderr.resume()
    // Compose waits for this health check before it starts the dependent services.
    const [, ...check] = serviceOf(name).healthcheck?.test ?? []
    await exec(name, check)
  }

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'tsctl-compose-'))
    await mkdir(path.join(folder, 'bin'))
    await symlink(programFile, path.join(folder, 'bin/tsctl'))
    const names = Object.keys(services).filter((name) => isEtcd(serviceOf(name)))
    const free = await freePorts(2 * names.length)
    const addresses = names.flatMap((name) => [`${name}:2379`, `${name}:2380`])
    addresses.forEach((address, at) => void ports.set(address, free[at] ?? 0))
    await Promise.all(names.map(startEtcd))
  })
  afterAll(async () => {
    await Promise.all(cleanups.map((end) => end()))
    await rm(folder, { recursive: true, force: true })
  })

  test('the single-member and three-member setups work', async () => {
    expect(await run('tsctl', 'put mykey myvalue')).toBe('OK\n')
    expect(await run('tsctl-cluster', 'endpoint health')).toMatch(/^(\S+ is healthy.*\n){3}$/)
  })

  test('the setup with users and TLS is idempotent and enforces passwords', async () => {
    await run('enable-auth')
    await run('enable-auth')
    expect(await run('tsctl-secure', 'put /message hello')).toBe('OK\n')
    expect(await run('tsctl-secure', 'get /message')).toBe('/message\nhello\n')
    await expect(run('tsctl-secure', '--user root:wrong get /message')).rejects.toThrow('invalid')
    const [, ...check] = serviceOf('etcd-secure').healthcheck?.test ?? []
    expect(await exec('etcd-secure', check)).toBeDefined()
  })
})
