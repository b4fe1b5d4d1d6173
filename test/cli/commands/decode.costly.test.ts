// Tests --decode on the browsing commands: values are searched, printed and compared in their
// decoded form.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { systemFiles } from '../../../src/platform/files/files.js'
import { Etcd } from '../../../src/sdk/client/client.js'
import { run } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { suiteServer } from '../../support/servers/suite-server.js'
import { encryptValue } from '../../support/values/kubernetes-encryption.js'

const snapshotFile = path.join(import.meta.dirname, '../../../fixtures/kubernetes/cluster.db')

describe('a backup of a Kubernetes cluster', () => {
  const runFind = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(['find', '--from', snapshotFile, ...args])
    expect([code, stderr]).toEqual([0, ''])
    return stdout.toString()
  }

  test('is searched by the YAML that kubectl would print', async () => {
    const args = ['--value-regex', '^kind: Namespace\\n', '--decode', '--name', 'default']
    expect(await runFind(...args, '-0')).toBe('/registry/namespaces/default\0')
    const text = await runFind(...args)
    expect(text.split('\n').slice(0, 3)).toEqual([
      '/registry/namespaces/default',
      'apiVersion: v1',
      'kind: Namespace',
    ])
    const { key, value } = JSON.parse(await runFind(...args, '-w', 'jsonl'))
    expect([key, value.kind]).toEqual(['/registry/namespaces/default', 'Namespace'])
  })

  test('does not match that YAML without --decode', async () => {
    expect(await runFind('--value-regex', '^kind: Namespace\\n')).toBe('')
  })
})

describe('JSON in a running cluster', () => {
  const server = suiteServer()
  const tsctl = createTsctl({ server })
  const stdoutOf = async (...args: string[]) => (await tsctl(args)).stdout

  beforeAll(async () => {
    await tsctl('put limits {"cpu":2,"zones":["a"]}')
    await tsctl('put limits {"cpu":4,"zones":["a"]}')
  })

  test('is compared field by field', async () => {
    const change = '    ~ cpu: 2 -> 4\n'
    expect(await stdoutOf('diff', '--decode', '--from', '2', 'limits')).toBe(`~ limits\n${change}`)
    expect(await stdoutOf('history', '--decode', '--diff', 'limits')).toContain(change)
    const row = JSON.parse(await stdoutOf('diff', '--decode', '--from', '2', '-w', 'jsonl'))
    expect([row.before.cpu, row.after.cpu]).toEqual([2, 4])
  })

  test('is searched, with a warning about values that cannot be decoded', async () => {
    await tsctl('put secret k8s:enc:aescbc:v1:key1:x')
    const { stdout, stderr } = await tsctl('find --decode --value zones -0')
    expect([stdout, stderr]).toEqual([
      'limits\0',
      '1 value is encrypted or corrupt and could not be searched\n',
    ])
    await tsctl('del secret')
  })

  test('is pretty-printed below each change in the history', async () => {
    const [, ...lines] = (await stdoutOf('history', '--decode', 'limits')).split('\n')
    expect(lines.slice(0, 3)).toEqual(['    {', '      "cpu": 2,', '      "zones": ['])
  })
})

describe('a value encrypted by Kubernetes', () => {
  const key = '/registry/secrets/shop/a'
  const secret = Buffer.alloc(32, 7)
  const server = suiteServer()
  const dir = suiteDir()
  let flags: readonly string[]
  const tsctl = createTsctl({ server })
  const runWithDecode = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await tsctl(args, '--decode', ...flags)
    expect([code, stderr]).toEqual([0, ''])
    return stdout
  }

  beforeAll(async () => {
    const config = path.join(dir, 'enc.yaml')
    const keys = `[{ name: one, secret: ${secret.toString('base64')} }]`
    await writeFile(config, `resources:\n- providers:\n  - aesgcm: { keys: ${keys} }\n`)
    flags = ['--encryption-provider-config', config]
    const etcd = new Etcd(server.endpoint)
    for (const word of ['hidden', 'changed']) {
      const object = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a' }, data: { word } }
      const plain = Buffer.from(JSON.stringify(object))
      const by = { provider: 'aesgcm', name: 'one', secret } as const
      await etcd.put(key, encryptValue(by, { key: Buffer.from(key), plain }))
    }
    await etcd.close()
  })

  test('is decrypted by every command that prints values', async () => {
    expect(await runWithDecode('get', key)).toContain('"word": "changed"')
    expect(JSON.parse(await runWithDecode('get', key, '-w', 'jsonl')).value.data.word).toBe(
      'changed',
    )
    expect(await runWithDecode('find', '--value', 'changed', '-0')).toBe(`${key}\0`)
    expect(await runWithDecode('diff', key, '--from', '2')).toContain(
      '~ data.word: "hidden" -> "changed"',
    )
    expect(await runWithDecode('history', key)).toContain('"word": "hidden"')
    expect(await runWithDecode('watch', key, '--rev', '2', '--count', '1')).toContain(
      '"word": "hidden"',
    )
  })

  test.each([
    ['history', key, '--diff', '--who'],
    ['diff', key, '--from', '2'],
    ['watch', key, '--rev', '3', '--count', '1', '--diff'],
  ])('%s reads the configuration once, because it may be a pipe', async (...args) => {
    const readPaths: string[] = []
    const readFile = (file: string) => {
      readPaths.push(file)
      return systemFiles.readFile(file)
    }
    const { stdout } = await tsctl(args, '--decode', ...flags, {
      files: { ...systemFiles, readFile },
    })
    expect(stdout).toContain('~ data.word: "hidden" -> "changed"')
    expect(readPaths.filter((file) => file === flags[1]).length).toBe(1)
  })

  test('reports a missing encryption key, an invalid configuration, and a configuration without --decode', async () => {
    await tsctl('put', key, 'k8s:enc:aesgcm:v1:two:x')
    const reason = 'it is encrypted by aesgcm with the key "two", which is not in the configuration'
    expect(await runWithDecode('get', key, '--print-value-only')).toBe(`${reason}\n`)
    for (const args of [['get', key], ['find'], ['history', key], ['watch', key]]) {
      const { code, stderr } = await tsctl(args, ...flags)
      expect([code, stderr]).toEqual([128, expect.stringContaining('needs --decode')])
    }
    const none = await tsctl('get', key, '--decode', '--encryption-provider-config=package.json')
    expect([none.code, none.stderr]).toEqual([
      1,
      'Error: package.json: it is not an EncryptionConfiguration: it has no resources\n',
    ])
  })
})
