// Tests that `doctor` examines the database of every member, and that its remedies fit the user.
import path from 'node:path'
import { expect, test } from 'vitest'
import { startCluster } from '../../../../src/sdk/test-server/cluster.js'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { run } from '../../../support/cli/run.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { connected } from '../../../support/clients/connecting.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'
import { splitWithShell } from '../../../support/programs/split-with-shell.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

ignoreStalls()

interface Row {
  step: string
  endpoint?: string
  problem?: string
  seen: string
  remedy?: string
}

const dir = suiteDir()
const doctor = ['doctor', '-w', 'json', '--timeout=30s']
const real = { connection: 'real' } as const
const parseRows = ({ stdout }: { stdout: Buffer }): Row[] => JSON.parse(`${stdout}`)

test('every member is examined or named, and defrag can skip one that is down', async () => {
  await using cluster = await startCluster()
  const leader = await cluster.leader()
  const [stopped, other] = cluster.members.filter(({ name }) => name !== leader.name)
  await stopped?.stop()
  const flag = `--endpoints=${leader.endpoint}`
  const quotaRows = async (...flags: string[]) =>
    parseRows(await run([...doctor, flag, ...flags], real)).filter(({ step }) => step === 'quota')
  const all = await quotaRows('--all')
  expect(all.map(({ endpoint, seen }) => endpoint ?? seen.replace(/:.*/, '')).sort()).toEqual(
    [leader.endpoint, other?.endpoint, `member ${stopped?.name} returned no status`].sort(),
  )
  expect(await quotaRows()).toHaveLength(1)

  const defrag = await run(
    ['defrag', '--cluster', '--skip-unreachable', flag, '--dial-timeout=30s'],
    real,
  )
  expect([defrag.code, `${defrag.stdout}`.match(/^Finished/gm)?.length]).toEqual([0, 2])
  expect(defrag.stderr).toMatch(`member ${stopped?.name} is skipped: `)
})

test('a full database has one remedy, which says what the context and the user lack', async () => {
  await using server = await startServer({
    limits: { quotaBytes: 1_000_000 },
    auth: { rootPassword: 'pw' },
  })
  await using root = await connected(server.endpoint, { user: { name: 'root', password: 'pw' } })
  await root.auth.userAdd({ name: 'app', password: 'of-app' })
  const put = () => root.kv.put({ key: Buffer.from('k'), value: Buffer.alloc(50_000) })
  await expect(async () => {
    for (;;) await put()
  }).rejects.toMatchObject({ code: 'noSpace' })
  const credentials = 'user: app, password: of-app'
  using contexts = await withContexts(
    `contexts: { ro: { endpoints: ['${server.endpoint}'], ${credentials}, readOnly: true } }`,
  )
  const rows = parseRows(await contexts.run([...doctor, '--context=ro'], real))
  const remedyOf = (name: string) =>
    rows.filter(({ problem }) => problem === name).map(({ remedy }) => remedy ?? '')
  expect(rows.filter(({ step }) => step === 'write')).toEqual([])
  expect(remedyOf('quotaNearlyFull')).toEqual([''])
  expect(remedyOf('noSpace')).toEqual([
    expect.stringMatching(
      /^the context ro is read-only.*the etcd user root.* --user root defrag .*--disarm \S+ 10m$/s,
    ),
  ])
})

test('above 100 MB in use, the history check names the commands that measure it', async () => {
  await using server = await startServer()
  await using client = await connected(server.endpoint)
  const flag = `--endpoints=${server.endpoint}`
  const overwrite = async (count: number) => {
    for (let index = 0; index < count; index++)
      await client.kv.put({ key: Buffer.from('blob'), value: Buffer.alloc(1_000_000) })
    await client.maintenance.defragment()
    const result = await run([...doctor, flag], real)
    expect(result.code).toBe(0)
    return parseRows(result).find(({ step }) => step === 'history')
  }
  const small = await overwrite(80)
  expect([small?.seen, small?.remedy]).toEqual(['fewer than 10,000 old revisions', undefined])
  const large = await overwrite(25)
  expect(large).toMatchObject({ result: 'ok', seen: expect.stringContaining('du --from SNAPSHOT') })
  const brief = await run(['doctor', flag], { ...real, terminal: { columns: 200 } })
  expect(`${brief.stdout}`).toContain('du --from SNAPSHOT')

  let output = ''
  for (const line of large?.remedy?.split('\n').slice(1) ?? []) {
    const args = splitWithShell(line).map((it) => it.replace('SNAPSHOT', path.join(dir, 'now.db')))
    const { code, stdout, stderr } = await run([...args], real)
    expect(code, stderr).toBe(0)
    output = `${stdout}`
  }
  expect(output).toMatch(/\b10\d(\.?\d* MB|\d{6})/)
})

describeWithEtcd('etcd', () => {
  test('a user with a certificate gets remedies for root and for its own name', async () => {
    const files = (flags: Record<string, string>): string[] =>
      Object.entries(flags).map(([flag, name]) => `--${flag}=${tlsFixture(name)}`)
    const serverFiles = {
      'cert-file': 'server.crt',
      'key-file': 'server.key',
      'trusted-ca-file': 'ca.crt',
    }
    const flags = [...files(serverFiles), '--client-cert-auth', '--quota-backend-bytes=1']
    await using etcd = await startRealEtcd({ scheme: 'https', flags })
    const runAs = (certificate: string, args: readonly string[]) => {
      const tls = files({ cacert: 'ca.crt', cert: `${certificate}.crt`, key: `${certificate}.key` })
      return run([...args, `--endpoints=https://${etcd.endpoint}`, ...tls], real)
    }
    // The common names of client.crt and server.crt are root and localhost.
    const setup = ['user add root:pw', 'user add localhost:pw', 'auth enable', 'put k v']
    for (const line of setup) await runAs('client', line.split(' '))
    const remedyFor = async (certificate: string) =>
      parseRows(await runAs(certificate, doctor)).find(({ problem }) => problem === 'noSpace')
        ?.remedy
    expect(await remedyFor('server')).toMatch(
      /run as the etcd user root.* --user root defrag .*--disarm \S+ 10m$/s,
    )
    // Before 3.6, only the metrics have the quota.
    expect((await runAs('client', ['defrag', '--cluster', '--disarm'])).stderr).toContain(
      'still over its quota',
    )
    expect(await remedyFor('client')).not.toContain('--user')
    expect((await runAs('server', ['get', 'k'])).stderr).toMatch(
      /^user localhost has no role, .* user grant-role localhost user-localhost\n/s,
    )
  })
})
