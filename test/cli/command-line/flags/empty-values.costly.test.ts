// These tests give the empty string to every flag and argument, as an unset shell variable does.
// Each must refuse it without a change, or declare what it means. A new one joins them by itself.
import { readdirSync } from 'node:fs'
import { beforeAll, expect, test } from 'vitest'
import { globalFlags } from '../../../../src/cli/command-line/flags/global-flags.js'
import { resolveCommand } from '../../../../src/cli/command-line/resolve-command.js'
import { registry } from '../../../../src/cli/commands/registry.js'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { connectOptionsFor, withContexts } from '../../../support/cli/with-contexts.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { readStoredState } from '../../../support/servers/stored-state.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

/** Valid arguments, where `x` for each of them is not. DIR is a temporary folder. */
const sampleArgs: Record<string, string> = {
  'auth can-i': 'read k',
  'auth who-can': 'read k',
  'role grant-permission': 'x read k',
  'lease timetolive': '1',
  'context import': 'kubeadm DIR',
  'snapshot save': 'DIR/new.db',
  'snapshot restore': 'DIR/snapshot.db',
  'backup follow': 'DIR/backup',
  'member update': 'default',
  ...{ watch: 'k', rollback: 'k', env: 'k true', run: 'true' },
}

/** The flags without which a command line would be refused for another reason. */
const companions: Record<string, string> = {
  'txn --if': '--then put\\ k\\ new',
  'txn --else': '--then put\\ k\\ new',
  'rollback --fingerprint': '--changes 2',
  'rollback --moved-from': '--changes 2',
  rollback: '--from 2',
  diff: '--from 2',
  'snapshot restore': '--data-dir DIR/restored',
  'member update': '--peer-urls http://127.0.0.1:1',
  'user add': '--no-password',
  'user passwd': '--interactive=false',
  'run --load-password-env': '--load-access DIR/tsctl/config.yaml',
  'mirror status': '--to dev',
  'mirror follow': '--to dev',
  'mirror promote': '--to dev',
  'mirror reset': '--to dev',
  // If a flag were accepted, the server would start.
  server: '--data-dir DIR/server --listen-client-urls http://127.0.0.1:0 --listen-peer-urls=',
}

/** These refusals neither name their flag, nor say that something is empty. */
const otherRefusals: Record<string, string> = {
  'get --endpoints': 'no available endpoints',
  'rollback --moved-from': 'must not contain each other',
  'snapshot restore --initial-cluster': 'in the initial cluster configuration',
  'auth can-i <read|write>': 'needs read or write',
  'auth who-can <read|write>': 'needs read or write',
  'context import <kubeadm>': 'only kubeadm',
}

/** An error says that the value is missing, quotes it, or has nothing in its place. */
const emptinessPattern = /empty|not provided|name not found|not granted|""|[a-z] :|: ;| {2}| \n/

/** An empty key is a key or a prefix, and an empty program fails to start like any unknown one. */
const isDeclared = (parse): boolean =>
  parse?.emptyMeaning !== undefined ||
  ['key', 'prefix', 'rangeEnd', 'childCommand', 'commandName'].includes(parse?.kind)

const split = (text = ''): string[] =>
  text.split(/(?<!\\) /).flatMap((arg) => arg.replaceAll('\\ ', ' ') || [])

const cases: { subject: string; argv: string[]; flag?: string }[] = []

async function addCases(command: string): Promise<void> {
  const { declaredFlags, declaredArgs } = await resolveCommand(command.split(' '), registry)
  const samples = declaredArgs.filter(({ required }) => required).map(() => 'x')
  const args = command in sampleArgs ? split(sampleArgs[command]) : samples
  function add(name: string, rest: string[], flag?: string): void {
    const subject = `${command} ${name}`
    const others = split(companions[subject] ?? companions[command])
    cases.push({ subject, argv: [...command.split(' '), ...others, ...rest], flag })
  }
  for (const { name, parse } of [...declaredFlags, ...(command === 'get' ? globalFlags : [])])
    if (!isDeclared(parse)) add(`--${name}`, [`--${name}=`, ...args], `--${name}`)
  for (const [index, argument] of declaredArgs.entries())
    if (!isDeclared(argument.parseArg)) add(`<${argument.name()}>`, args.toSpliced(index, 1, ''))
}

for (const { name, load } of registry) {
  const node = await load()
  for (const subcommand of node.kind === 'group' ? Object.keys(node.commands) : [''])
    await addCases(`${name} ${subcommand}`.trim())
}

const server = suiteServer()
const contexts = suiteResource(() =>
  withContexts(`current: dev\ncontexts:\n  dev: {endpoints: [${server.endpoint}]}\n`),
)

const tsctl = createTsctl(() => ({
  env: contexts.env,
  placeholders: { DIR: contexts.folder },
  stdin: 'password\n',
}))

const readState = () => [readStoredState(server), contexts.text(), readdirSync(contexts.folder)]

let initialState: unknown

beforeAll(async () => {
  for (const line of ['put k old', 'role add x', 'user add x:x', 'snapshot save DIR/snapshot.db'])
    expect((await tsctl(split(line))).code).toBe(0)
  initialState = readState()
})

test('the search finds global flags, the flags of subcommands, and arguments', () => {
  expect(cases.map(({ subject }) => subject)).toEqual(
    expect.arrayContaining(['get --cacert', 'member replace --peer-urls', 'import <file>']),
  )
})

test.each(cases)('$subject is refused if it is empty', async ({ subject, argv, flag }) => {
  const { code, stderr } = await tsctl(argv)
  expect(code, stderr).toBeGreaterThan(0)
  if (flag === undefined || !stderr.includes(flag))
    expect(stderr).toMatch(otherRefusals[subject] ?? emptinessPattern)
  expect(readState()).toEqual(initialState)
})

test.each(globalFlags.filter(({ parse }) => parse.emptyMeaning === 'not given'))(
  'an empty --$name leaves the setting to the context',
  async ({ name, key }) => {
    const login = key === 'authJwtToken' ? 'authJwtToken: token' : 'user: ann, password: secret'
    const cluster = name.startsWith('discovery')
      ? 'discoverySrv: etcd.invalid, discoverySrvName: a'
      : 'endpoints: [etcd.invalid:1]'
    using saved = await withContexts(`current: a\ncontexts:\n  a: {${cluster}, ${login}}\n`)
    for (const flags of [[], ['--context=a']]) {
      const show = async (...more: string[]) =>
        `${(await saved.run(['context', 'show', '--effective', ...flags, ...more])).stdout}`
      expect(await show()).toMatch(new RegExp(`^${name}: .* \\(context a\\)`, 'm'))
      expect(await show(`--${name}=`)).toBe(await show())
    }
  },
)

test('an empty flag still overrides its variable', async () => {
  using saved = await withContexts(
    'current: a\ncontexts:\n  a: {endpoints: [etcd.invalid:1], user: ann, password: saved}\n',
  )
  const { user } = await connectOptionsFor(saved, ['--password='], { ETCDCTL_PASSWORD: 'other' })
  expect(user?.password.reveal()).toBe('saved')
})
