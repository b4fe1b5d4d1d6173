// These tests drive `tsctl browse` with keystrokes in a real terminal, provided by tmux. They need
// the build, which `npm test` creates first.
import { execFileSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { tsctl } from '../../../support/cli/tools.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { programCommand } from '../../../support/programs/program.js'
import { needsInstalled } from '../../../support/runner/skipping.js'
import { eventually } from '../../../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'
import { contentsAfterRestore, startClusterWithLostKeys } from '../lost-keys.js'

const hasTmux = (process.env.PATH ?? '').split(path.delimiter).some((folder) => {
  try {
    return execFileSync(path.join(folder, 'tmux'), ['-V']).length > 0
  } catch {
    return false
  }
})

describe('in a real terminal', needsInstalled(hasTmux, 'tmux'), () => {
  let server: EmbeddedServer
  const folder = suiteDir()
  let env: Record<string, string>

  /**
   * Runs tmux on a private socket and without a config file, so that it is isolated from the user's
   * sessions and settings.
   */
  const tmux = (...args: string[]): string =>
    execFileSync('tmux', ['-S', path.join(folder, 'tmux'), '-f', '/dev/null', ...args], {
      env: { PATH: process.env.PATH, LANG: 'C.UTF-8', HOME: folder, SHELL: '/bin/sh', ...env },
    }).toString()
  const press = (...keys: string[]): string => tmux('send-keys', ...keys)
  const waitForScreen = (pattern: RegExp): Promise<string> =>
    eventually(`${pattern}`, async () => {
      const screen = tmux('capture-pane', '-p')
      return pattern.test(screen) ? screen : undefined
    }).catch(() => {
      throw new Error(`${pattern} never came. The screen:\n${tmux('capture-pane', '-p')}`)
    })
  /**
   * Waits for the shell prompt, because keys that are typed earlier may still reach the terminal
   * UI.
   */
  const waitForPrompt = (): Promise<string> => waitForScreen(/^ready>\s*(?![\s\S])/m)
  /** Returns whether the alternate screen, mouse reporting and the cursor are enabled. */
  const modes = (): string =>
    tmux('display-message', '-p', '#{alternate_on} #{mouse_any_flag} #{cursor_flag}').trim()
  const value = async (key: string): Promise<string> =>
    (await tsctl.run(['get', key, '--print-value-only'], env)).stdout.trim()

  beforeAll(async () => {
    server = await startEmbedded({ storage: 'memory' })
    const launcher = path.join(folder, 'launcher')
    await writeFile(launcher, `#!/bin/sh\nexec ${programCommand()} "$@"\n`, { mode: 0o755 })
    env = { ETCDCTL_ENDPOINTS: server.endpoint, TSCTL: launcher }
    for (const mode of ['live', 'broken']) await tsctl.run(['put', '/app/mode', mode], env)
    tmux('new-session', '-d', '-x', '100', '-y', '24', "PS1='ready> ' exec /bin/sh")
    await waitForPrompt()
  })
  afterAll(async () => {
    tmux('kill-server')
    await server[Symbol.asyncDispose]()
  })

  test('finds a key, shows its history, restores the old value, and undoes the restore', async () => {
    press('$TSCTL browse', 'Enter')
    await waitForScreen(/▸ \/app\//)
    press('/', 'broken', 'Enter')
    await waitForScreen(/▸ \/app\/mode +broken[\s\S]*History {2}2 changes/)
    press('h', 'Down')
    await waitForScreen(/\+ live/)
    press('b')
    await waitForScreen(/broken → live[\s\S]*Write 1 key\?/)
    press('y')
    await waitForScreen(/press u to undo/)
    expect(await value('/app/mode')).toBe('live')
    press('u')
    await waitForScreen(/live → broken[\s\S]*Write 1 key\?/)
    press('y')
    await waitForScreen(/Undo: .*press u to undo/)
    expect(await value('/app/mode')).toBe('broken')
  })

  test('suspends on Ctrl-Z, resumes on fg, and restores the terminal on exit', async () => {
    press('C-z')
    await waitForScreen(/Stopped|Suspended/)
    await waitForPrompt()
    press('fg', 'Enter')
    await waitForScreen(/▸ \/app\/mode/)
    press('q')
    expect(await waitForPrompt()).not.toContain('undo:')
    press('clear; echo typed $((6 * 7))', 'Enter')
    await waitForScreen(/^typed 42$/m)
  })

  test('restores deleted keys with three key presses, after a compaction', async () => {
    await using cluster = await startClusterWithLostKeys()
    const variables = Object.entries(cluster.env)
      .map((entry) => entry.join('='))
      .join(' ')
    press(`env -u ETCDCTL_ENDPOINTS ${variables} $TSCTL --context prod browse /app/`, 'Enter')
    await waitForScreen(/press x for 3 deleted keys, last \/app\/db\/host/)
    press('x')
    await waitForScreen(/\[x\] db\/host.*\n.*\[x\] db\/port.*\n.*\[ \] old/)
    press('b')
    await waitForScreen(/Write 2 keys\?/)
    press('y')
    await waitForScreen(/press u to undo/)
    expect(await cluster.contents()).toEqual(contentsAfterRestore)
    press('q')
    await waitForScreen(/Restore 2 deleted keys\n {2}undo: tsctl .* rollback \/app\/db\/ --changes/)
    await waitForPrompt()
  })

  test('ignores Ctrl-Z if there is no parent shell', async () => {
    tmux('new-window', 'exec $TSCTL browse /app/')
    await waitForScreen(/▸ mode/)
    press('C-z')
    press('Enter')
    await waitForScreen(/▸ mode[\s\S]*live/)
    press('q')
    await waitForScreen(/typed 42/)
  })

  test('restores the terminal on SIGTERM', async () => {
    press('clear; $TSCTL browse', 'Enter')
    await waitForScreen(/▸ \/app\//)
    expect(modes()).toBe('1 1 0')
    const [, pid] = /(\d+)/.exec(tmux('list-panes', '-F', '#{pane_pid}')) ?? []
    const children = execFileSync('pgrep', ['-P', pid ?? '']).toString()
    for (const child of children.trim().split(/\s+/)) process.kill(Number(child), 'SIGTERM')
    await waitForPrompt()
    expect(modes()).toBe('0 0 1')
    press('clear; echo typed $((6 * 8))', 'Enter')
    await waitForScreen(/^typed 48$/m)
  })
})
