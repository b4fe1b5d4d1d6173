// Tests `put --set` on the bundled server and on etcd, with many clients, leases, users and TLS.
import { expect, test } from 'vitest'
import { tsctl as tool } from '../../../support/cli/tools.js'
import { serverTlsFiles, serverTlsFlags, tlsFixture } from '../../../support/network/tls-fixture.js'
import { describeOnBothServers } from '../../../support/servers/both-servers.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import { needsEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

/** Returns a function that runs a line, expects its exit code, and returns all of its output. */
const clientOf =
  (env: () => Record<string, string>) =>
  async (line: string, expectedCode = 0): Promise<string> => {
    const { code, stdout, lastError } = await tool.run(line.split(' '), env())
    expect(code, `${line}: ${lastError}`).toBe(expectedCode)
    return stdout.trim() + lastError
  }

describeOnBothServers({}, (server) => {
  const outputOf = clientOf(() => ({ ETCDCTL_ENDPOINTS: `127.0.0.1:${server().port}` }))

  test('twenty clients change one leased key at once, and nothing is lost', async () => {
    const ids = Array.from({ length: 20 }, (_, id) => id)
    const fieldsOf = (value: number) => Object.fromEntries(ids.map((id) => [`f${id}`, value]))
    await outputOf(`put k ${JSON.stringify({ ...fieldsOf(0), list: [] })} --ttl 1h`)
    const lease = await outputOf('get k --columns lease')
    await Promise.all(ids.map((id) => outputOf(`put k --set f${id}=1 --set list[]:=${id}`)))
    const { list, ...fields } = JSON.parse(await outputOf('get k --raw'))
    expect([fields, list.sort((a, b) => a - b)]).toEqual([fieldsOf(1), ids])
    expect(await outputOf('get k --columns version,lease')).toBe(`21\t${lease}`)
    await outputOf(`lease revoke ${lease}`)
    await outputOf('put k --set f0=2', 7)
  })

  test('a user needs to read and to write the key, and nothing else', async () => {
    await outputOf('put /app/db {"password":"old-secret"} --ttl 1h')
    const leases = await outputOf('lease list')
    for (const name of ['read', 'write', 'readwrite']) {
      await outputOf(`role add ${name}`)
      await outputOf(`role grant-permission ${name} ${name} /app/db`)
      await outputOf(`user add ${name}:pw`)
      await outputOf(`user grant-role ${name} ${name}`)
    }
    for (const line of ['user add root:pw', 'user grant-role root root', 'auth enable'])
      await outputOf(line)
    for (const name of ['read', 'write']) {
      const output = await outputOf(`put /app/db --set password=new --ttl 1h --user ${name}:pw`, 1)
      expect(output).toBe('Error: etcdserver: permission denied')
    }
    await outputOf('put /app/db text --ttl 1h --user read:pw', 1)
    expect(await outputOf('lease list --user root:pw')).toBe(leases)
    await outputOf('put /app/db --set password=new --user readwrite:pw')
    expect(await outputOf('get /app/db --columns value,version,lease --user root:pw')).toBe(
      `{"password":"new"}\t2\t${leases.split('\n')[1]}`,
    )
  })
})

async function expectChangeWithTls({ port }: { port: number }): Promise<void> {
  const outputOf = clientOf(() => ({
    ETCDCTL_ENDPOINTS: `https://127.0.0.1:${port}`,
    ETCDCTL_CACERT: serverTlsFiles.ca,
    ETCDCTL_CERT: tlsFixture('client.crt'),
    ETCDCTL_KEY: tlsFixture('client.key'),
  }))
  await outputOf('put k {"a":1,"b":2}')
  await outputOf('put k --set a=2 --unset b')
  expect(await outputOf('get k --raw')).toBe('{"a":2}')
}

test('it works with TLS and a client certificate on the bundled server', async () => {
  const { ca: trustedCaFile, cert: certFile, key: keyFile } = serverTlsFiles
  const config = { listenClientUrls: ['https://127.0.0.1:0'], trustedCaFile, certFile, keyFile }
  await using server = await startEmbedded({ storage: 'memory', config })
  await expectChangeWithTls(server)
})

test('it works with TLS and a client certificate on etcd', needsEtcd, async () => {
  await using etcd = await startRealEtcd({ scheme: 'https', flags: serverTlsFlags(serverTlsFiles) })
  await expectChangeWithTls(etcd)
})
