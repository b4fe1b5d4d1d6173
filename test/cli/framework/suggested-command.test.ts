// A command that tsctl prints reaches the cluster that it is about, with the same user and the same
// TLS, in a shell where other variables are set and another context counts.
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { table } from '../../../src/cli/commands/table.js'
import { loadCurrentContext } from '../../../src/cli/framework/contexts/current.js'
import { parseCommandLine } from '../../../src/cli/framework/parse.js'
import { resolveCommand } from '../../../src/cli/framework/resolve-command.js'
import { resolveSettings } from '../../../src/cli/framework/settings.js'
import {
  formatSuggestedCommand,
  quoteForLocalShell,
} from '../../../src/cli/framework/suggested-command.js'
import type { ConnectOptions } from '../../../src/connection/connect.js'
import type { OtherCluster } from '../../../src/data/keyspace/source-spec.js'
import { withContexts } from './contexts/with-contexts.js'

const contexts = await withContexts(`current: dev
contexts:
  dev: { endpoints: [dev:1], user: ann, password: of-ann, cacert: /dev.crt }
  prod: { endpoints: [prod:1], user: root, password: of-root, readOnly: true }
  other: { endpoints: [other:1], user: eve, password: of-eve }
`)
afterAll(() => contexts[Symbol.dispose]())

async function printed(words: string[], variables: Record<string, string>, place?: OtherCluster) {
  const env = { ...contexts.env, ...variables }
  const { remainingArgs, flags } = await resolveCommand(['get', 'k', ...words], table)
  const parsed = parseCommandLine(remainingArgs, flags)
  const context = (await loadCurrentContext({ parsed, env, program: 'tsctl' }))()
  return formatSuggestedCommand(
    ['get', 'k'],
    { settings: resolveSettings({ parsed, env }, context), env },
    place,
  )
}

/** As a shell would hand them to tsctl. */
const shellWords = (line: string): string[] =>
  execFileSync('sh', ['-c', `tsctl() { printf '%s\\0' "$@"; }; ${line}`], { encoding: 'utf8' })
    .split('\0')
    .slice(0, -1)

async function dialled(words: string[], env: Record<string, string>) {
  const connection = () => ({ rangeRaw: async () => Buffer.of() })
  const got = await contexts.run(words, { env, connection, stdin: 'typed\n' })
  expect(got.stderr).toBe('')
  const { endpoints, tls, user, guard }: Partial<ConnectOptions> = got.dialled[0] ?? {}
  return { endpoints, tls, user: user?.name, guard }
}

/** Flags, variables, and how the line begins. */
const cases: [string[], Record<string, string>, string][] = [
  [[], {}, '--context dev'],
  [['--context=prod'], {}, '--context prod'],
  [[], { TSCTL_CONTEXT: 'prod', ETCDCTL_ENDPOINTS: 'x:1' }, '--context prod'],
  [['--user=bob:secret'], {}, '--context dev --user bob'],
  [[], { ETCDCTL_USER: 'bob:secret' }, '--context dev --user bob'],
  [['--endpoints=a:1,b:1'], {}, '--endpoints a:1,b:1'],
  [[], { ETCDCTL_ENDPOINTS: 'x:1', ETCDCTL_CACERT: '/my ca' }, "--endpoints x:1 --cacert '/my ca'"],
  [
    ['--endpoints=x:1', '--user=bob', '--password=secret', '--insecure-transport=false'],
    {},
    '--endpoints x:1 --insecure-transport=false --user bob',
  ],
  [
    ['--endpoints=x:1', '--cert=c.pem', '--key=k.pem', '--insecure-skip-tls-verify'],
    {},
    `--endpoints x:1 --insecure-skip-tls-verify --cert ${process.cwd()}/c.pem ` +
      `--key ${process.cwd()}/k.pem`,
  ],
]

test.each(cases)('%j with %j: %s', async (words, env, cluster) => {
  const line = await printed(words, env)
  expect(line).toBe(`tsctl ${cluster} get k`)
  const meant = await dialled(['get', 'k', ...words], env)
  const got = await dialled(shellWords(line), { TSCTL_CONTEXT: 'other' })
  // A relative name of a file is a whole one by then.
  const isNamed = words.includes('--cert=c.pem')
  expect(got).toEqual(isNamed ? { ...meant, tls: got.tls } : meant)
})

test('another cluster that a command works with has its own line', async () => {
  const flags = ['--context=prod', '--user=bob:secret']
  expect(await printed(flags, {}, { context: 'dev' })).toBe('tsctl --context dev get k')
  const place = { endpoints: ['https://y:1', 'https://y:2'] }
  const env = { ETCDCTL_CACERT: '/ca.crt' }
  expect(await printed(flags, env, place)).toBe(
    'tsctl --endpoints https://y:1,https://y:2 --cacert /ca.crt --user bob get k',
  )
})

/** Names of commands, with nothing that would act on a cluster when it is pasted as it stands. */
const named = [
  ...['tsctl del', 'tsctl doctor', 'tsctl export', 'tsctl export --to-dir', 'tsctl put'],
  ...['tsctl help context', 'tsctl put KEY < FILE', 'tsctl run -- ', 'tsctl ui'],
]

test('no text of the source holds a command that names no cluster', () => {
  const source = path.join(import.meta.dirname, '../../../src')
  const files = readdirSync(source, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name) && !/^(command-line\/manual|page)\//.test(name))
    .map((name) => [name, readFileSync(path.join(source, name), 'utf8')] as const)
  const found = files.flatMap(([name, text]) =>
    text
      .split('\n')
      .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))
      .flatMap((line) => [...line.matchAll(/\\?`(tsctl (?!version:)[^`\\]*)/g)])
      .filter(([, command = '']) => !named.includes(command))
      .map(([, command]) => `${name}: ${command}`),
  )
  expect(found).toEqual([])
})

test('any text is one word', () => {
  const texts = ['plain/file-1.db', '', 'a b', "it's", '$HOME', '`x`', 'a\nb', '"', '*', '~', '\\']
  const script = `printf '%s\\0' ${texts.map(quoteForLocalShell).join(' ')}`
  const seen = execFileSync('sh', ['-c', script], { encoding: 'utf8' }).split('\0')
  expect(seen).toEqual([...texts, ''])
  expect(quoteForLocalShell('plain/file-1.db')).toBe('plain/file-1.db')
})
