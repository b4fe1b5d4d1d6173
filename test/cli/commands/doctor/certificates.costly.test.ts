// Tests what `doctor` and the hints of errors report about client and peer certificates, and
// follows their remedies.
import { execFileSync, spawn } from 'node:child_process'
import { copyFileSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { httpGet } from '../../../../src/health/http-get.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { Etcd } from '../../../../src/sdk/client/etcd.js'
import { run } from '../../../support/cli/run.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { ignoreStalls } from '../../../support/clocks/stalls.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { startSocksProxy } from '../../../support/network/forward-proxies.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { createIssuer, type Template } from '../../../support/network/issue-certificates.js'
import { needsLinux } from '../../../support/runner/skipping.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

ignoreStalls()

const { dir: folder, removeDir } = temporaryDir()
afterAll(removeDir)
const { issue, issueAuthority } = createIssuer(folder)

const days = 90
const address = 'IP:127.0.0.1'
let server: EmbeddedServer
let url: string
let peerUrl: string
let root: string
let intermediate: string
let admin: string

const issueClient = (template: Template = {}, issuer = root) => issue({ days, ...template }, issuer)

async function combined(args: string[], env: Record<string, string> = {}) {
  const { code, stdout, stderr } = await run(args, { connection: 'real', env })
  return { code, output: `${stdout}${stderr}` }
}

const runAs = (cert: string, line: string, ca = root) =>
  combined([
    ...line.split(' '),
    `--endpoints=${url}`,
    `--cacert=${ca}`,
    `--cert=${cert}`,
    `--key=${cert}.key`,
  ])

/** Runs every line with a command, as a shell does when they are pasted. */
async function paste(output: string): Promise<void> {
  for (const [line] of output.matchAll(/\btsctl --.*/g)) {
    const [, ...args] = line.replace(/"\$\{PREFIX:\?\}"/, '/app/').split(' ')
    const result = await combined(args, { ETCDCTL_PASSWORD: 'pw' })
    if (result.code !== 0) expect(result.output).toMatch(/name already exists\n$/)
  }
}

describe('with client certificates', () => {
  beforeAll(async () => {
    root = issueAuthority({ days })
    admin = issueClient({ name: 'root' })
    intermediate = issueAuthority({ days, name: 'team' }, root)
    const own = issue({ days, altName: address }, intermediate)
    writeFileSync(own, readFileSync(intermediate), { flag: 'a' })
    const peer = issue({ days: 7, altName: address }, root)
    const [port, peerPort] = await freePorts(2)
    url = `https://127.0.0.1:${port}`
    peerUrl = `https://127.0.0.1:${peerPort}`
    const config = {
      ...{ listenClientUrls: [url], certFile: own, keyFile: `${own}.key` },
      ...{ trustedCaFile: root, clientCertAuth: true },
      ...{ listenPeerUrls: [peerUrl], initialAdvertisePeerUrls: [peerUrl] },
      ...{ peerCertFile: peer, peerKeyFile: `${peer}.key`, peerTrustedCaFile: root },
    }
    server = await startEmbedded({ config })
    for (const line of ['user add root:pw', 'auth enable']) await runAs(admin, line)
  })
  afterAll(() => server?.[Symbol.asyncDispose]())

  async function expectAccess(cert: string): Promise<void> {
    expect(await runAs(cert, 'put /app/k v')).toEqual({ code: 0, output: 'OK\n' })
    expect(await runAs(cert, 'get /app/k')).toEqual({ code: 0, output: '/app/k\nv\n' })
  }

  test('doctor fails for a name that is no user, and its remedy can be repeated', async () => {
    const cert = issueClient({ name: 'shop' })
    const { code, output } = await runAs(cert, 'doctor')
    expect(code).toBe(1)
    expect(output).toContain('is for user shop, who does not exist')
    expect(output).not.toMatch(/^ok +(login|read|write) /m)
    await paste(output)
    await paste(output)
    await expectAccess(cert)
    expect((await runAs(cert, 'doctor')).code).toBe(0)
  })

  test('the remedy for a denied put keeps the access from that for a denied get', async () => {
    const cert = issueClient({ name: 'till' })
    for (const line of ['get /app/k', 'put /app/k v']) {
      const { code, output } = await runAs(cert, line)
      expect(code).toBe(1)
      await paste(output)
      await paste(output)
    }
    await expectAccess(cert)
  })

  test.each([
    'watch /w/ --prefix --timeout=1s',
    'get /w/ --from-key',
    'put /w/k v --prev-kv',
    'del /w/k --prev-kv',
    'doctor',
  ])('one remedy is enough for a user without roles who runs %s', async (line) => {
    const name = line.slice(0, 3)
    await runAs(admin, `user add ${name} --no-password`)
    const cert = issueClient({ name })
    const { output } = await runAs(cert, line)
    await paste(output)
    await paste(output)
    expect(output).toContain(`role grant-permission user-${name} read`)
    expect((await runAs(cert, line)).output).not.toMatch(/permission denied|has no/)
  })

  describe('and --user with an empty password', () => {
    beforeAll(async () => {
      for (const line of ['user add bob:pw', 'user add kiosk --no-password'])
        await runAs(admin, line)
    })

    test.each(['put /app/empty v', 'user list', 'doctor', 'status', 'endpoint health'])(
      '%s does not run as the user of the certificate',
      async (line) => {
        const { code, output } = await runAs(admin, `${line} --user=bob:`)
        expect([code, output]).toEqual([
          128,
          expect.stringContaining('user bob is missing or empty'),
        ])
        expect(await runAs(admin, 'get /app/empty')).toEqual({ code: 0, output: '' })
      },
    )

    test.each([
      ['kiosk', 'put /app/k v', 'user kiosk has no role'],
      ['kiosk', 'user list', 'the role root, which user kiosk does not have'],
      ['ghost', 'put /app/k v', 'is for user ghost, who does not exist'],
    ])('etcdctl blames the certificate of %s for the denial of %s', async (name, line, cause) => {
      const cert = issueClient({ name })
      const flags = [
        `--endpoints=${url}`,
        `--cacert=${root}`,
        `--cert=${cert}`,
        `--key=${cert}.key`,
      ]
      const args = [...line.split(' '), '--user=bob:', ...flags]
      const { code, stderr } = await run(args, { connection: 'real', program: 'etcdctl' })
      expect([code, stderr]).toEqual([1, expect.stringContaining(cause)])
      expect(stderr.replace(/\s+/g, ' ')).toContain('ran as the user of the client certificate')
      expect(stderr).not.toMatch(/user bob (has|does)|user-bob/)
    })

    test('the user of the certificate needs no password', async () => {
      const { code, output } = await runAs(admin, 'doctor --user=root:')
      expect(code).toBe(0)
      expect(output).toMatch(/^ok +login +accepted with the client certificate of root, because/m)
    })

    test('bob is blamed once he has a password', async () => {
      const { output } = await runAs(issueClient({ name: 'kiosk' }), 'put /app/k v --user=bob:pw')
      expect(output).toContain('user bob has no role')
      expect(output).not.toContain('missing or empty')
    })

    test.each([
      ['empty', /password of user bob is missing or empty, so the command would run/],
      ['command', /user bob has no role(?!.*missing or empty)/s],
    ])('the second cluster of the context %s is explained alike', async (name, cause) => {
      const cert = issueClient({ name: 'kiosk' })
      const access = `endpoints: ['${url}'], cacert: '${root}', cert: '${cert}', key: '${cert}.key'`
      using contexts = await withContexts(`contexts:
  empty: { ${access}, user: 'bob:' }
  command: { ${access}, user: bob, passwordCommand: echo pw }
`)
      const { stderr } = await contexts.run(['get', '/app/k', `--from=${name}`], {
        connection: 'real',
      })
      expect(stderr).toMatch(cause)
    })

    test('the library names the password', async () => {
      const cert = issueClient({ name: 'kiosk' })
      const tls = { ca: root, cert, key: `${cert}.key` }
      await using etcd = new Etcd({ endpoints: url, tls, timeout: '1m', user: 'bob', password: '' })
      await expect(etcd.put('/app/k', 'v')).rejects.toThrow('`password` option is missing or empty')
    })
  })

  test('doctor does not accept a certificate without a name, or a rejected token', async () => {
    const unnamed = await runAs(issueClient({ name: '' }), 'doctor')
    expect(unnamed).toEqual({ code: 1, output: expect.stringContaining('requires a user') })
    const withToken = await runAs(admin, 'doctor --auth-jwt-token=expired.1')
    expect(withToken.output).toContain('does not accept this token')
    expect(unnamed.output + withToken.output).not.toMatch(/^ok +(login|read|write) /m)
  })

  test('a password for a user without one is named as the cause', async () => {
    await runAs(admin, 'user add plain --no-password')
    expect((await runAs(admin, 'doctor --user=plain:pw')).output).toContain('has no password')
  })

  test('a certificate for servers is named as the cause', async () => {
    const cert = issueClient({ purpose: 'serverAuth' })
    for (const line of ['get k', 'doctor'])
      expect((await runAs(cert, line)).output).toContain('extended key usage lacks clientAuth')
  })

  test('a missing intermediate CA is named as the cause', async () => {
    const unknown = issueClient({}, issueAuthority({ name: 'unknown' }, root))
    expect((await runAs(unknown, 'get k')).output).toContain(
      'CN=unknown; if that is an intermediate',
    )
    const cert = issueClient({ name: 'root' }, intermediate)
    expect((await runAs(cert, 'get k')).output).toContain('lacks the intermediate CA CN=team')
    writeFileSync(cert, readFileSync(intermediate), { flag: 'a' })
    await expectAccess(cert)
  })

  test('doctor warns of its own and of a peer certificate, also through a proxy', async () => {
    await using proxy = await startSocksProxy()
    const cert = issueClient({ name: 'root', days: 7 })
    const { code, output } = await runAs(cert, `doctor --proxy-url=${proxy.url}`)
    expect(code).toBe(0)
    expect(output).toMatch(/^warning +tls +this client certificate expires soon/m)
    expect(output).toContain(`the peer certificate of ${peerUrl} expires soon`)
    expect(JSON.stringify(proxy.targets)).toContain(new URL(peerUrl).port)
    expect(output).not.toContain('kubeadm')
    const kubeadmCert = path.join(folder, 'healthcheck-client.crt')
    for (const suffix of ['', '.key']) copyFileSync(admin + suffix, kubeadmCert + suffix)
    const onNode = await runAs(kubeadmCert, 'doctor')
    expect(onNode.output).not.toContain('this client certificate')
    expect(onNode.output).toContain('kubeadm certs renew etcd-peer')
  })

  test('a certificate without digitalSignature names a user, and opens the peer port', async () => {
    const cert = issueClient({ name: 'root', keyUsage: 'keyEncipherment' })
    await expectAccess(cert)
    const tls = {
      cacert: root,
      cert,
      key: `${cert}.key`,
      insecureTransport: true,
      insecureSkipVerify: false,
    }
    const options = { tls, env: {}, clock: systemClock, idleTimeoutMs: 0, bytesMax: 10_000 }
    const { headers } = await httpGet(peerUrl, '/members', options)
    expect(headers).toHaveProperty('x-etcd-cluster-id')
  })

  test.each(['status', 'doctor', 'endpoint status --cluster'])(
    '%s reads each TLS file from a pipe only once',
    needsLinux,
    async (line) => {
      const pipes = path.join(mkdtempSync(path.join(folder, 'pipes-')), 'pipe')
      const sources = { '': admin, '.key': `${admin}.key`, '.ca': root }
      for (const [suffix, file] of Object.entries(sources)) {
        execFileSync('mkfifo', [pipes + suffix])
        // As with `<(…)`, a second reader gets no data.
        const script = 'cat "$0" > "$1"; true > "$1"'
        const writer = spawn('sh', ['-c', script, file, pipes + suffix], { stdio: 'ignore' })
        onTestFinished(() => void writer.kill())
      }
      const { code, output } = await runAs(pipes, line, `${pipes}.ca`)
      expect(code, output).toBe(0)
    },
  )
})
