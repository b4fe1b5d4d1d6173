// These tests show both runtimes a table of certificates. The executable checks them with BoringSSL
// instead of OpenSSL, and through a proxy with other sockets than otherwise.
import { readFileSync } from 'node:fs'
import { afterAll, describe, expect, test } from 'vitest'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { serve } from '../../support/grpc/harness.js'
import { startSocksProxy } from '../../support/network/forward-proxies.js'
import { createIssuer, type Template } from '../../support/network/issue-certificates.js'
import { needsBash } from '../../support/programs/system-programs.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { onEachRuntime, type Runtime, runScript, runtimes } from './runtimes.js'

const { dir: folder, removeDir } = temporaryDir()
afterAll(removeDir)

const { issue, issueAuthority } = createIssuer(folder)

interface Case {
  names?: string
  server?: Template
  isSelfSigned?: boolean
  root?: Template
  intermediate?: Template
  /** The server requires a client certificate, and the client has this one. */
  client?: Template | 'none'
  trusted?: 'root' | 'intermediate' | 'server' | 'another root'
  flags?: string
  /** A part of the error. Without it, the read must succeed. */
  error?: string
  /** A part of the error of a read that fails only with the executable. */
  executableError?: string
}

const unknown = 'unknown authority'
const withoutSignature = { key: 'rsa', keyUsage: 'keyEncipherment' } as const
const byName = { names: 'DNS:etcd.corp.test', flags: '--tls-server-name=etcd.corp.test' }

const cases: Record<string, Case> = {
  'its address': {},
  'another address': { names: 'IP:10.0.0.1', error: 'is for 10.0.0.1, not for 127.0.0.1' },
  'the IP address of --tls-server-name': {
    names: 'IP:10.0.0.1',
    flags: '--tls-server-name=10.0.0.1',
  },
  'the IPv6 address of --tls-server-name': {
    names: 'IP:fd00::1',
    flags: '--tls-server-name=fd00::1',
  },
  'its address, but not that of --tls-server-name': {
    flags: '--tls-server-name=10.0.0.2',
    error: 'expected server name 10.0.0.2',
  },
  'the address of --tls-server-name from an unknown CA': {
    names: 'IP:10.0.0.1',
    flags: '--tls-server-name=10.0.0.1',
    trusted: 'another root',
    error: unknown,
  },
  'the address of --tls-server-name, expired': {
    names: 'IP:10.0.0.1',
    flags: '--tls-server-name=10.0.0.1',
    server: { days: -1 },
    error: 'expired',
  },
  'the name of --tls-server-name': byName,
  'a name without the final dot': { ...byName, flags: '--tls-server-name=ETCD.corp.test.' },
  'a wildcard below a top-level domain': {
    names: 'DNS:*.test',
    flags: '--tls-server-name=etcd.test',
  },
  'a partial wildcard': { ...byName, names: 'DNS:et*.corp.test', error: 'expected server name' },
  'an unknown CA': { trusted: 'another root', error: unknown },
  'an unknown CA that is not checked': {
    trusted: 'another root',
    flags: '--insecure-skip-tls-verify',
  },
  'a trusted intermediate CA': { intermediate: {}, trusted: 'intermediate' },
  'a trusted intermediate CA that has expired': {
    intermediate: { days: -1 },
    trusted: 'intermediate',
    error: 'whose own certificate has expired',
  },
  'an expired root CA': { root: { days: -1 }, error: 'whose own certificate has expired' },
  'a certificate that is trusted itself': { trusted: 'server' },
  'a trusted self-signed certificate': { isSelfSigned: true, trusted: 'server' },
  'a trusted self-signed certificate that may not sign others': {
    server: { keyUsage: 'digitalSignature' },
    isSelfSigned: true,
    trusted: 'server',
  },
  'a trusted CA that an older key of its name has signed': {
    root: { name: 'CA' },
    intermediate: { name: 'CA' },
    trusted: 'intermediate',
  },
  'a certificate for clients': {
    server: { purpose: 'clientAuth' },
    error: 'is for clients',
  },
  'an unknown critical extension': {
    server: { hasUnknownCriticalExtension: true },
    error: 'critical extension',
  },
  'a CA that may not sign certificates': {
    root: { keyUsage: 'digitalSignature' },
    error: 'certificate signing',
    executableError: unknown,
  },
  'its address as a DNS name': { names: 'DNS:127.0.0.1', error: 'contains IP:127.0.0.1' },
  'a signature with SHA-1': { server: { digest: 'sha1' }, error: 'too weak' },
  'an intermediate CA signed with SHA-1': { intermediate: { digest: 'sha1' }, error: 'too weak' },
  'a root CA signed with SHA-1': { root: { digest: 'sha1' } },
  'an intermediate CA with a short key': {
    intermediate: { key: 'rsa512' },
    error: 'key too weak',
    executableError: 'key too weak',
  },
  'a root CA with a short key': {
    root: { key: 'rsa512' },
    error: 'key too weak',
    executableError: 'key too weak',
  },
  'a chain that is too long': {
    root: { isAuthority: true, pathLength: 0 },
    intermediate: {},
    error: 'path length',
  },
  'a trusted issuer that is not a CA': {
    intermediate: { isAuthority: false },
    trusted: 'intermediate',
    error: 'not a CA',
    executableError: 'not a CA',
  },
  'an RSA key': { server: { key: 'rsa' } },
  'a P-384 key': { server: { key: 'p384' } },
  'a P-521 key': { server: { key: 'p521' } },
  'an Ed25519 key': { server: { key: 'ed25519' } },
  'a CA with an Ed25519 key': { root: { key: 'ed25519' } },
  'no key usage digitalSignature': {
    server: withoutSignature,
    executableError: 'digitalSignature',
  },
  'no key usage digitalSignature, unchecked': {
    server: withoutSignature,
    flags: '--insecure-skip-tls-verify',
    executableError: 'digitalSignature',
  },
  'a name that its CA permits': { ...byName, root: { permits: 'DNS:corp.test' } },
  'a name that its CA forbids': {
    ...byName,
    root: { permits: 'DNS:other.test' },
    error: 'subtree violation',
  },
  'an address that its CA permits': {
    root: { permits: 'IP:127.0.0.0/8' },
  },
  'an address that its CA forbids': {
    root: { permits: 'IP:10.0.0.0/8' },
    error: 'subtree violation',
  },
  'a trusted certificate from a CA for an IP range': {
    root: { permits: 'IP:127.0.0.0/8' },
    trusted: 'server',
  },
  'a demand for a client certificate': { client: {} },
  'a demand for a missing client certificate': {
    client: 'none',
    error: 'requires a client certificate',
  },
  'a demand for an Ed25519 client certificate': { client: { key: 'ed25519' } },
  'a demand for an RSA client certificate, which lacks digitalSignature': {
    client: withoutSignature,
  },
  'a demand for an ECDSA client certificate, which lacks digitalSignature': {
    client: { keyUsage: 'keyEncipherment' },
    executableError: 'client certificate cannot be used: it lacks the key usage',
  },
  'a demand for a P-521 client certificate': { client: { key: 'p521' } },
}

const kv = { key: Buffer.from('k'), value: Buffer.from('v') }
const response = RangeResponse.encode(RangeResponse.fromPartial({ kvs: [kv] })).finish()

async function startServer({ names = 'IP:127.0.0.1', server = {}, client, ...it }: Case) {
  const root = issueAuthority(it.root)
  const intermediate = it.intermediate && issueAuthority(it.intermediate, root)
  const issuer = it.isSelfSigned ? undefined : (intermediate ?? root)
  const cert = issue({ ...server, altName: names }, issuer)
  const read = (file?: string): string => (file === undefined ? '' : readFileSync(file, 'latin1'))
  const tls = {
    cert: read(cert) + read(intermediate),
    key: read(`${cert}.key`),
    // OpenSSL would not present a weak chain.
    protocol: { ciphers: 'DEFAULT:@SECLEVEL=0' },
    ...(client && { ca: read(root), requireClientCert: true }),
  }
  const requests: Buffer[] = []
  const handle = async (request: Buffer) => {
    requests.push(request)
    return response
  }
  const handlers = { '/etcdserverpb.KV/Range': { kind: 'unary', handle } } as const
  const { port } = await serve(handlers, { at: { host: '127.0.0.1', port: 0, tls } })
  const files = { root, intermediate, server: cert }
  const ca = it.trusted === 'another root' ? issueAuthority() : files[it.trusted ?? 'root']
  const own = typeof client === 'object' ? issue(client, root) : undefined
  const login = own === undefined ? '' : `--cert='${own}' --key='${own}.key'`
  return { requests, flags: `--endpoints=https://127.0.0.1:${port} --cacert='${ca}' ${login}` }
}

const routes = repetitions({
  always: ['directly'],
  all: ['directly', 'with the full CLI', 'through a proxy'],
})

describe.each(routes)('the built program connects %s to a server with', needsBash, (route) => {
  test.each(Object.entries(cases))('%s', async (_name, it) => {
    const { requests, flags } = await startServer(it)
    await using proxy = route === 'through a proxy' ? await startSocksProxy() : undefined
    const fullCliFlag = route === 'with the full CLI' ? '--prefix' : ''
    const routeFlag = proxy ? `--proxy-url=${proxy.url}` : fullCliFlag
    const line = `tsctl get k ${flags} ${it.flags ?? ''} ${routeFlag}`
    const get = async (runtime: Runtime) => {
      requests.length = 0
      const result = await runScript(runtime, line)
      const error = (runtime === 'executable' && it.executableError) || it.error
      const expected =
        error === undefined
          ? { code: 0, stdout: 'k\nv\n', stderr: '' }
          : { code: 1, stdout: '', stderr: expect.stringContaining(error) }
      expect(result, runtime).toEqual(expected)
      if (error !== undefined) expect(requests).toEqual([])
      return result
    }
    if (it.executableError === undefined) await onEachRuntime(get)
    else for (const runtime of runtimes) await get(runtime)
  })
})
