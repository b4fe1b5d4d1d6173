// Completion: it offers what is declared, and the shells show it. A shell that is not installed is
// skipped and says so; with INTEROP=required its absence is a failure, except that of PowerShell,
// which neither Debian nor npm has.
import { execFile, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { Command } from 'commander'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { table } from '../../../src/cli/commands/table.js'
import {
  commandFlagValues,
  flagValues,
  shellNames,
} from '../../../src/cli/framework/completion-candidates.js'
import { globalFlags } from '../../../src/cli/framework/global-flags.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { run } from './run.js'

test.each([
  [[], 'accepts 1 arg(s), received 0'],
  [['bash', 'x'], 'accepts 1 arg(s), received 2'],
  [['tcsh'], 'invalid argument "tcsh" for "tsctl completion"'],
])('%j is refused with usage', async (words, message) => {
  const got = await run(['completion', ...words])
  expect(got.code).toBe(1)
  expect(got.stderr).toMatch(new RegExp(`^Error: ${message.replace(/[()]/g, '\\$&')}\nUsage:\n`))
  expect(got.stdout.toString()).toBe('')
})

test('the values of a flag are those that its help names', async () => {
  const descriptions = new Map(globalFlags.map(({ name, description }) => [name, [description]]))
  for (const { name, load } of table) {
    const defined = await load()
    const below = defined.kind === 'group' ? Object.values(defined.commands) : []
    for (const { declareArgs } of [defined, ...below.map(({ command }) => command)]) {
      for (const { long, description } of declareArgs(new Command(name)).options) {
        const flag = (long ?? '').slice(2)
        const own = commandFlagValues[name]?.[flag]
        for (const value of own ?? []) expect(description).toMatch(new RegExp(`\\b${value}\\b`))
        if (own !== undefined) continue
        descriptions.set(flag, [...(descriptions.get(flag) ?? []), description])
      }
    }
  }
  for (const [flag, values] of Object.entries(flagValues)) {
    const texts = descriptions.get(flag) ?? []
    expect(texts.length, flag).toBeGreaterThan(0)
    for (const text of texts) {
      for (const value of values) expect(text).toMatch(new RegExp(`\\b${value}\\b`))
    }
  }
})

const dir = mkdtempSync(path.join(tmpdir(), 'completion-'))
let server: Embedded
afterAll(async () => {
  rmSync(dir, { recursive: true })
  await server[Symbol.asyncDispose]()
})

// What the scripts start when somebody completes the name of a context.
const programs = path.join(dir, 'bin')
mkdirSync(programs)
symlinkSync(path.join(import.meta.dirname, '../../../bin/tsctl.js'), path.join(programs, 'tsctl'))
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  for (const key of ['/app/mode', '/app/more/a', '/app/more/b', '/app/$(x)', '/other']) {
    expect(await run(['put', key, '1'], { env, connection: 'real' })).toMatchObject({ code: 0 })
  }
  for (const name of ['prod', 'staging']) {
    const words = ['context', 'set', name, '--endpoints=h:1']
    expect(await run(words, { env: { HOME: dir } })).toMatchObject({ code: 0 })
  }
})

const commandNames = table.map(({ name }) => name).sort()

/** The line up to the cursor, and what is offered for its last word. */
const declared: readonly (readonly [line: string, offered: readonly string[]])[] = [
  ['tsctl ', commandNames],
  ['tsctl de', ['defrag', 'del']],
  ['tsctl member re', ['remove', 'replace']],
  ['tsctl role ', ['add', 'delete', 'get', 'grant-permission', 'list', 'revoke-permission']],
  ['tsctl help mem', ['member']],
  ['tsctl completion ', [...shellNames].sort()],
  ['tsctl get --pr', ['--prefix', '--print-value-only']],
  ['tsctl get --w', ['--write-out']],
  ['tsctl endpoint hashkv --re', ['--rev']],
  ['tsctl endpoint hashkv --clu', ['--cluster']],
  ['tsctl put --print', []],
  ['tsctl put mem', []],
  // Values of flags, as a word of their own and behind `=`.
  ['tsctl --write-out ', flagValues['write-out'] ?? []],
  ['tsctl -w j', ['json', 'jsonl']],
  ['tsctl --table-style u', ['unicode']],
  ['tsctl get k --order ', ['ASCEND', 'DESCEND']],
  ['tsctl get k --sort-by V', ['VALUE', 'VERSION']],
  ['tsctl find --sort-by ', ['revision', 'size']],
  ['tsctl export --format=', ['--format=env', '--format=jsonl', '--format=yaml']],
  ['tsctl member list --consistency ', ['l', 's']],
  ['tsctl check perf --load x', ['xl']],
  ['tsctl --color a', ['always', 'auto']],
  ['tsctl get --write-out=j', ['--write-out=json', '--write-out=jsonl']],
  ['tsctl get --order=', ['--order=ASCEND', '--order=DESCEND']],
  ['tsctl role grant-permission root ', ['read', 'readwrite', 'write']],
  ['tsctl role grant-permission ', []],
  ['tsctl --context ', ['prod', 'staging']],
  ['tsctl get --context=p', ['--context=prod']],
  ['tsctl context use st', ['staging']],
  // A value is not mistaken for a command, nor a flag for its namesake elsewhere.
  ['tsctl --user get del', ['del']],
  ['tsctl --endpoints host:2379 member re', ['remove', 'replace']],
  ['tsctl --write-out=json --hex member re', ['remove', 'replace']],
  ['tsctl --user ', []],
  // Keys one level at a time, without those that a shell would read something into; members; what
  // --from takes.
  ['tsctl get /ap', ['/app/']],
  ['tsctl get --prefix /app/', ['/app/mode', '/app/more/']],
  ['tsctl copy /other /app/more/', ['/app/more/a', '/app/more/b']],
  ['tsctl member remove d', ['default']],
  ['tsctl ls --from st', ['staging']],
  ['tsctl make-mirror --prefix --ord', []],
  ['tsctl get --prefix --ord', ['--order']],
  // What stands behind `--` is another program's.
  ['tsctl run -- --wri', []],
]

test.each(declared)('%s', async (line, offered) => {
  const words = line.split(' ').slice(1)
  const env = { HOME: dir, ETCDCTL_ENDPOINTS: server.endpoint, TSCTL_COMPLETION: '60s' }
  const asked = ['completion', 'offers', '--', ...words.slice(0, -1), `${words.at(-1)}*`]
  const got = await run(asked, { env, connection: 'real' })
  const lines = `${got.stdout}`.split('\n').map((one) => one.replace(/\t.*/, ''))
  expect(lines.filter((word) => word !== '' && word !== '*').sort()).toEqual([...offered].sort())
})

/** Each starts the tool once in every shell. */
const cases: typeof declared = [
  ['tsctl mem', ['member']],
  ['tsctl get --pr', ['--prefix', '--print-value-only']],
  ['tsctl --user "$b" --write-out=json --hex "member" re', ['remove', 'replace']],
  ['tsctl get --write-out=j', ['--write-out=json', '--write-out=jsonl']],
  ['tsctl get --order=', ['--order=ASCEND', '--order=DESCEND']],
  ['tsctl get --prefix /app/', ['/app/mode', '/app/more/']],
  ['tsctl get "/app/m', ['/app/mode', '/app/more/']],
  ['tsctl ls --from ', ['prod', 'staging']],
  ['tsctl put mem', []],
]

async function scriptFile(shell: string): Promise<string> {
  const file = path.join(dir, `script.${shell}`)
  writeFileSync(file, (await run(['completion', shell])).stdout)
  return file
}

/** Runs a program of the shell in an empty directory, so that no file is offered. */
async function shellRun(command: string, args: readonly string[]): Promise<string> {
  const cwd = mkdtempSync(path.join(dir, 'cwd-'))
  const env = {
    PATH: `${programs}:${process.env.PATH}`,
    HOME: dir,
    ZDOTDIR: dir,
    TERM: 'xterm',
    LC_ALL: 'C',
    ETCDCTL_ENDPOINTS: server.endpoint,
    TSCTL_COMPLETION: '60s',
    // PowerShell would tell its makers and ask them for a newer one.
    POWERSHELL_TELEMETRY_OPTOUT: '1',
    POWERSHELL_UPDATECHECK: 'Off',
  }
  // The server is in this process, which must not wait.
  const got = await promisify(execFile)(command, args, { cwd, env, timeout: 60_000 })
  expect(got.stderr).toBe('')
  return got.stdout
}

/** One block of lines for each line of input. */
const blocks = (output: string): string[][] =>
  [...output.matchAll(/<offers>([\s\S]*?)<\/offers>/g)].map(([, block = '']) =>
    block.split(/\s+/).filter((word) => word !== ''),
  )

const lines = cases.map(([line]) => line)
const single = (text: string): string => `'${text}'`

/** bash: the registered function, with the words as readline breaks them. */
async function bashOffers(): Promise<string[][]> {
  const calls = lines.map((line) => {
    const words = line.split(' ').flatMap((word) => word.split(/([=:])/))
    const whole = words.filter((word, at) => word !== '' || (at === words.length - 1 && at > 0))
    // Behind `=` nothing is typed yet: `=` itself is the word at the cursor.
    const atCursor = line.endsWith('=') ? whole.slice(0, -1) : whole
    const typed = line.endsWith('=') ? '' : (atCursor.at(-1) ?? '')
    return (
      `COMP_WORDS=(${atCursor.map(single).join(' ')}); COMP_CWORD=${atCursor.length - 1}\n` +
      `COMPREPLY=(); $function tsctl ${single(typed)}\n` +
      `echo '<offers>' "\${COMPREPLY[@]}" '</offers>'\n`
    )
  })
  const known = 'function=$(complete -p tsctl | sed -E "s/.* -F ([^ ]+) .*/\\1/")\n'
  const source = `source ${await scriptFile('bash')}\n${known}`
  return blocks(await shellRun('bash', ['--norc', '-c', source + calls.join('')]))
}

/** zsh: a person at a terminal who types the line and TAB; what is added is printed instead. */
async function zshOffers(): Promise<string[][]> {
  writeFileSync(
    path.join(dir, '.zshrc'),
    `PS1='' PS2=''; autoload -U compinit; compinit -D -u; source ${await scriptFile('zsh')}
     compadd() { local -a got; builtin compadd -O got "$@"; print -r -- $got }
     offer() { print '<offers>'; _main_complete; print '</offers>' }
     zle -C offer complete-word offer
     bindkey '^I' offer; bindkey '^U' kill-whole-line
     zle-line-init() { print '<ready>' }; zle -N zle-line-init\n`,
  )
  const typed = lines.map(
    (line) => `zpty -w -n z $'${line}\\t'
               zpty -r z seen '*</offers>*'; print -r -- "$seen"
               zpty -w -n z $'\\x15'\n`,
  )
  const driver = `zmodload zsh/zpty; zpty z 'zsh -d -i'; zpty -r z seen '*<ready>*'
    ${typed.join('')}
    zpty -d z\n`
  return blocks(await shellRun('zsh', ['-f', '-c', driver]))
}

async function fishOffers(): Promise<string[][]> {
  const asked = lines.map(
    (line) =>
      `echo '<offers>'; complete -C '${line}' | string replace -r '\\t.*' ''; echo '</offers>'\n`,
  )
  const source = `source ${await scriptFile('fish')}\n`
  return blocks(await shellRun('fish', ['--no-config', '-c', source + asked.join('')]))
}

async function pwshOffers(): Promise<string[][]> {
  const source = 'tsctl completion powershell | Out-String | Invoke-Expression\n'
  const asked = lines.map(
    (line) =>
      `"<offers> $((TabExpansion2 '${line}').CompletionMatches.CompletionText) </offers>"\n`,
  )
  const args = ['-NoProfile', '-NonInteractive', '-Command', source + asked.join('')]
  return blocks(await shellRun('pwsh', args))
}

const shells = { bash: bashOffers, zsh: zshOffers, fish: fishOffers, pwsh: pwshOffers }

for (const [shell, offers] of Object.entries(shells)) {
  const isHere = spawnSync('sh', ['-c', `command -v ${shell}`]).status === 0
  const name = `${shell} offers commands, flags and values`
  if (!isHere && (process.env.INTEROP !== 'required' || shell === 'pwsh')) {
    test.skip(`${name} (SKIPPED: ${shell} is not installed)`, () => undefined)
    continue
  }
  describe(name, () => {
    test('for each line', async () => {
      const got = (await offers()).map((words) => [...words].sort())
      // bash completes the part behind `=` alone.
      const shown = (word: string): string => (shell === 'bash' ? word.replace(/.*=/, '') : word)
      expect(lines.map((line, at) => [line, got[at]])).toEqual(
        cases.map(([line, words]) => [line, words.map(shown).sort()]),
      )
    })
  })
}
