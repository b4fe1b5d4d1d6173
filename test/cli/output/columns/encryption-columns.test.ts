// Tests the fields `encryption` and `encryptionKey`. A command that does not read the values for
// them would report every key as unencrypted.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { lastLine } from '../../../support/cli/run.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { suiteServer } from '../../../support/servers/suite-server.js'
import { encryptValue } from '../../../support/values/kubernetes-encryption.js'
import { encodeDataObject } from '../../../support/values/kubernetes-objects.js'

const secret = Buffer.alloc(32, 1)
const plain = encodeDataObject('Secret', { name: 'a', data: { color: 'green' } })
const encrypted = (key: string, provider: 'aescbc' | 'aesgcm', name: string): Buffer =>
  encryptValue({ provider, name, secret }, { key: Buffer.from(key), plain })

const values = {
  '/s/a': encrypted('/s/a', 'aescbc', 'key1'),
  '/s/b': encrypted('/s/b', 'aesgcm', 'key2'),
  '/s/c': plain,
  '/gone/a': encrypted('/gone/a', 'aescbc', 'key1'),
}

const server = suiteServer()
const dir = suiteDir()
const tsctl = createTsctl({ server, placeholders: { DIR: dir } })

beforeAll(async () => {
  for (const [key, stdin] of Object.entries(values)) await tsctl(`put ${key}`, { stdin })
  await tsctl('del /gone/a')
  await tsctl('snapshot save DIR/snapshot.db')
  const providers = [{ aescbc: { keys: [{ name: 'key1', secret: secret.toString('base64') }] } }]
  const config = {
    kind: 'EncryptionConfiguration',
    apiVersion: 'apiserver.config.k8s.io/v1',
    resources: [{ resources: ['secrets'], providers }],
  }
  await writeFile(path.join(dir, 'enc.json'), JSON.stringify(config))
})

const columns = '--columns key,encryption,encryptionKey'
const rows = ['/s/a\taescbc\tkey1\n', '/s/b\taesgcm\tkey2\n', '/s/c\t\t\n']
const decode = '--decode --encryption-provider-config DIR/enc.json'

test.each([
  [`get /s/ --prefix ${columns}`, rows.join('')],
  [`get /s/ --prefix --keys-only ${columns}`, rows.join('')],
  [`get /s/a ${decode} ${columns}`, rows[0]],
  ['get /s/ --prefix --keys-only --where encryption=', '/s/c\n\n'],
  ['get /s/ --prefix --count-only --where encryption!=', '2\n'],
  ['get /s/c --columns key,encryption,encryptionKey -w jsonl', '{"key":"/s/c"}\n'],
  [`find /s ${columns}`, rows.join('')],
  [`find /s --sort-by revision ${columns}`, rows.toReversed().join('')],
  [`find /s --from DIR/snapshot.db ${columns}`, rows.join('')],
  ['find /s --where encryption=', '/s/c\n'],
  ['find /s --where encryption= --from DIR/snapshot.db', '/s/c\n'],
  ['find /s --where encryptionKey=key2', '/s/b\n'],
  ['find /s --where encryption=kms --strict=all', ''],
  [`find /gone --deleted ${columns}`, '/gone/a\taescbc\tkey1\n'],
  [`find /gone --deleted --sort-by revision ${columns}`, '/gone/a\taescbc\tkey1\n'],
  ['find /gone --deleted --where encryption= --columns key', ''],
  ['history /gone/a --columns event,encryption', 'PUT\taescbc\nDELETE\t\n'],
  [`watch /s/ --prefix --rev 1 --count 3 ${columns}`, rows.join('')],
  ['wait /s/a --where encryptionKey=key1', ''],
  ['del /s/ --prefix --where encryptionKey=key1 --dry-run --columns key', '/s/a\n'],
])('%s', async (line, expected) => {
  const { code, stdout, stderr } = await tsctl(line)
  expect([code, stdout], stderr).toEqual([0, expected])
})

test('a search prints no warning if all values are encrypted, or none', async () => {
  for (const line of [
    'find /s --name a --where encryption=',
    'find /s --name c --where encryption!=',
  ])
    expect(await tsctl(`${line} --strict=all`)).toMatchObject({ code: 0, shown: '' })
})

test.each([
  'get /s/a',
  'find /s -l',
  'history /gone/a',
  'watch /gone/a --rev 1 --prev-kv --count 2',
])('%s prints the fields only if they are named', async (line) => {
  for (const format of ['jsonl', 'csv', 'table']) {
    const { code, stdout } = await tsctl(`${line} -w ${format}`)
    expect([code, stdout]).toEqual([0, expect.not.stringMatching(/encryption/i)])
  }
})

test('a word that is no provider is refused, because it would match no key', async () => {
  const result = await tsctl('find /s --where encryption=none')
  expect([result.code, lastLine(result)]).toEqual([4, expect.stringContaining('aescbc')])
})
