// Tests how access files are parsed and planned: the ways to save one, and every refusal.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { accessFileFields, parseAccessFile } from '../../../src/data/access/access-file.js'
import { type AccessRules, planAccess } from '../../../src/data/access/access-plan.js'
import type { AccessState } from '../../../src/data/access/access-state.js'

const empty: AccessState = { isEnabled: false, roles: new Map(), users: new Map() }

async function plan(content: string | Buffer, state = empty, rules: Partial<AccessRules> = {}) {
  const file = await parseAccessFile(Buffer.from(content), 'access.yaml')
  const defaults = { prune: false, caller: 'root', certificateUser: undefined }
  return planAccess(state, file, { ...defaults, passwordResets: new Set(), ...rules })
}

const clean = `roles:
  a:
    - read: /x/
  b:
    - read: /x/
users:
  ann: { roles: [a], passwordFrom: { env: ANN } }
`

test.each([
  ['a byte-order mark and CRLF', `\ufeff${clean.replaceAll('\n', '\r\n')}`],
  ['CR', clean.replaceAll('\n', '\r')],
  ['UTF-16LE', Buffer.from(`\ufeff${clean}`, 'utf16le')],
  ['UTF-16BE', Buffer.from(`\ufeff${clean}`, 'utf16le').swap16()],
  ['comments', `# access\n---\n${clean.replaceAll('\n', ' # why\n')}`],
  [
    'anchors',
    'roles: { b: &r [read: /x/], a: *r }\nusers: { ann: { <<: { roles: [a] }, passwordFrom: { env: ANN } } }',
  ],
  [
    'JSON with other notations',
    '{"$schema":"s","roles":{"a":[{"read":{"from":"/x/","to":"/x0"}}], // why\n"b":[{"read":{"prefixBase64":"L3gv"}}]},"users":{"ann":{"roles":["a"],"passwordFrom":{"env":"ANN"}}}}',
  ],
])('a file with %s gives the same plan as a clean one', async (_what, content) => {
  const toText = (value: unknown): string =>
    JSON.stringify(value, (name, field) => (name === 'line' ? undefined : field))
  const expected = await plan(clean)
  expect(expected.changes).toHaveLength(6)
  expect(toText(await plan(content))).toBe(toText(expected))
})

test.each<[string | Buffer, string]>([
  ['', ': the input is empty'],
  ['{}', 'line 1: expected one of the fields "enabled", "roles" or "users"'],
  [Buffer.from(clean, 'utf16le'), 'UTF-16 without a byte-order mark'],
  ['[users]\nann = 1\n', 'TOML and INI are not supported; use YAML or JSON'],
  ['user,role\nann,admin\n', 'CSV or TSV, which is not supported; use YAML or JSON'],
  ['users: {}\nrolez:\n  a: []', 'line 2: unknown field "rolez" in the file'],
  ['users:\n  a: {}\n  a: {}', 'line 3: the name "a" appears twice'],
  ['users: [ann]', 'line 1: users must be a mapping'],
  ['users: { "": {} }', 'a name in users is empty'],
  ['enabled: yes', 'line 1: enabled must be true or false'],
  ['roles:\n  a: { read: /x/ }', 'line 2: the permissions of role a must be a list'],
  ['roles:\n  a:\n  - {}', 'line 3: a permission needs read, write or readwrite'],
  ['roles:\n  a:\n  - rw: /x/', 'line 3: unknown field "rw" in a permission'],
  ['roles:\n  a:\n  - read: /x', 'line 3: expected a prefix that ends with /'],
  ['roles:\n  a:\n  - read: { prefix: }', 'line 3: prefix must be text'],
  ['roles:\n  a:\n  - read: { key: a, to: b }', 'line 3: expected { key'],
  ['roles:\n  a:\n  - read: { keyBase64: "!" }', 'line 3: keyBase64 is not base64'],
  ['roles:\n  a:\n  - read: { from: a, to: "" }', 'line 3: the field "to" is empty'],
  ['roles:\n  a:\n  - read: { from: b, to: a }', 'line 3: the range has no keys'],
  ['roles:\n  a:\n  - read: { key: "" }', 'line 3: the key is empty'],
  ['roles:\n  root:\n  - read: /x/', 'line 2: the role root always has full access'],
  ['users:\n  ann:\n    roles: []', 'line 2: user ann does not exist yet'],
  ['users:\n  a:\n    certificateOnly: true\n    roles:\n    - x', 'line 5: the role x of user a'],
  ['users:\n  a: { certificateOnly: true, passwordFrom: { env: A } }', 'line 2: user a has both'],
  [
    'users:\n  a: { password: s3cret }',
    'line 2: unknown field "password" in user a: passwords are not allowed',
  ],
  ['users:\n  a: { password:s3cret }', 'line 2: unknown field "password"'],
  ['users:\n  a: { passwordFrom: s3cret }', 'line 2: passwordFrom must be'],
  ['users:\n  a: { passwordFrom: { env: s3cret! } }', 'line 2: env must be the name'],
  ['{"users": {"a": {"password" "s3cret"}}}', 'line 1: invalid JSON: expected a colon'],
  ['enabled: true', 'line 1: enabled: true needs the user root'],
  [
    'enabled: true\nusers:\n  root: { roles: [root], certificateOnly: true }',
    'line 3: with this file, root can',
  ],
])('rejects %j', async (content, cause) => {
  const message = await plan(content).then(String, (error: Error) => error.message)
  expect(message).toMatch(/^access\.yaml/)
  expect(message).toContain(cause)
  expect(message).not.toContain('s3cret')
})

describe('on a cluster with administrators', () => {
  const users = new Map(Object.entries({ root: ['root'], ci: ['root'], old: ['root'], ann: ['a'] }))
  const state: AccessState = { isEnabled: true, roles: new Map([['a', []]]), users }
  const onlyAnn = 'roles: {}\nusers: { ann: {} }'

  test.each([
    ['ci', ['old']],
    ['root', ['ci', 'old']],
    [undefined, []],
  ])('--prune by %s deletes %j', async (caller, deleted) => {
    const { changes } = await plan(onlyAnn, state, { prune: true, caller })
    expect(changes.flatMap((one) => (one.kind === 'deleteUser' ? [one.user] : []))).toEqual(deleted)
  })

  test.each<[string, Partial<AccessRules>, string]>([
    ['users: { root: {} }', { caller: 'ci' }, 'user root must keep the role root'],
    ['users: { ci: {} }', { caller: 'ci' }, 'user ci needs the role root'],
    ['users: { ci: {} }', { caller: undefined }, 'user ci needs the role root'],
    ['roles: { a: [] }', { prune: true }, '--prune needs the section users'],
    ['roles:\nusers:', { prune: true }, 'at least one user or role'],
    ['roles: {}\nusers: { ann: { roles: [a] } }', { prune: true }, '--prune would delete it'],
  ])('%j is refused with %j', async (content, rules, cause) => {
    await expect(plan(content, state, rules)).rejects.toThrow(cause)
  })

  test("additions come before removals, and the caller's password is last", async () => {
    const rules = { caller: 'ci', passwordResets: new Set(['ci', 'root']) }
    const { changes } = await plan('roles: { b: }\nusers: { ann: { roles: [b] } }', state, rules)
    expect(changes.map((one) => Object.values(one).join(' '))).toEqual([
      'addRole b',
      'grantRole ann b',
      'revokeRole ann a',
      'setPassword root',
      'setPassword ci',
    ])
  })
})

test('a permission is widened to readwrite in place, before any other is revoked', async () => {
  const { changes: setUp } = await plan('roles: { a: [read: /old/, read: /x/] }')
  const grants = setUp.flatMap((change) => (change.kind === 'grant' ? [change.grant] : []))
  const state = { ...empty, roles: new Map([['a', grants]]) }
  const { changes } = await plan('roles: { a: [readwrite: /x/] }', state)
  expect(changes).toMatchObject([
    { kind: 'changeGrant', before: 'read', grant: { access: 'readwrite' }, needsRevoke: false },
    { kind: 'revoke', grant: { key: Buffer.from('/old/') } },
  ])
})

test('the JSON Schema has exactly the fields of the parser', () => {
  const file = path.join(import.meta.dirname, '../../../schemas/access.schema.json')
  const schema = JSON.parse(readFileSync(file, 'utf8'))
  for (const [name, fields] of Object.entries(accessFileFields)) {
    const { properties, additionalProperties } = name === 'file' ? schema : schema.definitions[name]
    expect([Object.keys(properties), additionalProperties]).toEqual([fields, false])
  }
})

test('a certificate-only root needs the certificate of a user with the role root', async () => {
  const file = (ciRoles: string) => `enabled: true
users:
  root: { roles: [root], certificateOnly: true }
  ci: { roles: [${ciRoles}], certificateOnly: true }`
  await expect(plan(file(''), empty, { certificateUser: 'ci' })).rejects.toThrow(
    'is for ci, who lacks the role root',
  )
  for (const [ciRoles, certificateUser] of [
    ['', 'root'],
    ['root', 'ci'],
  ] as const) {
    const { changes } = await plan(file(ciRoles), empty, { certificateUser })
    expect(changes.at(-1)).toEqual({ kind: 'enable' })
  }
})

test('JSON that is valid only as YAML needs the name of a YAML file', async () => {
  const read = (text: string, name: string) => parseAccessFile(Buffer.from(text), name)
  const text = '{"enabled": true, roles: {}}'
  await expect(read(text, 'access.json')).rejects.toThrow('name it *.yaml')
  await expect(read(text, 'access.yaml')).resolves.toMatchObject({ enabled: { value: true } })
  await expect(read('{"enabled": true', 'access.json')).rejects.toThrow(/^(?!.*\.yaml).*line 1/)
})
