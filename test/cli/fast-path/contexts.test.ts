// These tests check that the fast path chooses the same cluster as the full CLI when there are
// contexts, and that it leaves to the full CLI what it cannot do.
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { parseFastCommand } from '../../../src/cli/fast-path/commands.js'
import { connectOptionsFor, withContexts } from '../../support/cli/with-contexts.js'
import { isWindows } from '../../support/programs/other-systems.js'
import { repetitions } from '../../support/runner/repetitions.js'

const contextsText = `current: plain
contexts:
  plain:
    endpoints: [plain:1, plain:2]
  secure:
    endpoints: [https://secure:1]
    cacert: ca.crt
    cert: /tls/client.crt
    key: /tls/client.key
    commandTimeout: 9s
  login:
    endpoints: [login:1]
    user: root:secret
  formatted:
    endpoints: [formatted:1]
    writeOut: json
  frozen:
    endpoints: [frozen:1]
    readOnly: true
  guarded:
    endpoints: [guarded:1]
    protect: [/registry/]
  misspelt:
    endpoints: [misspelt:1]
    readOnli: true
  broken:
    endpoints: [broken:1]
    commandTimeout: soon
`

const parseLine = (line: string, env: Record<string, string>) =>
  parseFastCommand(line.split(' '), { env, program: 'tsctl' })

test.each([
  ['get k', 'plain'],
  ['put k v', 'plain'],
  ['del k --context=secure', 'secure'],
  ['get k --context=frozen', 'frozen'],
  ['member list --context=guarded', 'guarded'],
  ['get k --context=misspelt', 'misspelt'],
  ['get k --context=frozen --endpoints=other:1', 'other'],
  ['put k v --context=frozen', undefined],
  ['put k v --context=frozen --endpoints=other:1', undefined],
  ['del /registry/a --context=guarded', undefined],
  ['put k v --context=misspelt', undefined],
  ['get k --context=login', undefined],
  ['get k --context=formatted', undefined],
  ['get k --context=broken', undefined],
  ['get k --context=missing', undefined],
])('`%s` takes the fast path to the host %s', async (line, host) => {
  using contexts = await withContexts(contextsText)
  expect((await parseLine(line, contexts.env))?.request.address.host).toBe(host)
})

test.each([
  ['del k --endpoints=guarded:1', {}, 'tsctl', false],
  ['put k v', { ETCDCTL_ENDPOINTS: 'other:1,guarded:1' }, 'tsctl', false],
  ['del k --endpoints=guarded:1 --context=plain', {}, 'tsctl', false],
  ['del k --endpoints=guarded:1', { TSCTL_STRICT: '1' }, 'etcdctl', false],
  ['del k --endpoints=guarded:1', {}, 'etcdctl', true],
  ['get k --endpoints=guarded:1', {}, 'tsctl', true],
  ['del k --endpoints=other:1', {}, 'tsctl', true],
] as const)(
  'with a guarded default context, `%s` with %j as %s takes the fast path: %s',
  async (line, variables, program, isFast) => {
    using contexts = await withContexts(contextsText.replace('current: plain', 'current: guarded'))
    const env = { ...contexts.env, ...variables }
    expect((await parseFastCommand(line.split(' '), { env, program })) !== undefined).toBe(isFast)
  },
)

test('takes the timeout from the context, unless a flag sets it', async () => {
  using contexts = await withContexts(contextsText)
  const timeoutMs = async (line: string) => (await parseLine(line, contexts.env))?.request.timeoutMs
  expect(await timeoutMs('get k --context=secure')).toBe(9000)
  expect(await timeoutMs('get k --context=secure --command-timeout=2s')).toBe(2000)
})

test('a file that needs the YAML library takes the fast path too', async () => {
  using contexts = await withContexts('{current: a, contexts: {a: {endpoints: "host:1"}}}')
  expect((await parseLine('get k', contexts.env))?.request.address.host).toBe('host')
})

test('a contexts file that is a pipe is left unread', async ({ skip }) => {
  skip(isWindows, 'Windows has no named pipes in the file system')
  using contexts = await withContexts('')
  rmSync(contexts.file)
  execFileSync('mkfifo', [contexts.file])
  expect(await parseLine('get k', contexts.env)).toBeUndefined()
})

test('connects as the full CLI does for any mix of flags, variables and contexts', async () => {
  using contexts = await withContexts(contextsText)
  const names = ['plain', 'secure', 'secure', 'login', 'frozen', 'broken']
  const flags = fc.subarray(
    [
      ...['--endpoints=flag:1', '--cacert=/flag.crt', '--command-timeout=2s', '--cacert=s3://a/b'],
      ...names.map((name) => `--context=${name}`),
    ],
    { maxLength: 2 },
  )
  const variables = fc.record(
    {
      TSCTL_CONTEXT: fc.constantFrom('', ...names),
      ETCDCTL_ENDPOINTS: fc.constantFrom('', 'variable:1'),
      ETCDCTL_CACERT: fc.constantFrom('', '/variable.crt'),
    },
    { requiredKeys: [] },
  )
  const programs = fc.constantFrom('tsctl', 'tsctl', 'etcdctl')
  const numRuns = repetitions({ always: 120, all: 400 })
  let fastPathCount = 0
  await fc.assert(
    fc.asyncProperty(flags, variables, programs, async (args, env, program) => {
      const environment = { env: { ...contexts.env, ...env }, program }
      const { request } = (await parseFastCommand(['get', 'k', ...args], environment)) ?? {}
      // The fast path gives up when it finds that a certificate is not a file.
      if (request === undefined || request.tls?.cacert.startsWith('s3:')) return
      fastPathCount++
      const full = await connectOptionsFor(contexts, args, env, program)
      expect(full.error).toBeUndefined()
      expect(full.user).toBeUndefined()
      const { cacert, cert, key } = full.tls
      expect({ ...request.tls }).toEqual({ cacert, cert, key })
      const { host, port } = request.address
      expect(full.endpoints[0].replace('https://', '')).toBe(`${host}:${port}`)
    }),
    { numRuns },
  )
  expect(fastPathCount).toBeGreaterThan(numRuns / 4)
})
