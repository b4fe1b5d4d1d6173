// Tests what real clients do when the bundled server ends a stream because a watch has lost its
// permission: that watch fails with the usual error, and the others resume without a gap.
import { readFileSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { systemClock } from '../../src/platform/time/clock.js'
import { type Changes, Etcd } from '../../src/sdk/client/client.js'
import { AdvancingClock } from '../../src/sdk/test-server/clock.js'
import { etcdctl, type Tool, tsctl } from '../support/cli/tools.js'
import { testDir } from '../support/disks/test-dirs.js'
import { createIssuer } from '../support/network/issue-certificates.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { needsEtcd } from '../support/servers/real-etcd.js'

/**
 * Starts a server with TLS, on which ann may read `kept/` and `revoked/`. Her certificate
 * identifies her unless she also logs in.
 */
async function startServer({ enablesAuth = true } = {}) {
  const { issue } = createIssuer(testDir())
  const ca = issue({ isAuthority: true })
  const certFile = issue({ altName: 'IP:127.0.0.1' }, ca)
  const clock = new AdvancingClock(systemClock)
  const files = { certFile, keyFile: `${certFile}.key`, trustedCaFile: ca, clientCertAuth: true }
  const config = { listenClientUrls: ['https://127.0.0.1:0'], ...files }
  const server = await startEmbedded({ storage: 'memory', config, clock })
  onTestFinished(() => server[Symbol.asyncDispose]())
  const envOf = (name: string) => {
    const cert = issue({ name }, ca)
    const tls = { ETCDCTL_CACERT: ca, ETCDCTL_CERT: cert, ETCDCTL_KEY: `${cert}.key` }
    return { ETCDCTL_ENDPOINTS: server.endpoint, ...tls }
  }
  const rootEnv = envOf('root')
  const asRoot = async (line: string) =>
    expect(await tsctl.run(line.split(' '), rootEnv)).toMatchObject({ code: 0 })
  await asRoot('user add root:pw')
  await asRoot('user grant-role root root')
  await asRoot('user add ann:pw')
  for (const role of ['kept', 'revoked']) {
    await asRoot(`role add ${role}`)
    await asRoot(`role grant-permission ${role} read ${role}/ --prefix`)
    await asRoot(`user grant-role ann ${role}`)
    await asRoot(`put ${role}/k first`)
  }
  if (enablesAuth) await asRoot('auth enable')
  return { asRoot, envOf, clock }
}

const watchArgs = (prefix: string) => ['watch', prefix, '--prefix', '--rev=1']

describe.each<[string, Tool, object]>([
  ['tsctl', tsctl, {}],
  ['etcdctl', etcdctl, needsEtcd],
])('%s watch', (_, tool, needs) => {
  /** Starts a watch, and returns it when it has printed the first value. */
  async function startWatch(prefix: string, env: Record<string, string>) {
    const command = tool.start(watchArgs(prefix), env)
    onTestFinished(() => command.end())
    await command.waitForOutput(/first/)
    return command
  }

  test.for([
    ['a password', { ETCDCTL_USER: 'ann:pw' }],
    ['a certificate', {}],
  ] as const)('with %s ends only if it loses its permission', needs, async ([, login]) => {
    const { asRoot, envOf } = await startServer()
    const env = { ...envOf('ann'), ...login }
    const [kept, revoked] = [await startWatch('kept/', env), await startWatch('revoked/', env)]
    await asRoot('user revoke-role ann revoked')
    await asRoot('put revoked/k secret')
    await asRoot('put kept/k second')
    await revoked.waitForOutput(/permission denied.*Error: watch is canceled by the server/s)
    expect(revoked.stdout()).toBe('PUT\nrevoked/k\nfirst\n')
    await kept.waitForOutput(/second\n/)
    expect(kept.stdout()).toBe('PUT\nkept/k\nfirst\nPUT\nkept/k\nsecond\n')
  })

  test('resumes after `auth enable` only if its user has the permission', needs, async () => {
    const { asRoot, envOf } = await startServer({ enablesAuth: false })
    const ann = await startWatch('kept/', envOf('ann'))
    const stranger = await startWatch('kept/', envOf('stranger'))
    await asRoot('auth enable')
    await asRoot('put kept/k second')
    await stranger.waitForOutput(/permission denied.*Error: watch is canceled by the server/s)
    expect(stranger.stdout()).toBe('PUT\nkept/k\nfirst\n')
    await ann.waitForOutput(/second\n/)
    expect(ann.stdout()).toBe('PUT\nkept/k\nfirst\nPUT\nkept/k\nsecond\n')
  })
})

describe('the library', () => {
  function connect(env: Record<string, string>, login = {}): Etcd {
    const [ca, cert, key] = ['CACERT', 'CERT', 'KEY'].map((name) =>
      readFileSync(env[`ETCDCTL_${name}`] ?? ''),
    )
    const endpoints = [env.ETCDCTL_ENDPOINTS ?? '']
    const etcd = new Etcd({ endpoints, tls: { ca, cert, key }, timeout: 60_000, ...login })
    onTestFinished(() => etcd.close())
    return etcd
  }

  async function startWatch(etcd: Etcd, prefix: string): Promise<Changes> {
    const changes = etcd.watch(prefix)
    await changes.ready()
    return changes
  }

  const nextValue = async (changes: Changes) => (await changes.next()).value?.value
  const password = { user: 'ann', password: 'pw' }

  test.each([
    ['a password', password, 0],
    ['an expired token', password, 3_600_000],
    ['a certificate', {}, 0],
  ])('with %s loses no event of the other watch on the stream', async (_, login, ageMs) => {
    const { asRoot, envOf, clock } = await startServer()
    const etcd = connect(envOf('ann'), login)
    const root = connect(envOf('root'))
    const [kept, revoked] = [await startWatch(etcd, 'kept/'), await startWatch(etcd, 'revoked/')]
    clock.shift(ageMs)
    const values = Array.from({ length: 60 }, (_, index) => String(index))
    const write = async () => {
      for (const value of values) await root.put('kept/k', value)
    }
    await Promise.all([write(), asRoot('user revoke-role ann revoked')])
    await root.put('revoked/k', 'secret')
    await root.put('kept/k', 'last')
    await expect(revoked.next()).rejects.toMatchObject({ code: 'permissionDenied' })
    for (const value of [...values, 'last']) expect(await nextValue(kept)).toBe(value)
  })

  test('throws if its user is deleted', async () => {
    const { asRoot, envOf } = await startServer()
    const changes = await startWatch(connect(envOf('ann'), password), 'kept/')
    await asRoot('user delete ann')
    await asRoot('put kept/k secret')
    await expect(changes.next()).rejects.toMatchObject({ code: 'authFailed' })
  })

  test('logs in and resumes after `auth enable`', async () => {
    const { asRoot, envOf } = await startServer({ enablesAuth: false })
    const changes = await startWatch(connect(envOf('stranger'), password), 'kept/')
    await asRoot('auth enable')
    await asRoot('put kept/k second')
    expect(await nextValue(changes)).toBe('second')
  })
})
