// Tests what both UIs show of Kubernetes objects: Secrets, large and encrypted objects, and
// `managedFields`. The requests go through `tsctl ui`, so that its flags are tested too.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'
import { startWebUiServer, type WebUiServer } from '../../../support/servers/web-ui-server.js'
import { encryptValue } from '../../../support/values/kubernetes-encryption.js'
import { encodeDataObject, jsonObject } from '../../../support/values/kubernetes-objects.js'

const encryptionKey = { provider: 'aesgcm', name: 'one', secret: Buffer.alloc(32, 7) } as const

const dir = suiteDir()
let server: EmbeddedServer
let etcd: Etcd
/** A UI without flags, and one that decrypts and shows `managedFields`. */
let plain: WebUiServer
let flagged: WebUiServer
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  etcd = new Etcd(server.endpoint)
  const config = path.join(dir, 'enc.yaml')
  const keys = `[{ name: one, secret: ${encryptionKey.secret.toString('base64')} }]`
  await writeFile(config, `resources:\n- providers:\n  - aesgcm: { keys: ${keys} }\n`)
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  plain = await startWebUiServer(['ui', '--write'], env)
  flagged = await startWebUiServer(
    ['ui', '--show-managed-fields', '--encryption-provider-config', config],
    env,
  )
})
afterAll(async () => {
  for (const ui of [plain, flagged]) await ui[Symbol.asyncDispose]()
  await etcd.close()
  await server[Symbol.asyncDispose]()
})

/** Writes two versions of a key, and returns everything that `ui` shows of them. */
async function showVersions(
  ui: WebUiServer,
  key: string,
  [older, newer]: readonly (Buffer | string)[],
) {
  await etcd.put(key, older ?? '')
  await etcd.put(key, newer ?? '')
  const { revision } = await ui.call('start', {})
  const [from, at] = [String(revision - 1), String(revision)]
  return {
    from,
    row: await ui.call('previews', { keys: [key], at }),
    value: await ui.call('value', { key, at }),
    summary: (await ui.call('history', { key })).changes[0]?.summary,
    changedLines: (await ui.call('difference', { key, from, to: at })).lines.filter(
      ({ mark }) => mark !== ' ',
    ),
  }
}

const encrypt = (key: string, plaintext: Buffer): Buffer =>
  encryptValue(encryptionKey, { key: Buffer.from(key), plain: plaintext })
const encodeVersions = (kind: 'ConfigMap' | 'Secret', filler = ''): Buffer[] =>
  ['old', 'new'].map((word) => encodeDataObject(kind, { name: 'a', data: { filler, word } }))

test.each([
  ['/kubernetes.io/secrets/n/a', (word: string) => word],
  [
    '/copy/a',
    (word: string) => JSON.stringify({ apiVersion: 'v1', kind: 'Secret', data: { word } }),
  ],
])('hides the Secret %s, also in the preview of a restore', async (key, toValue) => {
  const shown = await showVersions(plain, key, ['old-password', 'new-password'].map(toValue))
  const plan = await plain.call('plan', { what: 'restore', key, prefix: '', at: shown.from })
  expect([shown.value?.isMasked, plan.items[0]?.summary]).toEqual([true, 'secret'])
  expect(JSON.stringify([shown, plan])).not.toContain('password')
})

test('decodes and compares a large object in full', async () => {
  const versions = encodeVersions('ConfigMap', 'line\n'.repeat(80_000))
  const { value, changedLines } = await showVersions(plain, '/registry/configmaps/n/big', versions)
  expect(value?.decoded).toContain('  word: new\n')
  expect(value?.stored).toMatch(/^00000000 {2}6b 38 73 00/)
  expect(changedLines.map(({ text }) => text)).toEqual(['  word: old', '  word: new'])
})

test('decrypts with the configuration, and still hides a Secret', async () => {
  const show = (key: string, kind: 'ConfigMap' | 'Secret') =>
    showVersions(
      flagged,
      key,
      encodeVersions(kind).map((version) => encrypt(key, version)),
    )
  const { value, summary } = await show('/encrypted/map', 'ConfigMap')
  expect([value?.decoded, summary]).toEqual([
    expect.stringContaining('word: new'),
    'data.word "old" → "new"',
  ])
  const key = '/encrypted/credentials'
  const secret = await show(key, 'Secret')
  expect(secret).toMatchObject({ value: { isMasked: true }, summary: 'secret', changedLines: [] })
  const revealed = await flagged.call('value', { key, at: undefined, isRevealed: true })
  expect(revealed?.decoded).toContain(`word: ${btoa('new')}`)
})

test('shows managedFields only with --show-managed-fields', async () => {
  const versions = ['a', 'b'].map((manager) =>
    jsonObject('example.com/v1 Gizmo', 'g', { metadata: { managedFields: [{ manager }] } }),
  )
  for (const ui of [plain, flagged]) {
    const { value, summary, changedLines } = await showVersions(ui, '/registry/gizmos/g', versions)
    const texts = [value?.decoded, summary, JSON.stringify(changedLines)]
    expect(texts.map((text) => text?.includes('manager'))).toEqual(Array(3).fill(ui === flagged))
  }
})
