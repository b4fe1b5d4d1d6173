// This test keeps every long-running command and the client library running while authentication
// is enabled and disabled, tokens expire, roles and the password change, and members restart. A
// seed orders the events. After each, every worker must have all the data. Only a worker whose
// password has changed, and that cannot fetch the new one, may give up, and it must name the cause.
//
// Tokens and leases expire only in the scheduled tier, because a busy machine cannot renew them in
// time. Otherwise the restarts and the changes of roles invalidate the tokens.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { Etcd } from '../../../src/sdk/client/etcd.js'
import { withContexts } from '../../support/cli/with-contexts.js'
import { connected } from '../../support/clients/connecting.js'
import { tlsFixture } from '../../support/network/tls-fixture.js'
import { firstSeeds, isScheduledTier, repetitions } from '../../support/runner/repetitions.js'
import { allOrSample } from '../../support/runner/sample.js'
import { needsLinux } from '../../support/runner/skipping.js'
import { withStepTimeout } from '../../support/runner/step-timeout.js'
import { eventually, type Program } from '../../support/servers/cluster.js'
import { startCluster } from '../../support/servers/embedded-cluster.js'
import { freePorts, needsEtcd } from '../../support/servers/real-etcd.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { clientLibraryWorkers, commandWorkers, leaseTtlSeconds, type Worker } from './workers.js'

/**
 * A new token outlasts an agent's longest pause between retries, which is 5 s. An agent rightly
 * reports two tokens in a row that expire before its watch has started.
 */
const tokenTtlSeconds = isScheduledTier ? 10 : 3600

/** The certificate names `localhost`, which is no user, so calls without a token are denied. */
const certificate = { cert: tlsFixture('server.crt'), key: tlsFixture('server.key') }
const ca = tlsFixture('ca.crt')

/** Any eight consecutive seeds have every combination. The first two have each choice. */
const settingOf = (seed: number) => ({
  usesJwt: seed % 2 === 1,
  usesCertificate: seed % 4 < 2,
  memberCount: (seed - 1) % 8 < 4 ? 1 : 3,
})

async function startMembers(program: Program, seed: number, folder: string) {
  const { usesJwt, usesCertificate, memberCount } = settingOf(seed)
  const secret = path.join(folder, 'secret')
  await writeFile(secret, 'a'.repeat(64))
  const jwt = `--auth-token=jwt,priv-key=${secret},sign-method=HS256,ttl=${tokenTtlSeconds}s`
  const tlsFlags = [
    `--cert-file=${certificate.cert}`,
    `--key-file=${certificate.key}`,
    `--trusted-ca-file=${ca}`,
    '--client-cert-auth',
  ]
  const ports = await freePorts(2 * memberCount)
  return startCluster({
    programs: Array.from({ length: memberCount }, () => program),
    flags: [
      usesJwt ? jwt : `--auth-token-ttl=${tokenTtlSeconds}`,
      ...(usesCertificate ? tlsFlags : []),
    ],
    locationOf(index) {
      const clientUrl = `${usesCertificate ? 'https' : 'http'}://127.0.0.1:${ports[2 * index]}`
      return { endpoint: clientUrl, clientUrl, peerUrl: `http://127.0.0.1:${ports[2 * index + 1]}` }
    },
  })
}

async function runScenario(program: Program, seed: number, beginStep: (name: string) => void) {
  const random = seededRandom(seed)
  using contexts = await withContexts()
  const { folder } = contexts
  await using cluster = await startMembers(program, seed, folder)
  const { endpoints, members } = cluster
  const tls = settingOf(seed).usesCertificate ? certificate : undefined
  const passwordFile = path.join(folder, 'password')
  await writeFile(passwordFile, 'old')
  const common = { endpoints, user: 'app', ...(tls && { ...tls, cacert: ca }) }
  const fixed = { ...common, password: 'old' }
  const rotated = { ...common, passwordCommand: `cat ${passwordFile}` }
  await contexts.write(JSON.stringify({ contexts: { fixed, rotated } }))

  await using root = await connected(endpoints, {
    user: { name: 'root', password: 'pw' },
    tls: { insecureSkipVerify: false, insecureTransport: true, ...(tls && { ...tls, cacert: ca }) },
  })
  const { auth, kv, lease } = root
  await auth.roleAdd({ name: 'root' })
  for (const [name, password] of Object.entries({ root: 'pw', app: 'old' })) {
    await auth.userAdd({ name, password })
    await auth.userGrantRole({ user: name, role: 'root' })
  }

  const keys: string[] = []
  const history: string[] = []
  const workers = new Map<string, Worker>()
  let isEnabled = false
  let isPasswordChanged = false

  /** The server's clock expires tokens, so the test waits for a lease on the same clock. */
  async function outlast(seconds: number): Promise<void> {
    const { ID } = await lease.leaseGrant({ TTL: String(seconds + 1) })
    const isOver = async () => (await lease.leaseTimeToLive({ ID })).TTL === '-1' || undefined
    await eventually('the expiry of a lease', isOver)
  }

  const events = {
    async toggleAuthentication() {
      await (isEnabled ? auth.authDisable() : auth.authEnable())
      isEnabled = !isEnabled
    },
    expireTokens: () => outlast(tokenTtlSeconds),
    changeRoles: () => auth.roleAdd({ name: `role${history.length}` }),
    async restartMembers() {
      for (const member of members) {
        await member.stop(random(2) === 0 ? 'SIGKILL' : 'SIGTERM')
        await member.start()
      }
    },
    async changePassword() {
      await writeFile(passwordFile, 'new')
      await auth.userChangePassword({ name: 'app', password: 'new' })
      isPasswordChanged = true
    },
    // A key that still exists after this has had its lease renewed.
    outlastLeases: () => outlast(leaseTtlSeconds),
  }

  async function writeKey(): Promise<void> {
    const key = Buffer.from(`/data/${keys.length + 10}`)
    const put = { request_put: { key: Buffer.from('/latest/1'), value: key } }
    // The condition makes the write repeatable, which a restart may require.
    const compare = [{ key, target: 'Version', result: 'Equal', version: '0' } as const]
    await kv.txn({ compare, success: [{ request_put: { key } }, put] }, { isRepeatable: true })
    keys.push(`${key}`)
  }

  async function checkWorker(id: string, worker: Worker): Promise<void> {
    const what = `${id} after ${history.join(', ')}`
    const outcome = await eventually(what, async () => {
      const failure = worker.failure()
      if (failure === undefined) await worker.check(keys)
      return { failure }
    }).catch((error: Error) => {
      throw new Error(`${error.message}\n${worker.messages?.()}`, { cause: error.cause })
    })
    if (isPasswordChanged && id.startsWith('fixed')) {
      if (outcome.failure)
        expect(outcome.failure, what).toMatch(/authentication failed|no user app with/)
    } else {
      expect(outcome.failure, what).toBeUndefined()
      const messages = worker.messages?.() ?? ''
      expect(messages, `${what}:\n${messages}`).not.toMatch(/token|denied|auth store|user name/)
    }
  }

  async function apply(name: keyof typeof events): Promise<void> {
    history.push(name)
    beginStep(history.join(', '))
    await events[name]()
    await writeKey()
    await Promise.all([...workers].map(([id, worker]) => checkWorker(id, worker)))
  }

  async function startWorkers(context: string, starters: typeof commandWorkers): Promise<void> {
    const env = { ...contexts.env, XDG_STATE_HOME: folder, TSCTL_CONTEXT: context }
    const login = { user: 'app', password: 'old', ...(tls && { tls: { ...tls, ca } }) }
    const createClient = () => new Etcd({ endpoints, timeout: '1m', ...login })
    for (const [name, start] of Object.entries(starters)) {
      const id = `${context}-${name}-${program}${seed}`
      const deps = { id, folder: path.join(folder, id), context, env, root, createClient }
      beginStep(`the start of ${id}`)
      const worker = await start(deps)
      workers.set(id, worker)
      await checkWorker(id, worker)
    }
  }

  const shuffled = <T>(items: readonly T[]): T[] =>
    items
      .map((item) => ({ item, rank: random(1000) }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ item }) => item)

  try {
    await writeKey()
    await startWorkers('fixed', { ...commandWorkers, ...clientLibraryWorkers })
    await apply('toggleAuthentication')
    await startWorkers('rotated', commandWorkers)
    const expiry = isScheduledTier ? (['expireTokens'] as const) : []
    const routine = [...expiry, 'changeRoles', 'restartMembers'] as const
    const toggle = 'toggleAuthentication'
    for (const name of shuffled([...routine, ...routine, toggle, toggle])) await apply(name)
    await apply('changePassword')
    for (const name of shuffled(routine)) await apply(name)
    if (isScheduledTier) await apply('outlastLeases')
    beginStep('the stop of the workers')
    await Promise.all([...workers.values()].map((worker) => worker.stop()))
  } catch (error) {
    for (const worker of workers.values()) worker.stop().catch(() => {})
    throw error
  }
}

const seeds = allOrSample(firstSeeds(repetitions({ always: 2, all: 8 })))

// The two scenarios of one member mostly wait. More at once would starve their clients.
test.for(seeds)(
  'the bundled server, seed %i',
  { ...needsLinux, concurrent: !isScheduledTier, timeout: 0 },
  (seed) => withStepTimeout((beginStep) => runScenario('tsctl', seed, beginStep)),
)

if (isScheduledTier)
  test.for(seeds)('etcd, seed %i', { ...needsEtcd, timeout: 0 }, (seed) =>
    withStepTimeout((beginStep) => runScenario('etcd', seed, beginStep)),
  )
