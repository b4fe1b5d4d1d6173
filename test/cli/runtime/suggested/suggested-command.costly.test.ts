// These tests check that a command that tsctl prints for the user to paste reaches the intended
// cluster with the same user and TLS settings, even in a shell with other variables and another
// current context.

import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { SecondCluster } from '../../../../src/cli/command.js'
import { parseCommandLine } from '../../../../src/cli/command-line/arguments/parse.js'
import { shellQuote } from '../../../../src/cli/command-line/arguments/shell-quote.js'
import { resolveSettings } from '../../../../src/cli/command-line/flags/settings.js'
import { resolveCommand } from '../../../../src/cli/command-line/resolve-command.js'
import { registry } from '../../../../src/cli/commands/registry.js'
import { secondClusterSettings } from '../../../../src/cli/runtime/command-run/other-cluster.js'
import { loadCurrentContext } from '../../../../src/cli/runtime/contexts/current.js'
import {
  formatCommandAtEndpoint,
  formatSuggestedCommand,
  quoteForLocalShell,
  settingsAsUser,
} from '../../../../src/cli/runtime/suggested/suggested-command.js'
import type { ConnectOptions } from '../../../../src/connection/connect.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { splitWithShell } from '../../../support/programs/split-with-shell.js'

const contexts = await withContexts(`current: dev
contexts:
  dev: { endpoints: [dev:1], user: ann, password: of-ann, cacert: /dev.crt }
  prod: { endpoints: [prod:1], user: root, password: of-root, readOnly: true }
  other: { endpoints: [other:1], user: eve, password: of-eve }
  admin: { endpoints: [dev:1] }
`)
afterAll(() => contexts[Symbol.dispose]())

async function settingsFor(args: string[], variables: Record<string, string>) {
  const env = { ...contexts.env, ...variables }
  const { remainingArgs, flags } = await resolveCommand(['get', 'k', ...args], registry)
  const parsed = parseCommandLine(remainingArgs, flags)
  const context = await loadCurrentContext({ parsed, env, program: 'tsctl' })
  return { settings: resolveSettings({ parsed, env }, context), parsed, env }
}

async function printedCommandFor(
  args: string[],
  variables: Record<string, string>,
  otherCluster?: SecondCluster,
) {
  const { parsed, env, settings } = await settingsFor(args, variables)
  const other = otherCluster && (await secondClusterSettings(otherCluster, { parsed, env }))
  return formatSuggestedCommand(['get', 'k'], { settings: other ?? settings, env })
}

async function connectOptionsFor(args: string[], env: Record<string, string>) {
  const connection = () => ({ rangeRaw: async () => Buffer.of() })
  const got = await contexts.run(args, { env, connection, stdin: 'typed\n' })
  expect(got.stderr).toBe('')
  const { endpoints, tls, user, guards }: Partial<ConnectOptions> = got.dialled[0] ?? {}
  return { endpoints, tls, user: user?.name, guards: JSON.stringify(guards) }
}

/**
 * Each case has the flags, the environment variables and the connection flags expected in the
 * printed command.
 */
const cases: [string[], Record<string, string>, string][] = [
  [[], {}, '--context dev'],
  [['--context=prod'], {}, '--context prod'],
  [[], { TSCTL_CONTEXT: 'prod', ETCDCTL_ENDPOINTS: 'x:1' }, '--context prod'],
  [['--user=bob:secret'], {}, '--context dev --user bob'],
  [[], { ETCDCTL_USER: 'bob:secret' }, '--context dev --user bob'],
  [['--endpoints=a:1,b:1'], {}, '--endpoints a:1,b:1'],
  [['--context=prod', '--endpoints=a:1'], {}, '--context prod --endpoints a:1'],
  [['--context=admin', '--endpoints=dev:1'], {}, '--context admin --endpoints dev:1'],
  [['--endpoints=a:1'], { TSCTL_CONTEXT: 'prod' }, '--context prod --endpoints a:1'],
  [['--context=', '--endpoints=a:1'], { TSCTL_CONTEXT: 'prod' }, '--context= --endpoints a:1'],
  [[], { ETCDCTL_ENDPOINTS: 'x:1', ETCDCTL_CACERT: '/my ca' }, "--endpoints x:1 --cacert '/my ca'"],
  [
    ['--endpoints=x:1', '--user=bob', '--password=secret', '--insecure-transport=false'],
    {},
    '--endpoints x:1 --insecure-transport=false --user bob',
  ],
  [
    ['--endpoints=x:1', '--cert=c.pem', '--key=k.pem', '--insecure-skip-tls-verify'],
    {},
    `--endpoints x:1 --insecure-skip-tls-verify --cert ${shellQuote(path.resolve('c.pem'))} ` +
      `--key ${shellQuote(path.resolve('k.pem'))}`,
  ],
]

test.each(cases)('%j with %j prints %s', async (args, env, cluster) => {
  const line = await printedCommandFor(args, env)
  expect(line).toBe(`tsctl ${cluster} get k`)
  const expected = await connectOptionsFor(['get', 'k', ...args], env)
  const got = await connectOptionsFor(splitWithShell(line), { TSCTL_CONTEXT: 'other' })
  // The printed command has absolute paths in place of the relative ones.
  const hasRelativePaths = args.includes('--cert=c.pem')
  expect(got).toEqual(hasRelativePaths ? { ...expected, tls: got.tls } : expected)
})

test.each([
  [{ ETCDCTL_USER: 'root:of-env' }, 'of-env'],
  [{ ETCDCTL_USER: 'root', ETCDCTL_PASSWORD: 'of-env' }, 'of-env'],
  [{ ETCDCTL_USER: 'bob:of-env' }, 'typed'],
  [{ ETCDCTL_USER: 'bob', ETCDCTL_PASSWORD: 'of-env' }, 'typed'],
  [{ ETCDCTL_AUTH_JWT_TOKEN: 'of-env' }, 'typed'],
])('a command for root that is pasted with %j uses the password %s', async (env, password) => {
  const asRoot = settingsAsUser('root', await settingsFor(['--endpoints=x:1'], env))
  const args = splitWithShell(formatSuggestedCommand(['get', 'k'], asRoot))
  const connection = () => ({ rangeRaw: async () => Buffer.of() })
  const { dialled } = await contexts.run(args, { env, connection, stdin: 'typed\n' })
  expect(dialled[0]).toMatchObject({ user: { name: 'root', password }, token: undefined })
})

test("a command for one member has the context's user and TLS settings", async () => {
  const settings = await settingsFor([], {})
  expect(['dev:1', 'b:2'].map((endpoint) => formatCommandAtEndpoint(endpoint, settings))).toEqual([
    'tsctl --context dev',
    'tsctl --endpoints b:2 --cacert /dev.crt --user ann',
  ])
})

test('a command for a second cluster has the connection flags of that cluster', async () => {
  const flags = ['--context=prod', '--user=bob:secret']
  expect(await printedCommandFor(flags, {}, { context: 'dev' })).toBe('tsctl --context dev get k')
  const otherCluster = { endpoints: ['https://y:1', 'https://y:2'] }
  const env = { ETCDCTL_CACERT: '/ca.crt' }
  expect(await printedCommandFor(flags, env, otherCluster)).toBe(
    'tsctl --endpoints https://y:1,https://y:2 --cacert /ca.crt --user bob get k',
  )
  expect(await printedCommandFor([], { TSCTL_CONTEXT: 'prod' }, { endpoints: ['y:1'] })).toBe(
    'tsctl --context= --endpoints y:1 get k',
  )
})

/**
 * Commands that the source may mention literally, because they do not act on a cluster when pasted
 * unchanged.
 */
const allowedCommands = [
  ...['tsctl del', 'tsctl doctor', 'tsctl export', 'tsctl export --to-dir', 'tsctl put'],
  ...[
    'tsctl help context',
    'tsctl help formatting',
    'tsctl put KEY < FILE',
    'tsctl run -- ',
    'tsctl ui',
  ],
]

test('no string in the source suggests a command without connection flags', () => {
  const source = path.join(import.meta.dirname, '../../../../src')
  const files = readdirSync(source, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name) && !/^cli\/(help(?!\/completion)|ui\/web)\//.test(name))
    .map((name) => [name, readFileSync(path.join(source, name), 'utf8')] as const)
  const violations = files.flatMap(([name, text]) =>
    text
      .split('\n')
      .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))
      .flatMap((line) => [...line.matchAll(/\\?`(tsctl (?!version:)[^`\\]*)/g)])
      .filter(([, command = '']) => !allowedCommands.includes(command))
      .map(([, command]) => `${name}: ${command}`),
  )
  expect(violations).toEqual([])
})

test('quotes any string as a single shell argument', () => {
  const texts = ['plain/file-1.db', '', 'a b', "it's", '$HOME', '`x`', 'a\nb', '"', '*', '~', '\\']
  const script = `printf '%s\\0' ${texts.map(quoteForLocalShell).join(' ')}`
  const received = execFileSync('sh', ['-c', script], { encoding: 'utf8' }).split('\0')
  expect(received).toEqual([...texts, ''])
  expect(quoteForLocalShell('plain/file-1.db')).toBe('plain/file-1.db')
})

test('the path of a Unix socket is absolute, so that the command works in any directory', async () => {
  const socket = quoteForLocalShell(`unix://${path.resolve('kine.sock')}`)
  const command = await printedCommandFor(['--endpoints', 'unix://kine.sock'], {})
  expect(command).toBe(`tsctl --endpoints ${socket} get k`)
})

test('a command that would refuse a CA beside plain endpoints is printed without it', async () => {
  const ctx = await settingsFor(['--endpoints=http://a:1'], { ETCDCTL_CACERT: '/ca.crt' })
  expect(formatSuggestedCommand(['get', 'k'], ctx)).toBe('tsctl --endpoints http://a:1 get k')
  expect(formatSuggestedCommand(['defrag', '--cluster'], ctx)).toContain('--cacert')
})
