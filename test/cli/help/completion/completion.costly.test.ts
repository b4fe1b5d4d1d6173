// These tests check that shell completion offers the declared commands, flags and values, and that
// real shells show them. The test of a shell that is not installed is skipped with that reason.
// With INTEROP=required a missing shell is a failure, except for PowerShell, which neither Debian
// nor npm provides.
import { execFile, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { registry } from '../../../../src/cli/commands/registry.js'
import { shellNames } from '../../../../src/cli/help/completion/typed-line.js'
import { formatNames } from '../../../../src/cli/output/format-traits.js'
import { run } from '../../../support/cli/run.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { programFile } from '../../../support/programs/program.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { needsInstalled, skipWhen } from '../../../support/runner/skipping.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

test.each([
  [[], 'accepts 1 arg(s), received 0'],
  [['bash', 'x'], 'accepts 1 arg(s), received 2'],
  [['offers', 'tcsh'], 'accepts 1 arg(s), received 2'],
  [['tcsh'], 'invalid argument "tcsh" for "tsctl completion"'],
])('rejects %j and prints the usage', async (words, message) => {
  const got = await run(['completion', ...words])
  expect(got.code).toBe(1)
  expect(got.stderr).toMatch(new RegExp(`^Error: ${message.replace(/[()]/g, '\\$&')}\nUsage:\n`))
  expect(got.stdout.toString()).toBe('')
})

const { dir, removeDir } = temporaryDir()
afterAll(removeDir)
const server = suiteServer()

// The completion scripts run tsctl from this directory, for example to complete a context name.
const binDir = path.join(dir, 'bin')
mkdirSync(binDir)
symlinkSync(programFile, path.join(binDir, 'tsctl'))
beforeAll(async () => {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const unusualKeys = [
    '/svc/h:80',
    '/svc/h:81',
    '/svc/größe',
    '/svc/名前',
    '/svc/a’b',
    '/svc/a\nb',
    '/svc/a\u00a0b',
  ]
  const keys = ['/app/mode', '/app/more/a', '/app/more/b', '/app/$(x)', '/other', ...unusualKeys]
  for (const key of keys) {
    expect(await run(['put', key, '1'], { env, connection: 'real' })).toMatchObject({ code: 0 })
  }
  for (const name of ['prod', 'staging']) {
    const words = ['context', 'set', name, '--endpoints=h:1']
    expect(await run(words, { env: { HOME: dir } })).toMatchObject({ code: 0 })
  }
})

const commandNames = registry.map(({ name }) => name).sort()

/**
 * Each case is a command line up to the cursor and the candidates expected for its last argument.
 */
const completionCases: readonly (readonly [line: string, offered: readonly string[]])[] = [
  ['tsctl ', commandNames],
  ['tsctl de', ['defrag', 'del']],
  ['tsctl member re', ['remove', 'replace']],
  ['tsctl role ', ['add', 'delete', 'get', 'grant-permission', 'list', 'revoke-permission']],
  ['tsctl help mem', ['member']],
  ['tsctl completion ', [...shellNames].sort()],
  ['tsctl get --pr', ['--prefix', '--print-value-only', '--proxy-url']],
  ['tsctl get --wr', ['--write-out']],
  ['tsctl endpoint hashkv --re', ['--require', '--rev']],
  ['tsctl endpoint hashkv --clu', ['--cluster']],
  ['tsctl put --print', []],
  ['tsctl put mem', []],
  // Flag values are completed both as a separate argument and after `=`.
  ['tsctl --write-out ', formatNames.toSorted()],
  ['tsctl -w j', ['json', 'jsonl']],
  ['tsctl -w=y', ['-w=yaml']],
  ['tsctl --table-style u', ['unicode']],
  ['tsctl get k --order ', ['ASCEND', 'DESCEND']],
  ['tsctl get k --sort-by V', ['VALUE', 'VERSION']],
  ['tsctl find --sort-by v', ['value', 'version']],
  ['tsctl member list --sort-by is', ['isLearner']],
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
  // A flag value is not mistaken for a command, nor a flag for one of the same name in another
  // command.
  ['tsctl --user get del', ['del']],
  ['tsctl --endpoints host:2379 member re', ['remove', 'replace']],
  ['tsctl --write-out=json --hex member re', ['remove', 'replace']],
  ['tsctl --user ', []],
  // Keys are completed one path segment at a time. Members and contexts are completed too.
  ['tsctl get /ap', ['/app/']],
  ['tsctl get --prefix /app/', ['/app/$(x)', '/app/mode', '/app/more/']],
  ['tsctl get -- /ap', ['/app/']],
  ['tsctl copy /other /app/more/', ['/app/more/a', '/app/more/b']],
  ['tsctl browse /ap', ['/app/']],
  ['tsctl ui /ap', ['/app/']],
  ['tsctl top /ap', ['/app/']],
  [
    'tsctl get /svc/',
    ['/svc/a’b', '/svc/a\u00a0b', '/svc/h:80', '/svc/h:81', '/svc/größe', '/svc/名前'],
  ],
  ['tsctl --endpoints "$ETCDCTL_ENDPOINTS" get /ap', ['/app/']],
  ['tsctl member remove d', ['default']],
  ['tsctl ls --from st', ['staging']],
  ['tsctl make-mirror --prefix --ord', []],
  ['tsctl get --prefix --ord', ['--order']],
  // Arguments after `--` belong to another program.
  ['tsctl run -- --wri', []],
]

async function offers(line: string): Promise<string[]> {
  const env = { HOME: dir, ETCDCTL_ENDPOINTS: server.endpoint, TSCTL_COMPLETION: '60s' }
  const got = await run(['completion', 'offers', 'zsh'], { env: { ...env, COMP_LINE: line } })
  return `${got.stdout}`.replace(/\t.*/g, '').split('\n').slice(0, -1)
}

test.each(completionCases)('completes `%s`', async (line, candidates) => {
  expect((await offers(line)).slice(1).sort()).toEqual([...candidates].sort())
})

test.each([
  'import 2>errors ',
  ...['import ', 'snapshot save ', 'backup status ', 'auth import ', 'context import kubeadm '],
  ...['--cacert ', 'get --key=', 'ls --from ', 'watch k --state ', 'server --peer-cert-file '],
  ...['snapshot restore a.db --data-dir ', 'put k < ', 'get k >o', 'lock job ', 'watch k -- '],
])('offers files after `%s`', async (line) => {
  expect((await offers(`tsctl ${line}`))[0]).toBe('files')
})

test.each([
  ...['get /none', 'put k ', 'user add ', 'lease revoke ', 'lock ', 'import a.json '],
  ...['--user ', 'copy --to ', 'mirror status --position-key ', 'get >out ', 'get -- '],
])('offers no files after `%s`', async (line) => {
  expect((await offers(`tsctl ${line}`))[0]).toBe('')
})

const allShellCases: typeof completionCases = [
  ['tsctl mem', ['member']],
  ['tsctl get --pr', ['--prefix', '--print-value-only', '--proxy-url']],
  ['tsctl --user "$b" --write-out=json --hex "member" re', ['remove', 'replace']],
  ['tsctl get --write-out=j', ['--write-out=json', '--write-out=jsonl']],
  ['tsctl get --order=', ['--order=ASCEND', '--order=DESCEND']],
  ['tsctl get --prefix /app/m', ['/app/mode', '/app/more/']],
  ['tsctl get "/app/m', ['/app/mode', '/app/more/']],
  ['tsctl top /svc/grö', ['/svc/größe']],
  ['tsctl get /svc/h:', ['/svc/h:80', '/svc/h:81']],
  ['tsctl ls --from ', ['prod', 'staging']],
  ['tsctl put mem', []],
]

/**
 * The cases that run in real shells. Each one starts the CLI once per shell. The shells differ in
 * how they split and quote arguments, so `always` has quotes, an equals sign and a colon.
 */
const shellCases = repetitions({
  always: allShellCases.filter(([line]) => /"member" re$|get --write-out=j$|h:$/.test(line)),
  all: allShellCases,
})

async function scriptFile(shell: string): Promise<string> {
  const file = path.join(dir, `script.${shell}`)
  writeFileSync(file, (await run(['completion', shell])).stdout)
  return file
}

/** Runs a shell command in an empty directory, so that no file names are offered. */
async function runInShell(command: string, args: readonly string[]): Promise<string> {
  const cwd = mkdtempSync(path.join(dir, 'cwd-'))
  const env = {
    PATH: `${binDir}:${process.env.PATH}`,
    HOME: dir,
    ZDOTDIR: dir,
    TERM: 'xterm',
    LC_ALL: 'C.UTF-8',
    ETCDCTL_ENDPOINTS: server.endpoint,
    TSCTL_COMPLETION: '60s',
    // Otherwise PowerShell would send telemetry and check for updates.
    POWERSHELL_TELEMETRY_OPTOUT: '1',
    POWERSHELL_UPDATECHECK: 'Off',
  }
  // The server runs in this process, so the call must not block the event loop.
  const got = await promisify(execFile)(command, args, { cwd, env, timeout: 60_000 })
  expect(got.stderr).toBe('')
  return got.stdout
}

/** Splits the shell output into one list of candidates for each input line. */
const parseCandidates = (output: string): string[][] =>
  [...output.matchAll(/<offers>([\s\S]*?)<\/offers>/g)].map(([, block = '']) =>
    block.split(/\s+/).filter((word) => word !== ''),
  )

const lines = shellCases.map(([line]) => line)
const singleQuote = (text: string): string => `'${text}'`

/** Collects the candidates in bash by calling the registered function as readline does. */
async function bashCandidates(): Promise<string[][]> {
  const calls = lines.map(
    (line) =>
      `COMP_LINE=${singleQuote(line)}; COMP_POINT=\${#COMP_LINE}\n` +
      `COMPREPLY=(); $function tsctl ${singleQuote(line.replace(/.*[ =:"]/, ''))}\n` +
      `echo '<offers>' "\${COMPREPLY[@]}" '</offers>'\n`,
  )
  const findFunction = 'function=$(complete -p tsctl | sed -E "s/.* -F ([^ ]+) .*/\\1/")\n'
  const source = `source ${await scriptFile('bash')}\n${findFunction}`
  return parseCandidates(await runInShell('bash', ['--norc', '-c', source + calls.join('')]))
}

/**
 * Collects the candidates in zsh by typing each line and TAB in a pseudo-terminal. `compadd` is
 * overridden to print them.
 */
async function zshCandidates(): Promise<string[][]> {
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
  return parseCandidates(await runInShell('zsh', ['-f', '-c', driver]))
}

async function fishCandidates(): Promise<string[][]> {
  const queries = lines.map(
    (line) =>
      `echo '<offers>'; complete -C '${line}' | string replace -r '\\t.*' ''; echo '</offers>'\n`,
  )
  const source = `source ${await scriptFile('fish')}\n`
  return parseCandidates(await runInShell('fish', ['--no-config', '-c', source + queries.join('')]))
}

async function pwshCandidates(): Promise<string[][]> {
  const source = 'tsctl completion powershell | Out-String | Invoke-Expression\n'
  const queries = lines.map(
    (line) =>
      `"<offers> $((TabExpansion2 '${line}').CompletionMatches.CompletionText) </offers>"\n`,
  )
  const args = ['-NoProfile', '-NonInteractive', '-Command', source + queries.join('')]
  return parseCandidates(await runInShell('pwsh', args))
}

const shells = {
  bash: bashCandidates,
  zsh: zshCandidates,
  fish: fishCandidates,
  pwsh: pwshCandidates,
}

for (const [shell, collectCandidates] of Object.entries(shells)) {
  const isInstalled = spawnSync('sh', ['-c', `command -v ${shell}`]).status === 0
  const name = `${shell} offers commands, flags and values`
  const options =
    shell === 'pwsh'
      ? skipWhen(!isInstalled, 'pwsh is not installed')
      : needsInstalled(isInstalled, shell)
  describe(name, options, () => {
    test('for each command line', async () => {
      // PowerShell gets quotes around more words than it needs.
      const unquote = (word: string): string => word.replace(/^"(.*)"$/, '$1')
      const got = (await collectCandidates()).map((words) => words.map(unquote).sort())
      // bash completes only the part after `=` or `:`.
      const asDisplayed = (word: string): string =>
        shell === 'bash' ? word.replace(/.*[=:]/, '') : word
      const noCandidates = (line: string) => (shell === 'pwsh' ? line.split(' ').slice(-1) : [])
      expect(lines.map((line, at) => [line, got[at]])).toEqual(
        shellCases.map(([line, words]) => [
          line,
          words.length === 0 ? noCandidates(line) : words.map(asDisplayed).sort(),
        ]),
      )
    })
  })
}
