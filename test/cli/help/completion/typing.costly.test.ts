// These tests press Tab in interactive shells, and check the arguments that a command would get.
// The cluster has a password, and is 100 ms away.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startServer } from '../../../../src/sdk/test-server/library.js'
import { run } from '../../../support/cli/run.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { startDelayingProxy } from '../../../support/network/delaying-proxy.js'
import { programFile } from '../../../support/programs/program.js'
import { needsInstalled, needsLinux } from '../../../support/runner/skipping.js'
import { eventually } from '../../../support/servers/cluster.js'

const hostile = `/x/$(id) \`id\` !1 'a' "b" \\ *;&~#`
const keys = ['/app/mode', '/my dir/a b', '/tag/env=prod', '/tag/zone:é 1', '/mail/a@b', hostile]

/** Each case has the keystrokes after `tsctl`, and the last argument that results. */
const commonCases = [
  ['get /ap\t\t', '/app/mode'],
  ['get /my\t\t', '/my dir/a b'],
  ['get "/my dir/a\t', '/my dir/a b'],
  ['get /tag/e\t', '/tag/env=prod'],
  ['get /tag/env=p\t', '/tag/env=prod'],
  ['get /tag/zone:\t', '/tag/zone:é 1'],
  ['get /mail/a@\t', '/mail/a@b'],
  ['get /x/\t', hostile],
  ['get "/x/\t', hostile],
  ["get '/x/\t", hostile],
  ['get /orders/\t', '/orders/10'],
  ['get loc\t', 'loc'],
  ['put k loc\t', 'loc'],
  ['import loc\t', 'local file.json'],
  ['get --cacert=loc\t', '--cacert=local file.json'],
  ['import "local f\t', 'local file.json'],
  ['import ~/files/loc\t', 'HOME/files/local file.json'],
  ['ls --from su\t\t', 'sub/a.db'],
  ['get k --columns lea\t', 'lease'],
  ['get k --columns K:key,L:lea\t', 'K:key,L:lease'],
]

/** Ctrl-B moves the cursor before the closing quote, where only zsh leaves it. */
const zshCases = [["get '/app/m'\x02\tx", '/app/modex']]

const dir = suiteDir()
const cwd = path.join(dir, 'files')
let server: Awaited<ReturnType<typeof startServer>>
let proxy: Awaited<ReturnType<typeof startDelayingProxy>>

beforeAll(async () => {
  mkdirSync(path.join(cwd, 'sub'), { recursive: true })
  for (const file of ['local file.json', 'sub/a.db']) writeFileSync(path.join(cwd, file), '')
  symlinkSync(programFile, path.join(dir, 'tsctl'))
  server = await startServer({ auth: { rootPassword: 'pw' } })
  proxy = await startDelayingProxy(Number(server.endpoint.replace(/.*:/, '')), 100)
  const env = { ETCDCTL_ENDPOINTS: server.endpoint, ETCDCTL_USER: 'root:pw' }
  for (const key of keys) await run(['put', key, '1'], { env, connection: 'real' })
  // These are more keys than completion lists.
  const puts = Array.from({ length: 120 }, (_, index) => `put /orders/${10_000 + index} 1\n`)
  await run(['txn'], { env, connection: 'real', stdin: `\n${puts.join('')}\n\n` })
})
afterAll(async () => {
  proxy[Symbol.dispose]()
  await server[Symbol.asyncDispose]()
})

/** Each shell gets a prompt `ready`, and a function `last` that prints its last argument. */
const shells = {
  bash: {
    start: 'bash --rcfile "$HOME/setup" -i',
    file: 'setup',
    setup: `PS1=ready; eval "$(tsctl completion bash)"; last() { printf '<<%s>>\\n' "\${@: -1}"; }`,
  },
  zsh: {
    start: 'zsh -d -i',
    file: '.zshrc',
    setup: `PS1=ready; bindkey -e; autoload -U compinit; compinit -D -u
      source <(tsctl completion zsh); last() { printf '<<%s>>\\n' "$@[-1]"; }`,
  },
  fish: {
    start: `fish --no-config -i -C 'source $HOME/setup.fish'`,
    file: 'setup.fish',
    setup: `function fish_prompt; echo ready; end; set fish_autosuggestion_enabled 0
      fish_default_key_bindings; tsctl completion fish | source
      function last; printf '<<%s>>\\n' $argv[-1]; end`,
  },
}

describe.each(Object.entries(shells))('%s', needsLinux, (name, { start, file, setup }) => {
  const cases = name === 'zsh' ? [...commonCases, ...zshCases] : commonCases
  const isInstalled = spawnSync('sh', ['-c', `command -v ${name}`]).status === 0
  test(
    'inserts keys, and files only where they fit',
    needsInstalled(isInstalled, name),
    async () => {
      writeFileSync(path.join(dir, file), setup)
      const env = {
        PATH: `${dir}:${process.env.PATH}`,
        HOME: dir,
        SHELL: '/bin/sh',
        TERM: 'xterm',
        LC_ALL: 'C.UTF-8',
        ETCDCTL_ENDPOINTS: `127.0.0.1:${proxy.port}`,
        ETCDCTL_USER: 'root:pw',
        // `candidates.test.ts` checks the default, which a busy machine could exceed.
        TSCTL_COMPLETION: '60s',
      }
      const child = spawn('script', ['-qec', `stty cols 200; ${start}`, '/dev/null'], { env, cwd })
      const closed = once(child, 'close')
      let shown = ''
      child.stdout.setEncoding('utf8').on('data', (text) => {
        shown += text
      })
      const waitFor = (pattern: RegExp) =>
        eventually(`${pattern}`, async () => pattern.exec(shown) ?? undefined)
      const results: string[][] = []
      try {
        await waitFor(/ready/)
        for (const [keystrokes = ''] of cases) {
          shown = ''
          // Ctrl-A moves to the start of the line.
          child.stdin.write(`tsctl ${keystrokes}\x01last \r`)
          const [, argument = ''] = await waitFor(/<<(.*)>>[\s\S]*ready/)
          results.push([keystrokes, argument.replace(dir, 'HOME')])
        }
        child.stdin.write('exit\r')
        await closed
      } finally {
        child.kill('SIGKILL')
      }
      expect(results).toEqual(cases)
    },
  )
})
