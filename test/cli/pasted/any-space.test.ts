// Replaces one space in each kind of settings file with a special one. The result must equal the
// original's, differ only between the words of a text, or come with a message that names the line.
import { Readable } from 'node:stream'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { readEncryptionKeys } from '../../../src/cli/command-line/flags/encryption-config.js'
import { readKubeadmFields } from '../../../src/cli/commands/context/kubeadm.js'
import { parseConfigFile } from '../../../src/cli/commands/server/config-file.js'
import { allSettings } from '../../../src/cli/commands/server/setting.js'
import { readContexts } from '../../../src/cli/runtime/contexts/file.js'
import { parseAccessFile } from '../../../src/data/access/access-file.js'
import { openInput } from '../../../src/data/keyspace/import/open-input.js'
import type { Files } from '../../../src/platform/files/files.js'
import { withContexts } from '../../support/cli/with-contexts.js'
import { repetitions } from '../../support/runner/repetitions.js'

type Reader = (text: string, warning: (message: string) => void) => Promise<unknown>

/** The readers use only these methods. */
const filesWith = (text: string) =>
  ({
    readFile: async () => Buffer.from(text),
    stat: async () => ({ isDirectory: false }),
    exists: async () => false,
  }) as unknown as Files

const readInput =
  (format?: 'yaml' | 'json' | 'env' | 'properties'): Reader =>
  async (text, warning) => {
    const { source, warnings = [] } = await openInput(
      { files: filesWith(text), input: { allChunks: () => Readable.from([Buffer.from(text)]) } },
      {
        file: '-',
        format,
        toPrefix: undefined,
        separator: Buffer.from('/'),
        acceptsPlainFolder: false,
        isWholeState: false,
      },
    )
    for (const message of [...warnings, ...(source.notices ?? [])]) warning(message)
    const entries: unknown[] = []
    const everything = { key: Buffer.of(0), range_end: Buffer.of(0) }
    for await (const batch of source.keyValues(everything, { detail: 'values' }))
      entries.push(...batch.map(({ key, value, lease }) => [`${key}`, `${value}`, `${lease}`]))
    return entries
  }

const readContextsFile: Reader = async (text, warning) => {
  using fixture = await withContexts(text)
  const contexts = await readContexts({ file: fixture.file, home: undefined })
  const all = contexts.names.map((name) => contexts.getContext(name, true))
  for (const { guard } of all) if (guard?.damage) warning(guard.damage)
  return [contexts.currentName, all]
}

const readServerFile: Reader = async (text) => {
  const { flagLookup } = parseConfigFile(text)
  return allSettings.map(({ flag }) => flagLookup(flag))
}

const kinds: Record<string, { read: Reader; text: string }> = {
  'YAML settings': {
    read: readInput('yaml'),
    text: `--- # the shop
base: &base
  host:  a   # first
  # the default
  port: 5432
db:
  <<: *base
  max size: 1
  only:
    child: two words
  hosts:
    - one
    - name: two
      tags: [x, "y z", { k: v, l: w }]
  single:
  - item: 1
  data: !!binary AAAA
  wrapped: one two
    three four
  quoted: 'a b' # note
`,
  },
  JSON: { read: readInput('json'), text: '{\n  "a": { "b": "x y", "c": [1, 2] }\n}\n' },
  '.env': { read: readInput('env'), text: '# note\nexport A=x y # note\n  B = "x y" # note\n' },
  '.properties': {
    read: readInput('properties'),
    text: '# note\n  a = x y\nb: 1\nc 2\n  # note\nd=x,\\\n   y\n',
  },
  'a YAML export': {
    read: readInput(),
    text: `tsctlExport: 1
prefix: app
count: 2
keys:
- key: app/a
  value: x y
  lease: "1f"
- key: app/b
  value: "1"
end: 2
`,
  },
  'an access file': {
    read: (text, warning) => parseAccessFile(Buffer.from(text), 'a.yaml', warning),
    text: `enabled: true # note
roles:
  shop:
    - readwrite: /shop/
    - read: { key: /mode }
users:
  shop:
    roles: [shop, root]
    passwordFrom: { env: PASSWORD }
`,
  },
  'the contexts file': {
    read: readContextsFile,
    text: `current: prod # note
contexts:
  prod:
    endpoints: [a:1, b:2]
    # note
    readOnly: true  # note
    passwordCommand: pass show prod
    protect: [/a/, /b/]
  dev:
    protect:
      - /a/
      - /b/
    user: ann # note
    endpoints: c:3
  test: { endpoints: d:4, readOnly: true }
`,
  },
  "the server's file": {
    read: readServerFile,
    text: `name: m1 # note
log-outputs: [stderr, stdout]
cipher-suites:
  - a
  - b
client-transport-security:
  cert-file: a.crt
  client-cert-auth: true
peer-transport-security:
  auto-tls: true
`,
  },
  'an encryption configuration': {
    read: (text) => readEncryptionKeys({ files: filesWith(text) }, 'a.yaml'),
    text: `resources:
  - resources: [secrets, configmaps]
    providers:
      - aescbc:
          keys:
            - name: key1 # note
              secret: ${Buffer.alloc(16).toString('base64')}
      - identity: {}
`,
  },
  'a kubeadm manifest': {
    read: (text) => readKubeadmFields('etcd.yaml', { files: filesWith(text) }),
    text: `spec:
  containers:
  - command:
    - etcd
    - --listen-client-urls=https://127.0.0.1:1
    - --trusted-ca-file=/pki/ca.crt
    volumeMounts:
    - mountPath: /pki
      name: certs
  volumes:
  - hostPath:
      path: /etc/pki
    name: certs
`,
  },
}

/** Makes a result comparable, with ordinary spaces between the words of its texts. */
const normalize = (result: unknown): string =>
  JSON.stringify(result, (_name, value) => (value instanceof Map ? [...value] : value)).replace(
    /(?<=\w) *[\u00a0\u202f\u3000] *(?=\w)/g,
    ' ',
  )

test.each(Object.entries(kinds))('no space is misread silently in %s', async (_kind, kind) => {
  const { read, text } = kind
  const original = normalize(await read(text, (message) => expect.fail(message)))
  const offsets = Array.from(text.matchAll(/ /g), ({ index }) => index)
  const property = fc.asyncProperty(
    fc.noBias(fc.constantFrom(...offsets)),
    fc.constantFrom('\u00a0', '\u202f', '\u3000'),
    async (offset, space) => {
      const changed = text.slice(0, offset) + space + text.slice(offset + 1)
      const messages: string[] = []
      const result = await read(changed, (message) => messages.push(message)).catch(
        (error: Error) => void messages.push(error.message),
      )
      const line = text.slice(0, offset).split('\n').length
      if (messages.length === 0) expect(normalize(result), changed).toBe(original)
      else expect(messages.join('\n'), changed).toMatch(RegExp(`(line |:)${line}\\b`))
    },
  )
  await fc.assert(property, { numRuns: repetitions({ always: 40, all: 1000 }), endOnFailure: true })
})
