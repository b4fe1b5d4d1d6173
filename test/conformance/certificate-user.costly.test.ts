// These tests authenticate by client certificate while the auth store is being modified. A call
// that is overtaken by such a change is authorized again, and the caller sees no error.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { connected } from '../support/clients/connecting.js'
import { tlsFixture } from '../support/network/tls-fixture.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'

const certFile = tlsFixture('server.crt')
const keyFile = tlsFixture('server.key')
const ca = tlsFixture('ca.crt')
/** The client certificate identifies the user root. */
const tls = {
  cert: tlsFixture('client.crt'),
  key: tlsFixture('client.key'),
  cacert: ca,
  insecureSkipVerify: false,
  insecureTransport: true,
}

function testWritesDuringAuthChanges(endpoint: () => string): void {
  test('writes succeed while the auth store is modified', async () => {
    await using connection = await connected(`https://${endpoint()}`, { tls })
    const { auth, kv } = connection
    await auth.userAdd({ name: 'root', password: 'pw' })
    await auth.roleAdd({ name: 'root' })
    await auth.userGrantRole({ user: 'root', role: 'root' })
    await auth.authEnable()
    const edits = (async () => {
      for (let count = 0; count < 60; count++) await auth.roleAdd({ name: `role${count}` })
    })()
    let isEdited = false
    void edits.finally(() => {
      isEdited = true
    })
    let written = 0
    const write = async (name: string): Promise<void> => {
      for (; !isEdited; written++) await kv.put({ key: Buffer.from(name) })
    }
    await Promise.all(['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'].map(write))
    await edits
    const { kvs } = await kv.range({ key: Buffer.from('a'), range_end: Buffer.from('z') })
    expect(kvs.reduce((sum, { version }) => sum + Number(version), 0)).toBe(written)
  })
}

describe('the bundled server', () => {
  let server: Awaited<ReturnType<typeof startEmbedded>>
  beforeAll(async () => {
    const files = { certFile, keyFile, trustedCaFile: ca, clientCertAuth: true }
    const config = { listenClientUrls: ['https://127.0.0.1:0'], ...files }
    server = await startEmbedded({ storage: 'memory', config })
  })
  afterAll(() => server?.[Symbol.asyncDispose]())
  testWritesDuringAuthChanges(() => server.endpoint.replace('https://', ''))
})

describeWithEtcd('a real etcd', () => {
  let etcd: Awaited<ReturnType<typeof startRealEtcd>>
  beforeAll(async () => {
    const files = [`--cert-file=${certFile}`, `--key-file=${keyFile}`, `--trusted-ca-file=${ca}`]
    const flags = [...files, '--client-cert-auth', '--bcrypt-cost=4']
    etcd = await startRealEtcd({ scheme: 'https', flags })
  })
  afterAll(() => etcd?.[Symbol.asyncDispose]())
  testWritesDuringAuthChanges(() => etcd.endpoint)
})
