// --decode on the commands that browse: values are searched, shown and compared as what they hold.
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { Etcd } from '../../../src/sdk/client/client.js'
import { encryptedBy } from '../../data/kubernetes/encrypted.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { type Run, run } from '../framework/run.js'

const saved = path.join(import.meta.dirname, '../../../fixtures/kubernetes/cluster.db')

describe('a backup of a Kubernetes cluster', () => {
  const found = async (...words: string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(['find', '--from', saved, ...words])
    expect([code, stderr]).toEqual([0, ''])
    return stdout.toString()
  }

  test('is searched by what kubectl would show', async () => {
    const words = ['--value-regex', '^kind: Namespace\\n', '--decode', '--name', 'default']
    expect(await found(...words, '-0')).toBe('/registry/namespaces/default\0')
    const text = await found(...words)
    expect(text.split('\n').slice(0, 3)).toEqual([
      '/registry/namespaces/default',
      'apiVersion: v1',
      'kind: Namespace',
    ])
    const { key, value } = JSON.parse(await found(...words, '-w', 'jsonl'))
    expect([key, value.kind]).toEqual(['/registry/namespaces/default', 'Namespace'])
  })

  test('has none of that in its bytes', async () => {
    expect(await found('--value-regex', '^kind: Namespace\\n')).toBe('')
  })
})

describe('JSON in a running cluster', () => {
  let server: Embedded
  const tsctl = (...words: string[]): Promise<Run> =>
    run(words, { connection: 'real', env: { ETCDCTL_ENDPOINTS: server.endpoint } })
  const printed = async (...words: string[]) => (await tsctl(...words)).stdout.toString()

  beforeAll(async () => {
    server = await startEmbedded({ storage: 'memory' })
    await tsctl('put', 'limits', '{"cpu":2,"zones":["a"]}')
    await tsctl('put', 'limits', '{"cpu":4,"zones":["a"]}')
  })
  afterAll(() => server?.[Symbol.asyncDispose]())

  test('is compared by field', async () => {
    const change = '    ~ cpu: 2 -> 4\n'
    expect(await printed('diff', '--decode', '--from', '2', 'limits')).toBe(`~ limits\n${change}`)
    expect(await printed('history', '--decode', '--diff', 'limits')).toContain(change)
    const row = JSON.parse(await printed('diff', '--decode', '--from', '2', '-w', 'jsonl'))
    expect([row.before.cpu, row.after.cpu]).toEqual([2, 4])
  })

  test('is searched, and it says which values could not be', async () => {
    await tsctl('put', 'secret', 'k8s:enc:aescbc:v1:key1:x')
    const { stdout, stderr } = await tsctl('find', '--decode', '--value', 'zones', '-0')
    expect([stdout.toString(), stderr]).toEqual([
      'limits\0',
      '1 value is encrypted or corrupt and could not be searched\n',
    ])
    await tsctl('del', 'secret')
  })

  test('is shown in lines below each change', async () => {
    const [, ...lines] = (await printed('history', '--decode', 'limits')).split('\n')
    expect(lines.slice(0, 3)).toEqual(['    {', '      "cpu": 2,', '      "zones": ['])
  })
})

describe('what Kubernetes has encrypted', () => {
  const key = '/registry/secrets/shop/a'
  const secret = Buffer.alloc(32, 7)
  let server: Embedded
  let dir: string
  let flags: readonly string[]
  const tsctl = (...words: string[]): Promise<Run> =>
    run(words, { connection: 'real', env: { ETCDCTL_ENDPOINTS: server.endpoint } })
  const decoded = async (...words: string[]): Promise<string> => {
    const { code, stdout, stderr } = await tsctl(...words, '--decode', ...flags)
    expect([code, stderr]).toEqual([0, ''])
    return `${stdout}`
  }

  beforeAll(async () => {
    server = await startEmbedded({ storage: 'memory' })
    dir = await mkdtemp(path.join(tmpdir(), 'encrypted-'))
    const config = path.join(dir, 'enc.yaml')
    const keys = `[{ name: one, secret: ${secret.toString('base64')} }]`
    await writeFile(config, `resources:\n- providers:\n  - aesgcm: { keys: ${keys} }\n`)
    flags = ['--encryption-provider-config', config]
    const etcd = new Etcd(server.endpoint)
    for (const word of ['hidden', 'changed']) {
      const object = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a' }, data: { word } }
      const plain = Buffer.from(JSON.stringify(object))
      const by = { provider: 'aesgcm', name: 'one', secret } as const
      await etcd.put(key, encryptedBy(by, { key: Buffer.from(key), plain }))
    }
    await etcd.close()
  })
  afterAll(async () => {
    await server?.[Symbol.asyncDispose]()
    await rm(dir, { recursive: true })
  })

  test('is read by every command that prints values', async () => {
    expect(await decoded('get', key)).toContain('"word": "changed"')
    expect(JSON.parse(await decoded('get', key, '-w', 'jsonl')).value.data.word).toBe('changed')
    expect(await decoded('find', '--value', 'changed', '-0')).toBe(`${key}\0`)
    expect(await decoded('diff', key, '--from', '2')).toContain(
      '~ data.word: "hidden" -> "changed"',
    )
    expect(await decoded('history', key)).toContain('"word": "hidden"')
    expect(await decoded('watch', key, '--rev', '2', '--count', '1')).toContain('"word": "hidden"')
  })

  test('says why it cannot be read, and a file without need is refused', async () => {
    await tsctl('put', key, 'k8s:enc:aesgcm:v1:two:x')
    const why = 'it is encrypted by aesgcm with the key two, which the configuration does not have'
    expect(await decoded('get', key, '--print-value-only')).toBe(`${why}\n`)
    for (const words of [['get', key], ['find'], ['history', key], ['watch', key]]) {
      const { code, stderr } = await tsctl(...words, ...flags)
      expect([code, stderr]).toEqual([128, expect.stringContaining('needs --decode')])
    }
    const none = await tsctl('get', key, '--decode', '--encryption-provider-config=package.json')
    expect([none.code, none.stderr]).toEqual([
      1,
      'Error: package.json: it is not an EncryptionConfiguration: it has no resources\n',
    ])
  })
})
