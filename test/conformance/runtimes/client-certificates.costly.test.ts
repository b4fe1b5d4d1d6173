// These tests start the server on both runtimes, with certificates that BoringSSL treats otherwise
// than OpenSSL. test/protocol/grpc/tls/client-chain.costly.test.ts has the chains that must be
// rejected.
import { describe, expect, test } from 'vitest'
import { run } from '../../support/cli/run.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { freePorts } from '../../support/network/free-ports.js'
import { createIssuer, type Template } from '../../support/network/issue-certificates.js'
import { eventually } from '../../support/servers/cluster.js'
import { needsExecutable, type Runtime, runtimes, startScript } from './runtimes.js'

const folder = suiteDir()
const { issue, issueAuthority } = createIssuer(folder)

interface Case {
  server?: Template
  client?: Template
  clientCa?: Template
  isUnknown?: true
  /** A part of the log line with which the client is rejected. */
  error?: string
  executableError?: string
}

const address = 'IP:127.0.0.1'
const withoutSignature = { key: 'rsa', altName: address, keyUsage: 'keyEncipherment' } as const

const cases: Record<string, Case> = {
  'a client certificate': {},
  'a client certificate for servers': {
    client: { purpose: 'serverAuth' },
    error: 'incompatible key usage',
  },
  'a client CA with a short key': { clientCa: { key: 'rsa512' }, error: 'weak' },
  'an expired client certificate': { client: { days: -1 }, error: 'has expired' },
  'a client certificate without digitalSignature': {
    client: withoutSignature,
    executableError: 'digitalSignature',
  },
  'an RSA certificate of its own without digitalSignature': { server: withoutSignature },
  'a client certificate from an unknown CA': { isUnknown: true, error: 'unknown authority' },
  'a client CA that permits the address of the client': {
    clientCa: { permits: 'IP:127.0.0.0/8' },
    client: { altName: address },
  },
  'a client CA that forbids the address of the client': {
    clientCa: { permits: 'IP:10.0.0.0/8' },
    client: { altName: address },
    error: 'constraint',
  },
}

async function startServer(
  runtime: Runtime,
  { cert, clientCa }: { cert: string; clientCa: string },
) {
  const [port, peerPort] = await freePorts(2)
  const url = `https://127.0.0.1:${port}`
  const urls = `--listen-client-urls ${url} --listen-peer-urls http://127.0.0.1:${peerPort}`
  const files = `--cert-file ${cert} --key-file ${cert}.key --trusted-ca-file ${clientCa}`
  return { url, ...startScript(runtime, `tsctl server ${urls} ${files}`) }
}

describe('the server of each runtime with', needsExecutable, () => {
  test.each(Object.entries(cases))('%s', async (_name, it) => {
    const root = issueAuthority()
    const server = issue(it.server ?? { altName: address }, root)
    const clientCa = issueAuthority(it.clientCa)
    const client = issue(it.client ?? {}, it.isUnknown ? root : clientCa)
    for (const runtime of runtimes) {
      const { url, output } = await startServer(runtime, { cert: server, clientCa })
      const logged = (text: string) =>
        eventually(text, async () => output.stderr.includes(text) || undefined)
      await logged('ready to serve')
      const tls = [`--cacert=${root}`, `--cert=${client}`, `--key=${client}.key`]
      const { code } = await run(['get', 'k', `--endpoints=${url}`, ...tls], { connection: 'real' })
      const error = (runtime === 'executable' && it.executableError) || it.error
      expect(code, `${runtime}: ${output.stderr}`).toBe(error === undefined ? 0 : 1)
      if (error !== undefined) await logged('rejected connection')
      expect(output.stderr, runtime).toContain(error ?? '')
    }
  })

  test('an ECDSA certificate of its own without digitalSignature', async () => {
    const cert = issue({ altName: address, keyUsage: 'keyAgreement' })
    const { output } = await startServer('node', { cert, clientCa: cert })
    await eventually('the start', async () => output.stderr.includes('ready to serve') || undefined)
    const { finished } = await startServer('executable', { cert, clientCa: cert })
    expect((await finished).stderr).toContain(`${cert} cannot be used: it lacks the key usage`)
  })
})
