// Tests what is suggested for an unknown flag.
import { expect, test } from 'vitest'
import { counterparts } from '../../../src/cli/advice/suggestions.js'
import { resolveCommand } from '../../../src/cli/command-line/resolve-command.js'
import { registry } from '../../../src/cli/commands/registry.js'
import { run } from '../../support/cli/run.js'

const stderrOf = async (line: string): Promise<string> => (await run(line.split(' '))).stderr

test.each([
  ['lock job --timeout 1s -- true', '--wait'],
  ['lease list --keys', '--columns id,keys'],
  ['history k --rev 5', '--since'],
  ['top --timeout 5s', '--for'],
  ['get k --timeout 5s', '--command-timeout'],
  ['get k --count', '--count-only'],
  ['server --cert a', '--cert-file'],
  ['watch a b --prefx', '--prefix'],
  ['get k -f', 'watch --initial'],
  ['get k -follow', 'watch --initial'],
  ['ls -revision=3', '--from'],
  ['get k -field=x', undefined],
  ['elect e --timeout 1s', undefined],
  ['doctor --rev 5', undefined],
  ['get k --keys', undefined],
  ['del k --from 5', undefined],
  ['put k v --where a=b', undefined],
  ['import f --for 1s', undefined],
  ['lock job mkdir -p a', undefined],
  ['diff a --prefix', undefined],
])('%s suggests %s', async (line, suggestion) => {
  expect(/Did you mean this\?\n\t(.*)/.exec(await stderrOf(line))?.[1]).toBe(suggestion)
})

test('a counterpart is declared for a flag that its command lacks, and names one that exists', async () => {
  for (const [command, byFlag] of Object.entries(counterparts)) {
    const { path, flags } = await resolveCommand(command.split(' '), registry)
    const names = flags.map(({ name }) => name)
    expect(path.join(' ')).toBe(command)
    for (const [flag, counterpart] of Object.entries(byFlag)) {
      expect(names, command).not.toContain(flag)
      const [, name] = /^--(\S+)/.exec(counterpart) ?? []
      if (name !== undefined) expect(names, command).toContain(name)
    }
  }
})

test.each(['top', 'browse'])('%s --prefix says what the argument means', async (command) => {
  expect(await stderrOf(`${command} /app --prefix`)).toMatch(
    RegExp(`^\`${command}\` needs no --prefix: .*is a prefix.*\nError: unknown flag: --prefix\n`),
  )
})

test.each(['get k --jq .a', 'member list --template x', 'find / --no-headers'])(
  '`%s` leads to the help on formatting',
  async (line) => {
    expect(await stderrOf(line)).toMatch(/^.*`tsctl help formatting`.*\nError: unknown flag/)
  },
)

test.each([
  ['lock job sh -c true', true],
  ['run npm test --watch', true],
  ['env /app node -e 0', true],
  ['watch k sh -c true', true],
  ['watch a b ls --all', true],
  ['put k v --while sh -c true', true],
  ['lock job -c', false],
  ['watch k -c', false],
  ['put k v w -c', false],
  ['get a b c -c', false],
])('%s: whether the missing `--` is named', async (line, isNamed) => {
  const stderr = await stderrOf(line)
  expect(stderr.includes('put `--` before that command')).toBe(isNamed)
  expect(stderr).toMatch(/--help' for its flags\.\n$/)
})

test('an unknown subcommand is named before a flag of the intended one', async () => {
  const { code, stderr } = await run(['lease', 'keepalive', '1f', '--once'])
  expect(code).toBe(1)
  expect(stderr).toBe(
    'unknown command "keepalive" for "tsctl lease"\n\nDid you mean this?\n\tkeep-alive\n\n' +
      "Error: unknown flag: --once\nRun 'tsctl lease --help' for its flags.\n",
  )
})

test.each([
  ['member new m --peer-urls=http://m:2380', 'new', '\tadd'],
  ['--user root lease -w json ttl --keys 1f', 'ttl', 'timetolive'],
  ['backup folow dir --keep 1d', 'folow', '\tfollow'],
  ['user rm ann -x', 'rm', '\tdelete'],
])('%s names the subcommand %s first', async (line, name, suggestion) => {
  expect(await stderrOf(line)).toMatch(
    new RegExp(`^unknown command "${name}" .*${suggestion}.*\nError: unknown `, 's'),
  )
})

test.each([
  ['lease --once keep-alive 1f', 'tsctl'],
  ['lease keep-alive 1f --onc', 'tsctl'],
  ['lease keepalive 1f --once', 'etcdctl'],
] as const)('%s blames only the flag under the name %s', async (line, program) => {
  expect((await run(line.split(' '), { program })).stderr).toMatch(/^Error: unknown flag: /)
})
