// Tests which certificate authorities a command trusts: those from --cacert, or those of the
// system. The bundled server and a real etcd present the same certificate, which an intermediate CA
// signed.
import { copyFile, mkdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { loadSystemAuthorities } from '../../../src/connection/channel/system-authorities.js'
import { run } from '../../support/cli/run.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { usePlatform } from '../../support/programs/other-systems.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'

const chain = path.join(import.meta.dirname, '../../../fixtures/tls/chain')
const fixture = (name: string): string => path.join(chain, name)
const certFile = fixture('server.crt')
const keyFile = fixture('server.key')

const dir = suiteDir()
let folder: string
beforeAll(async () => {
  folder = path.join(dir, 'certs')
  await mkdir(folder)
  await copyFile(fixture('intermediate.crt'), path.join(folder, 'any.name'))
})

interface Setting {
  flags?: string[]
  env?: Record<string, string>
}
const missingCaPaths = { SSL_CERT_FILE: '/nowhere', SSL_CERT_DIR: '/nowhere' }

const sufficientSettings: readonly [string, () => Setting][] = [
  ['--cacert with an intermediate', () => ({ flags: [`--cacert=${fixture('intermediate.crt')}`] })],
  ["--cacert with the server's certificate", () => ({ flags: [`--cacert=${certFile}`] })],
  [
    'SSL_CERT_FILE',
    () => ({ env: { ...missingCaPaths, SSL_CERT_FILE: fixture('intermediate.crt') } }),
  ],
  ['SSL_CERT_DIR', () => ({ env: { ...missingCaPaths, SSL_CERT_DIR: `/nowhere:${folder}` } })],
  ["Node's variable", () => ({ env: { ...missingCaPaths, NODE_EXTRA_CA_CERTS: certFile } })],
]
const insufficientSettings: readonly [string, Setting][] = [
  ['another authority', { flags: [`--cacert=${fixture('impostor.crt')}`] }],
  ['the root, without what is between', { flags: [`--cacert=${fixture('root.crt')}`] }],
  ['variables that lead nowhere', { env: missingCaPaths }],
  [
    'a variable beside --cacert',
    {
      flags: [`--cacert=${fixture('root.crt')}`],
      env: { SSL_CERT_FILE: fixture('intermediate.crt') },
    },
  ],
]

function defineTrustTests(endpoint: () => string): void {
  const get = ({ flags = [], env = {} }: Setting) =>
    run(['get', 'k', `--endpoints=https://${endpoint()}`, ...flags], { connection: 'real', env })

  test.each(sufficientSettings)('is trusted with %s', async (_name, setting) => {
    expect(await get(setting())).toMatchObject({ code: 0, stderr: '' })
  })
  test('is rejected with any insufficient trust setting', async () => {
    const results = insufficientSettings.map(async ([name, { flags = [], env = {} }]) => {
      const { code, stderr } = await get({ flags: [...flags, '--command-timeout=60s'], env })
      return [name, code, /signed by unknown authority/.test(stderr)]
    })
    expect(await Promise.all(results)).toEqual(
      insufficientSettings.map(([name]) => [name, 1, true]),
    )
  })
}

describe('the bundled server', () => {
  let server: Awaited<ReturnType<typeof startEmbedded>>
  beforeAll(async () => {
    const config = { listenClientUrls: ['https://127.0.0.1:0'], certFile, keyFile }
    server = await startEmbedded({ storage: 'memory', config })
  })
  afterAll(() => server?.[Symbol.asyncDispose]())
  defineTrustTests(() => server.endpoint.replace('https://', ''))
})

describeWithEtcd('a real etcd', () => {
  let etcd: Awaited<ReturnType<typeof startRealEtcd>>
  beforeAll(async () => {
    const flags = [`--cert-file=${certFile}`, `--key-file=${keyFile}`]
    etcd = await startRealEtcd({ scheme: 'https', flags })
  })
  afterAll(() => etcd?.[Symbol.asyncDispose]())
  defineTrustTests(() => etcd.endpoint)
})

test.each(['darwin', 'win32'] as const)(
  'the store of %s adds to the public roots',
  async (name) => {
    const stores = {
      system: await readFile(fixture('impostor.crt'), 'utf8'),
      bundled: await readFile(fixture('root.crt'), 'utf8'),
    }
    const tls = { getCACertificates: (type: keyof typeof stores) => [stores[type].trim()] }
    const getModule = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(tls)
    onTestFinished(() => getModule.mockRestore())
    usePlatform(name)
    expect(await loadSystemAuthorities({})).toBe(stores.system + stores.bundled)
  },
)
