// These tests find every flag that declares choices or conflicts, and check that completion, help
// and validation follow the declaration. A new flag joins them by itself.
import { Command } from 'commander'
import { describe, expect, test } from 'vitest'
import { parseChoice } from '../../../../src/cli/command-line/arguments/flag-values.js'
import { globalFlags } from '../../../../src/cli/command-line/flags/global-flags.js'
import { collectFlags } from '../../../../src/cli/command-line/resolve-command.js'
import { registry } from '../../../../src/cli/commands/registry.js'
import { findCompletions } from '../../../../src/cli/help/completion/completion-candidates.js'
import { describeOption } from '../../../../src/cli/help/help.js'
import { lastLine, run } from '../../../support/cli/run.js'

const commands = []
for (const { name, load } of registry) {
  const node = await load()
  const shared = collectFlags(node.declareArgs)
  if (node.kind === 'command') commands.push({ path: name, flags: shared })
  for (const [subcommand, { command }] of Object.entries(node.commands ?? {})) {
    const flags = [...shared, ...collectFlags(command.declareArgs)]
    commands.push({ path: `${name} ${subcommand}`, flags })
  }
}

const choiceFlags = [...commands, { path: 'get', flags: globalFlags }].flatMap(({ path, flags }) =>
  flags
    .filter(({ parse }) => Array.isArray(parse.kind))
    .map((flag) => [`${path} --${flag.name}`, flag]),
)

/** The exit code and the last line of etcdctl, for the flags that it has too. */
const etcdctlRefusals = {
  'get --consistency': [4, 'unknown consistency flag "other"'],
  'member list --consistency': [4, 'unknown consistency flag "other"'],
  'get --order': [4, 'bad sort order other'],
  'get --write-out': [4, 'unsupported output format'],
  'check perf --load': [4, 'unknown load option other'],
  'check datascale --load': [4, 'unknown load option other'],
}

test('the search finds the flags of commands, subcommands and the server', () => {
  const samples = ['import --format', 'watch --only', 'mirror follow --leases', 'server --metrics']
  expect(choiceFlags.map(([line]) => line)).toEqual(
    expect.arrayContaining([...samples, ...Object.keys(etcdctlRefusals)]),
  )
})

describe.each(choiceFlags)('%s', (line, flag) => {
  const args = line.split(' ')
  const choices = flag.parse.kind

  test('is completed', async () => {
    const env = { COMP_LINE: `tsctl ${line} ` }
    const { stdout } = await run(['completion', 'offers', 'zsh'], { env })
    expect(`${stdout}`.trim().split('\n').sort()).toEqual(choices.toSorted())
  })

  test('has its choices in the help', async () => {
    const { stdout } = await run(flag.option ? ['help', ...args.slice(0, -1)] : ['options'])
    const row = new RegExp(`^ +(-\\w, )?--${flag.name} .*`, 'm').exec(`${stdout}`)?.[0]
    for (const choice of choices) expect(row).toMatch(new RegExp(`\\b${choice}\\b`))
  })

  test('refuses another word, and names the valid ones', async () => {
    const result = await run([...args, 'other', ...(args[0] === 'server' ? [] : ['k'])])
    expect(result.stderr).toMatch(new RegExp(`\\b${choices.join('\\b.*\\b')}\\b`))
    const isServerFlag = /^(server|run) (?!--load)/.test(line)
    const [code, message] = etcdctlRefusals[line] ?? [isServerFlag ? 2 : 1]
    expect(result).toMatchObject({ code, dialled: [] })
    if (message !== undefined) expect(lastLine(result)).toBe(`Error: ${message}`)
  })
})

test('help adds the choices that a description lacks', () => {
  const { options } = new Command().option('--size <s>', 'how big', parseChoice(['big', 'small']))
  expect(options.map(describeOption)).toEqual(['how big (big, small)'])
})

test('a flag that takes a prefix declares that kind, so that a wildcard in it is refused', () => {
  const prefixFlags = commands.flatMap(({ path, flags }) =>
    flags
      .filter(({ name, isBoolean }) => name.endsWith('prefix') && !isBoolean)
      .map(({ name, parse }) => `${path} --${name}: ${parse.kind}`),
  )
  expect(prefixFlags).toContain('make-mirror --dest-prefix: prefix')
  expect(prefixFlags.filter((it) => !it.endsWith(': prefix'))).toEqual([])
})

const conflicts = commands.flatMap(({ path, flags }) =>
  flags.flatMap(({ name, option }) => option.conflictsWith.map((it) => [path, name, it])),
)

/** The values for the flags that do not accept 1. */
const validValues: Record<string, string> = {
  timeout: '1s',
  consistency: 's',
  'min-free': '1%',
  changes: '5-6',
}

test.each(conflicts)('%s refuses --%s with --%s', async (path, name, other) => {
  const flags = [name, other].map((flag = '') => `--${flag}=${validValues[flag] ?? 1}`)
  const { code, stderr } = await run([...path.split(' '), ...flags, 'k'])
  expect(stderr).toMatch(new RegExp(`^Error: --${name} .*cannot be used with --${other}\n$`))
  expect(code).toBe(128)
})

test.each([
  ['put', 'keys', false],
  ['put k', [], false],
  ['put k v --', [], false],
  ['put k v --while --', [], true],
  ['watch a b', [], false],
  ['watch a --', [], true],
  ['lock name job', [], true],
  ['member remove', 'members', false],
  ['get --from', 'contexts', true],
  ['copy --to', 'contexts', false],
  ['server --data-dir', [], true],
])('completes after `%s` by the declared kind', async (line, candidates, allowsFiles) => {
  const completions = await findCompletions([...line.split(' '), ''], registry, 'tsctl')
  expect(completions).toMatchObject({ candidates, allowsFiles })
})
