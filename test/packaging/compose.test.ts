// docker-compose.yml without an engine: its services run as processes on this machine, from the
// environment and the commands that stand in the file, against a real etcd. `npm run check:install`
// compares the file with the schema of compose.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { mkdir, mkdtemp, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { patience } from '../cli/framework/run.js'
import { describeWithEtcd, freePorts } from '../support/real-etcd.js'

const checkout = path.join(import.meta.dirname, '../..')

interface Service {
  image: string
  entrypoint?: string[]
  command?: string[]
  environment: Record<string, string>
  ports?: string[]
  volumes?: string[]
  network_mode?: string
  healthcheck?: { test: string[] }
}

const file = readFileSync(path.join(checkout, 'docker-compose.yml'), 'utf8')
const { services }: { services: Record<string, Service> } = parse(file, { merge: true })
const serviceOf = (name: string): Service => {
  const found = services[name]
  if (found === undefined) throw new Error(`there is no service ${name}`)
  return found
}
const isEtcd = ({ image }: Service): boolean => image.includes('etcd')

test('nothing is open to other machines, and every folder that is mounted is there', () => {
  const all = Object.values(services)
  const published = all.flatMap(({ ports = [] }) => ports)
  expect(published).toEqual(['127.0.0.1:2379:2379'])
  const mounted = all.flatMap(({ volumes = [] }) => volumes).map((each) => each.split(':')[0] ?? '')
  expect(mounted.filter((folder) => !existsSync(path.join(checkout, folder)))).toEqual([])
})

describeWithEtcd('with a real etcd', () => {
  let folder: string
  /** Of the containers: `etcd1:2379` and `etcd1:2380` are two ports of this machine. */
  const ports = new Map<string, number>()
  const running: (() => Promise<void>)[] = []

  /** The environment of a service, with the addresses and folders of this machine. */
  function environment(name: string): NodeJS.ProcessEnv {
    const { environment: given, network_mode: network } = serviceOf(name)
    const host = network?.replace('service:', '') ?? name
    const local = (text: string): string =>
      text
        .replace(/(0\.0\.0\.0|localhost|[\w-]+):(2379|2380)/g, (_, to: string, port: string) => {
          const isHere = to === '0.0.0.0' || to === 'localhost'
          return `${to === 'localhost' ? to : '127.0.0.1'}:${ports.get(`${isHere ? host : to}:${port}`)}`
        })
        .replace('/tls', path.join(checkout, 'fixtures/tls'))
        .replace('/etcd-data', path.join(folder, name))
    const entries = Object.entries(given).map(([key, value]) => [key, local(value)])
    const search = `${path.join(folder, 'bin')}:${process.env.PATH}`
    const here = `127.0.0.1:${ports.get(`${host}:2379`)}` // without any word: port 2379
    const unsaid = { ...patience, PATH: search, ETCDCTL_API: '3', ETCDCTL_ENDPOINTS: here }
    return { ...unsaid, ...Object.fromEntries(entries) }
  }

  const exec = async (name: string, [command = '', ...args]: readonly string[]): Promise<string> =>
    (await promisify(execFile)(command, args, { env: environment(name) })).stdout

  /** `docker compose run --rm NAME ...words`, or `up NAME` without words. */
  function run(name: string, words?: string): Promise<string> {
    const { entrypoint = ['tsctl'], command = [] } = serviceOf(name)
    return exec(name, [...entrypoint, ...(words?.split(' ') ?? command)])
  }

  async function startEtcd(name: string): Promise<void> {
    const peer = `http://127.0.0.1:${ports.get(`${name}:2380`)}`
    const env = {
      // Every container has a port 2380 of its own, which this machine has not.
      ETCD_LISTEN_PEER_URLS: peer,
      ETCD_INITIAL_ADVERTISE_PEER_URLS: peer,
      ETCD_INITIAL_CLUSTER: `default=${peer}`,
      ...environment(name),
      ETCD_LOGGER: 'zap',
      ETCD_UNSAFE_NO_FSYNC: 'true',
    }
    const child = spawn('etcd', [], { env, stdio: ['ignore', 'ignore', 'pipe'] })
    const ended = once(child, 'close')
    running.push(async () => {
      child.kill('SIGKILL')
      await ended
    })
    const lines = createInterface({ input: child.stderr })
    for await (const line of lines) if (/serving client (traffic|requests)/.test(line)) break
    child.stderr.resume()
    // What compose waits for before it starts the services that depend on this one.
    const [, ...check] = serviceOf(name).healthcheck?.test ?? []
    await exec(name, check)
  }

  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'tsctl-compose-'))
    await mkdir(path.join(folder, 'bin'))
    await symlink(path.join(checkout, 'bin/tsctl.js'), path.join(folder, 'bin/tsctl'))
    const names = Object.keys(services).filter((name) => isEtcd(serviceOf(name)))
    const free = await freePorts(2 * names.length)
    const addresses = names.flatMap((name) => [`${name}:2379`, `${name}:2380`])
    addresses.forEach((address, at) => void ports.set(address, free[at] ?? 0))
    await Promise.all(names.map(startEtcd))
  })
  afterAll(async () => {
    await Promise.all(running.map((end) => end()))
    await rm(folder, { recursive: true, force: true })
  })

  test('one member, and three', async () => {
    expect(await run('tsctl', 'put mykey myvalue')).toBe('OK\n')
    expect(await run('tsctl-cluster', 'endpoint health')).toMatch(/^(\S+ is healthy.*\n){3}$/)
  })

  test('users and TLS: a second `up` changes nothing, and the passwords count', async () => {
    await run('enable-auth')
    await run('enable-auth')
    expect(await run('tsctl-secure', 'put /message hello')).toBe('OK\n')
    expect(await run('tsctl-secure', 'get /message')).toBe('/message\nhello\n')
    await expect(run('tsctl-secure', '--user root:wrong get /message')).rejects.toThrow('invalid')
    const [, ...check] = serviceOf('etcd-secure').healthcheck?.test ?? []
    expect(await exec('etcd-secure', check)).toBeDefined()
  })
})
