// `tsctl browse` in a real terminal, driven by keys, as a person has it: tmux is that terminal.
// Needs the build: `npm test` makes it first.
import { execFileSync } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { tsctl } from '../../../conformance/tools.js'
import { eventually } from '../../../support/cluster.js'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { programWords } from '../../../support/program.js'
import { allowSlowTests } from '../../../support/timeouts.js'

allowSlowTests()

const hasTmux = (process.env.PATH ?? '').split(path.delimiter).some((folder) => {
  try {
    return execFileSync(path.join(folder, 'tmux'), ['-V']).length > 0
  } catch {
    return false
  }
})

function describeWithTmux(name: string, suite: () => void): void {
  if (hasTmux || process.env.INTEROP === 'required') describe(name, suite)
  else describe.skip(`${name} (SKIPPED: no tmux)`, suite)
}

describeWithTmux('in a real terminal', () => {
  let server: Embedded
  let folder: string
  let env: Record<string, string>

  /** A tmux of our own, which knows nothing of other people's sessions and settings. */
  const tmux = (...words: string[]): string =>
    execFileSync('tmux', ['-S', path.join(folder, 'tmux'), '-f', '/dev/null', ...words], {
      env: { PATH: process.env.PATH, LANG: 'C.UTF-8', HOME: folder, SHELL: '/bin/sh', ...env },
    }).toString()
  const press = (...keys: string[]): string => tmux('send-keys', ...keys)
  const shows = (pattern: RegExp): Promise<string> =>
    eventually(`${pattern}`, async () => {
      const screen = tmux('capture-pane', '-p')
      return pattern.test(screen) ? screen : undefined
    }).catch(() => {
      throw new Error(`${pattern} never came. The screen:\n${tmux('capture-pane', '-p')}`)
    })
  /** Keys that are typed before the prompt may still go to the screen. */
  const prompts = (): Promise<string> => shows(/^ready>\s*(?![\s\S])/m)
  /** Whether the second screen, the mouse and the cursor are on. */
  const modes = (): string =>
    tmux('display-message', '-p', '#{alternate_on} #{mouse_any_flag} #{cursor_flag}').trim()
  const value = async (key: string): Promise<string> =>
    (await tsctl.run(['get', key, '--print-value-only'], env)).stdout.trim()

  beforeAll(async () => {
    server = await startEmbedded({ storage: 'memory' })
    folder = await mkdtemp(path.join(tmpdir(), 'tmux-'))
    env = { ETCDCTL_ENDPOINTS: server.endpoint, TSCTL: programWords().join(' ') }
    for (const mode of ['live', 'broken']) await tsctl.run(['put', '/app/mode', mode], env)
    tmux('new-session', '-d', '-x', '100', '-y', '24', "PS1='ready> ' exec /bin/sh")
    await prompts()
  })
  afterAll(async () => {
    tmux('kill-server')
    await server[Symbol.asyncDispose]()
    await rm(folder, { recursive: true })
  })

  test('find a key, see when it changed, put the old value back, undo that', async () => {
    press('$TSCTL browse', 'Enter')
    await shows(/▸ \/app\//)
    press('/', 'broken', 'Enter')
    await shows(/▸ \/app\/mode +broken[\s\S]*History {2}2 changes/)
    press('h', 'Down')
    await shows(/\+ live/)
    press('b')
    await shows(/broken → live[\s\S]*Write 1 key\?/)
    press('y')
    await shows(/u undoes it/)
    expect(await value('/app/mode')).toBe('live')
    press('u')
    await shows(/live → broken[\s\S]*Write 1 key\?/)
    press('y')
    await shows(/Undo: .*u undoes it/)
    expect(await value('/app/mode')).toBe('broken')
  })

  test('Ctrl-Z leads to the shell and fg back, and at the end all is as it was', async () => {
    press('C-z')
    await shows(/Stopped|Suspended/)
    await prompts()
    press('fg', 'Enter')
    await shows(/▸ \/app\/mode/)
    press('q')
    await shows(/undo: tsctl .* rollback \/app\/mode --changes \d+/)
    await prompts()
    press('clear; echo typed $((6 * 7))', 'Enter')
    await shows(/^typed 42$/m)
  })

  test('Ctrl-Z does nothing where no shell waits', async () => {
    tmux('new-window', 'exec $TSCTL browse /app/')
    await shows(/▸ mode/)
    press('C-z')
    press('Enter')
    await shows(/▸ mode[\s\S]*live/)
    press('q')
    await shows(/typed 42/)
  })

  test('SIGTERM gives the terminal back', async () => {
    press('clear; $TSCTL browse', 'Enter')
    await shows(/▸ \/app\//)
    expect(modes()).toBe('1 1 0')
    const [, pid] = /(\d+)/.exec(tmux('list-panes', '-F', '#{pane_pid}')) ?? []
    const children = execFileSync('ps', ['-o', 'pid=', '--ppid', pid ?? '']).toString()
    for (const child of children.trim().split(/\s+/)) process.kill(Number(child), 'SIGTERM')
    await prompts()
    expect(modes()).toBe('0 0 1')
    press('clear; echo typed $((6 * 8))', 'Enter')
    await shows(/^typed 48$/m)
  })
})
