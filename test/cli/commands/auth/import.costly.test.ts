// Tests `auth import` and `auth export` on the bundled server and on the installed etcd.
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import fc from 'fast-check'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import { type Connection, connect } from '../../../../src/sdk/client/client.js'
import { startSyntheticBackup } from '../../../support/backups/synthetic-backup.js'
import { type RunOptions, run } from '../../../support/cli/run.js'
import { suiteDir, testDir } from '../../../support/disks/test-dirs.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { copyLiveDataDir, startEmbedded } from '../../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'
import { anyCharacter } from '../../../support/values/generated-text.js'

const secrets = { ROOT: 's3cret-root', SHOP: 's3cret-shop' }
const rootUser = { name: 'root', password: secrets.ROOT }

const firstFile = `enabled: true
roles:
  shop:
    - readwrite: /shop/
    - readwrite: { key: /shop/ }
    - read: /shared/
  old: [read: { prefix: "" }]
users:
  root: { roles: [root], passwordFrom: { env: ROOT } }
  shop: { roles: [shop, old], passwordFrom: { env: SHOP } }
  old: { certificateOnly: true }
`

const secondFile = `enabled: true
roles:
  shop:
    - read: /shop/
    - read: { key: /shop/ }
    - write: { from: a, to: c }
  audit: []
users:
  root: { roles: [root], passwordFrom: { env: ROOT } }
  shop: { roles: [shop, audit], passwordFrom: { env: SHOP } }
`

/** Runs `tsctl auth …` as root, and checks that it prints no password. */
async function runAuth(endpoint: string, args: readonly string[], options: RunOptions = {}) {
  const env = { ETCDCTL_ENDPOINTS: endpoint, ETCDCTL_USER: `root:${secrets.ROOT}`, ...secrets }
  const { code, shown } = await run(['auth', ...args], {
    connection: 'real',
    ...options,
    env: { ...env, ...options.env },
  })
  expect(shown).not.toContain('s3cret')
  return `${code}\n${shown}`
}

/** Returns the numbers from `first` to `last`, or only `always` outside the scheduled tier. */
const sweep = ({ first, last, always }: { first: number; last: number; always: number[] }) =>
  repetitions({ always, all: Array.from({ length: last - first + 1 }, (_, at) => first + at) })

function declareTests(
  start: () => Promise<AsyncDisposable & { endpoint: string }>,
  { includesAllCases }: { includesAllCases: boolean },
): void {
  let server: Awaited<ReturnType<typeof start>>
  let admin: Connection
  const auth = (args: string[], options?: RunOptions) => runAuth(server.endpoint, args, options)
  const importText = (stdin: string, ...flags: string[]) =>
    auth(['import', '-', ...flags], { stdin })
  const connectAs = (user: typeof rootUser) =>
    connect({ endpoints: [server.endpoint], user, dialTimeoutMs: 60_000 })

  async function clear(): Promise<void> {
    await admin.auth.authDisable()
    for (const name of (await admin.auth.userList()).users) await admin.auth.userDelete({ name })
    for (const role of (await admin.auth.roleList()).roles) await admin.auth.roleDelete({ role })
  }

  /** Imports a file through a connection that is lost after `writesMax` writes took effect. */
  async function importWithCut(stdin: string, writesMax: number) {
    let writeCount = 0
    const client = new Proxy(admin.auth, {
      get:
        (target, method: string) =>
        async (...args: unknown[]) => {
          const response = await Reflect.apply(Reflect.get(target, method), target, args)
          const isWrite = !/(Get|List|Status|authenticate)$/.test(method)
          if (isWrite && ++writeCount === writesMax) throw new Error('killed')
          return response
        },
    })
    const args = ['import', '-', '--prune', '--yes']
    const output = await auth(args, { stdin, connection: () => ({ auth: client }) })
    return { output, writeCount }
  }

  beforeAll(async () => {
    server = await start()
    admin = await connectAs(rootUser)
  })
  afterAll(async () => {
    await admin.close()
    await server[Symbol.asyncDispose]()
  })
  beforeEach(clear)

  test('a second run of the same command sends no write', async () => {
    expect(await importText(firstFile)).toMatch(/^0\n.*\n~ authentication: enabled\n$/s)
    expect(await importText(firstFile, '--dry-run', '--exit-code')).toBe('0\n')
    expect(await importText(firstFile, '--reset-passwords')).toBe('0\nnothing to change\n')
    expect(await importWithCut(firstFile, 1)).toEqual({
      output: '0\nnothing to change\n',
      writeCount: 0,
    })
    const asShop = { env: { ETCDCTL_USER: `shop:${secrets.SHOP}` } }
    expect(await auth(['can-i', 'write', '/shop/a'], asShop)).toMatch(/^0/)
    expect(await auth(['can-i', 'write', '/shared/a'], asShop)).toMatch(/^7/)
    expect(await auth(['export'], asShop)).toMatch(/^1.*permission denied/s)
  })

  if (!includesAllCases) return

  test('a changed file is planned, confirmed and applied', async () => {
    await importText(firstFile)
    const changes = `+ role audit
+ role shop: write from a to c
~ user shop: + role audit
~ user shop: - role old
~ role shop: read key /shop/ (was readwrite)
~ role shop: read /shop/ (was readwrite)
- role shop: read /shared/
`
    expect(await importText(secondFile, '--dry-run', '--exit-code')).toBe(
      `7\n${changes}1 user is not in the file, but is kept (--prune removes it)\n` +
        `1 role is not in the file, but is kept (--prune removes it)\n`,
    )
    expect(await importText(secondFile, '--prune')).toMatch(/^7.*delete 1 user and delete 1 role/s)
    expect(await importText(secondFile, '--prune', '--yes')).toBe(
      `0\n${changes}- user old\n- role old\n`,
    )
    expect(await importText(secondFile, '--prune', '--dry-run', '--exit-code')).toBe('0\n')
    expect(await importText('enabled: false')).toMatch(/^7.*would disable authentication/s)
    expect(await importText('enabled: false', '--yes')).toMatch(/^0.*authentication: disabled/s)
  })

  test('a read-only context can plan, but not apply', async () => {
    const home = testDir()
    const env = { XDG_CONFIG_HOME: home }
    await run(['context', 'set', 'ro', '--endpoints', server.endpoint, '--read-only'], { env })
    const inContext = async (...flags: string[]) => {
      const args = ['--context', 'ro', 'auth', 'import', '-', ...flags]
      return (await run(args, { env, stdin: 'roles: { a: }', connection: 'real' })).shown
    }
    expect(await inContext('--dry-run')).toBe('+ role a\n')
    expect(await inContext()).toContain('is read-only: nothing was written')
  })

  test.each([
    ['the first run', undefined, firstFile, 14, [1, 14, 15]],
    ['a later run', firstFile, secondFile, 11, [8]],
  ])(
    '%s, killed after any write, is completed by the next',
    async (_what, before, text, count, always) => {
      for (const writesMax of sweep({ first: 1, last: count + 1, always })) {
        await clear()
        if (before !== undefined) await importText(before)
        const { output } = await importWithCut(text, writesMax)
        expect(output).toMatch(writesMax > count ? /^0/ : /^1.*run the command again.*killed/s)
        // Each command logs in as root on a new connection.
        expect(await importText(text, '--prune', '--yes')).toMatch(/^0/)
        expect(await importText(text, '--prune', '--dry-run', '--exit-code')).toBe('0\n')
      }
    },
  )

  test.each([
    ['another password', { password: 'forgotten' }, [2, 6]],
    ['no password', { options: { no_password: true } }, [5]],
  ])(
    'a root that existed with %s can log in, also after a killed run',
    async (_what, login, always) => {
      const text =
        'enabled: true\nroles: {}\nusers: { root: { roles: [root], passwordFrom: { env: ROOT } } }'
      for (const writesMax of sweep({ first: 2, last: 6, always })) {
        await clear()
        await admin.auth.userAdd({ name: 'root', ...login })
        expect((await importWithCut(text, writesMax)).output).toContain('killed')
        expect(await importText(text)).toMatch(/^0/)
        expect(await importText(text, '--dry-run', '--exit-code')).toBe('0\n')
      }
    },
  )

  test('--reset-passwords sets the passwords that differ, and reports one that cannot work', async () => {
    await importText(firstFile)
    const env = { ROOT: 's3cret-new', SHOP: 's3cret-new' }
    const reset = ['import', '-', '--reset-passwords']
    expect(await auth(['import', '-'], { stdin: firstFile, env })).toBe('0\nnothing to change\n')
    expect(await auth(reset, { stdin: firstFile, env })).toBe(
      '0\n~ user shop: new password\n~ user root: new password\n',
    )
    const asNewRoot = { stdin: firstFile, env: { ETCDCTL_USER: 'root:s3cret-new' } }
    expect(await auth(reset, asNewRoot)).toMatch(/^0/)
    const stdin = 'users: { old: { passwordFrom: { env: SHOP } } }'
    expect(await auth(reset, { stdin })).toMatch(/^7.*user old has no password/s)
    expect(await auth(['import', '-'], { stdin })).toMatch(/^7.*user old has no password/s)
    await admin.auth.userDelete({ name: 'old' })
    expect(await auth(['import', '-'], { stdin })).toMatch(/^0/)
  })

  test.each([
    [[], /^7.*incomplete.*user shop has no password/s],
    [['--reset-passwords'], /^1.*user shop cannot log in/s],
  ])(
    'an import that enables authentication with %j finds a missing password',
    async (flags, output) => {
      await admin.auth.userAdd({ name: 'shop', options: { no_password: true } })
      expect(await importText(firstFile, ...flags)).toMatch(output)
    },
  )

  test.each(['prefix', 'key'])(
    'a %s with a final * is granted only with --force',
    async (field) => {
      await importText('roles: { shop: [read: /shop/] }')
      const before = await auth(['export'])
      const pattern = `roles: { shop: [read: { ${field}: /shop/* }] }`
      const refusal = /^1.*line 1: a final \* is a part of the key.*--force/s
      expect(await importText(pattern)).toMatch(refusal)
      expect(await importText(pattern, '--dry-run')).toMatch(refusal)
      expect(await importText(pattern.replace('shop:', 'dns:'))).toMatch(refusal)
      expect(await auth(['export'])).toBe(before)
      expect(await importText(pattern, '--force')).toMatch(/^0/)
      expect(await auth(['export'])).toContain('/shop/*')
      expect(await importText(pattern.replace(']', ', write: /dns/*/]'))).toMatch(/^0/)
      expect(await auth(['export'])).toContain('/dns/*/')
    },
  )

  test('the password of a user who becomes certificateOnly stops the import, and is removed on request', async () => {
    await importText(firstFile)
    const text = firstFile.replace('passwordFrom: { env: SHOP }', 'certificateOnly: true')
    const asShop = { env: { ETCDCTL_USER: `shop:${secrets.SHOP}` } }
    const refusal = /^7.*user shop can still log in.*--reset-passwords/s
    const before = await auth(['export'])
    expect(await importText(text)).toMatch(refusal)
    expect(await importText(text, '--dry-run')).toMatch(refusal)
    expect(await importText(text.replace('roles:\n', 'roles:\n  added: []\n'))).toMatch(refusal)
    expect(await auth(['export'])).toBe(before)
    expect(await auth(['can-i', 'write', '/shop/a'], asShop)).toMatch(/^0/)
    const checkDrift = (file: string) => importText(file, '--dry-run', '--exit-code')
    expect(await checkDrift(text)).toMatch(/^7.*user shop can still log in/s)
    expect(await importText(text, '--reset-passwords')).toBe(
      '0\n~ user shop: recreated without a password\n',
    )
    expect(await checkDrift(text)).toMatch(/^0/)
    expect(await checkDrift(firstFile)).toMatch(/^7.*user shop has no password/s)
    expect(await auth(['can-i', 'write', '/shop/a'], asShop)).toMatch(/^[12].*no password user/s)
    expect(await importText(text)).toBe('0\nnothing to change\n')
    expect(await importText(text, '--reset-passwords')).toBe('0\nnothing to change\n')
    const forRoot = text.replace('passwordFrom: { env: ROOT }', 'certificateOnly: true')
    expect(await importText(forRoot, '--reset-passwords')).toMatch(
      /^7.*user root can still log in.*only while authentication is off/s,
    )
  })

  test.each([
    [{ password: 'x' }, /^7.*incomplete.*user old can still log in.*--reset-passwords/s],
    [{ options: { no_password: true } }, /^0/],
  ])('an import that enables authentication then tests a user with %j', async (login, output) => {
    await admin.auth.userAdd({ name: 'old', ...login })
    expect(await importText(firstFile)).toMatch(output)
    expect(await importText(firstFile, '--reset-passwords')).toMatch(/^0/)
    expect(await auth(['can-i', 'read', 'k'], { env: { ETCDCTL_USER: 'old:x' } })).toMatch(
      /^[12].*no password user/s,
    )
  })

  test('while authentication is off, certificateOnly cannot be checked, but can be enforced', async () => {
    await admin.auth.userAdd({ name: 'shop', password: 'x' })
    const text = 'users: { shop: { certificateOnly: true } }'
    expect(await importText(text)).toMatch(/^0.*user shop may still have a password/s)
    expect(await importText(text, '--dry-run', '--exit-code')).toMatch(/^0/)
    expect(await importText(text, '--reset-passwords')).toBe(
      '0\n~ user shop: recreated without a password\n',
    )
  })

  test('the role root survives export and import although it was never added', async () => {
    await admin.auth.userAdd({ name: 'ann', options: { no_password: true } })
    await admin.auth.userGrantRole({ user: 'ann', role: 'root' })
    const exported = await auth(['export'])
    const file = exported.slice('0\n'.length)
    expect(parse(file).users).toEqual({ ann: { roles: ['root'] } })
    expect(await importText(file, '--dry-run', '--exit-code')).toMatch(/^0\n/)
    await admin.auth.userRevokeRole({ name: 'ann', role: 'root' })
    expect(await importText(file, '--yes')).toMatch(/^0\n/)
    expect(await auth(['export'])).toBe(exported)
  })

  test('generated users and grants survive export, import and export', async () => {
    const name = fc.oneof(
      fc.constantFrom('root', 'null', '1.10', '7', '<<', '__proto__', 'a: b', ' #', 'x\ny', 'yes'),
      fc.string({ minLength: 1, maxLength: 5, unit: anyCharacter }),
    )
    const key = fc
      .array(fc.constantFrom(0, 0x0a, 0x2f, 0x30, 0x61, 0xff), { minLength: 1, maxLength: 2 })
      .map((bytes) => Buffer.from(bytes))
    const range = fc.oneof(
      key.map((one) => ({ key: one })),
      key.map(prefixRange),
      key.map((one) => ({ key: one, range_end: Buffer.of(0) })),
      fc
        .tuple(key, key)
        .map(([one, tail]) => ({ key: one, range_end: Buffer.concat([one, tail]) })),
    )
    const grants = fc.array(fc.tuple(fc.constantFrom(0, 1, 2), range), { maxLength: 6 })
    const named = <T>(value: fc.Arbitrary<T>) =>
      fc.uniqueArray(fc.tuple(name, value), { selector: ([one]) => one, maxLength: 4 })
    const property = fc.asyncProperty(named(grants), named(fc.nat(15)), async (roles, users) => {
      await clear()
      for (const [role, permissions] of roles) {
        await admin.auth.roleAdd({ name: role })
        for (const [permType, keys] of permissions)
          await admin.auth.roleGrantPermission({ name: role, perm: { permType, ...keys } })
      }
      for (const [user, mask] of users) {
        await admin.auth.userAdd({ name: user, password: 'x' })
        for (const [role] of roles.filter((_role, index) => mask & (1 << index)))
          await admin.auth.userGrantRole({ user, role })
      }
      const exported = await auth(['export'])
      const json = (await auth(['export', '-w', 'json'])).slice(2)
      for (const text of [exported.slice(2), json])
        expect(await importText(text, '--dry-run', '--exit-code')).toBe('0\n')
      const document = JSON.parse(json)
      expect(Object.keys(document.users)).toHaveLength(users.length)
      for (const user of Object.values<object>(document.users))
        Object.assign(user, { passwordFrom: { env: 'SHOP' } })
      await clear()
      expect(await importText(JSON.stringify(document))).toMatch(/^0/)
      expect(await auth(['export'])).toBe(exported)
    })
    await fc.assert(property, {
      numRuns: repetitions({ always: 2, all: 5 }),
    })
  })
}

describe('on the bundled server', () =>
  declareTests(() => startEmbedded({ storage: 'memory' }), { includesAllCases: true }))
describeWithEtcd('on etcd', () =>
  declareTests(() => startRealEtcd(), {
    includesAllCases: repetitions({ always: false, all: true }),
  }),
)

describe('with files', () => {
  const dir = suiteDir()

  test('every password and the format are checked before the first change', async () => {
    await using server = await startEmbedded({ storage: 'memory' })
    const file = path.join(dir, 'access.yaml')
    const document = parse(firstFile)
    document.users.shop.passwordFrom = { file: 'shop.txt' }
    await writeFile(file, stringify(document))
    const importFile = (...flags: string[]) => runAuth(server.endpoint, ['import', file, ...flags])
    expect(await importFile('--dry-run')).toMatch(/^0/)
    expect(await importFile()).toMatch(
      /^1.*line \d+: no usable password for user shop: shop.txt cannot/s,
    )
    for (const [content, cause] of [
      ['\n', 'is empty'],
      ['s3cret\ns3cret\n', 'contains a line break'],
      ['s3cret'.repeat(13), 'is longer than'],
    ] as const) {
      await writeFile(path.join(dir, 'shop.txt'), content)
      expect(await importFile()).toContain(`shop.txt ${cause}`)
    }
    await writeFile(path.join(dir, 'shop.txt'), Buffer.from('\ufeffs3cret-ä\r\n', 'utf16le'))
    expect(await importFile('-w', 'protobuf')).toMatch(/^[1-9]/)
    expect(await runAuth(server.endpoint, ['export'])).toBe(
      '0\nenabled: false\nroles: {}\nusers: {}\n',
    )
    for (const format of ['table', 'json', 'jsonl', 'yaml', 'csv', 'markdown'])
      expect(await importFile('--dry-run', '-w', format)).toMatch(/^0.*read \/shared\//s)
    expect(await importFile('--debug')).toMatch(/^0/)
    for (const format of ['table', 'json', 'jsonl', 'yaml', 'csv', 'markdown'])
      expect(await runAuth(server.endpoint, ['export', '-w', format])).toMatch(/^0.*\/shared\//s)
    const asShop = { env: { ETCDCTL_USER: 'shop:s3cret-ä' } }
    expect(await runAuth(server.endpoint, ['can-i', 'read', '/shop/a'], asShop)).toMatch(/^0/)
    expect(server.log.join('')).not.toContain('s3cret')
  })

  test('export reads a snapshot, a backup and the directory of a killed member', async () => {
    await using server = await startEmbedded()
    const { endpoint } = server
    const auth = (...args: string[]) => runAuth(endpoint, args)
    await runAuth(endpoint, ['import', '-'], { stdin: firstFile.replace('true', 'false') })
    const [snapshot, backup, killed] = ['a.db', 'backup', 'killed'].map((name) =>
      path.join(dir, name),
    ) as [string, string, string]
    await run(['snapshot', 'save', snapshot, '--endpoints', endpoint], { connection: 'real' })
    await mkdir(backup)
    await (await startSyntheticBackup(backup, endpoint)).follow(() => Date.now() - 1000)
    const before = await auth('export')
    await runAuth(endpoint, ['import', '-'], { stdin: secondFile })
    await copyLiveDataDir(server.dataDir, killed)
    expect(await auth('export', '--from', snapshot)).toBe(before)
    expect(
      (await auth('export', '--from', backup)).replace(/users and roles are as of .*\n/, ''),
    ).toBe(before)
    expect(await auth('export', '--from', killed)).toBe(await auth('export'))
    for (const from of ['1', `${snapshot}@1`])
      expect(await auth('export', '--from', from)).toMatch(/^1.*have no history/s)
  })
})
