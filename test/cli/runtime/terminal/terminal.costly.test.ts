// These tests run commands in a real pseudo-terminal, created by `script` from util-linux, that has
// no size or whose output is stopped (Ctrl-S). They need the build, which `npm test` creates first.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { access, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { freePorts } from '../../../support/network/free-ports.js'
import { programCommand } from '../../../support/programs/program.js'
import { needsScript } from '../../../support/programs/system-programs.js'
import { eventually } from '../../../support/servers/cluster.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const ctrlS = '\x13'

const server = suiteServer()
const tsctl = createTsctl({ server })
const dir = suiteDir()

/** Runs a shell command line in a pseudo-terminal. `$T` expands to the tsctl command. */
function runInTerminal(line: string) {
  const env = {
    PATH: process.env.PATH,
    DIR: dir,
    SHELL: '/bin/sh',
    ETCDCTL_ENDPOINTS: server.endpoint,
  }
  const command = line.replaceAll('$T', programCommand)
  const child = spawn('script', ['-qec', command, '/dev/null'], { env })
  let shown = ''
  child.stdout.on('data', (chunk) => {
    shown += chunk
  })
  const ended = once(child, 'close').then(([code]) => ({ code, shown }))
  return { child, ended, shown: () => shown }
}

describe('in a terminal', needsScript, () => {
  test.each(['cols 0 rows 0', 'cols 1 rows 1'])(
    'saves a snapshot with the size %s',
    async (size) => {
      const file = `$DIR/${size.replaceAll(' ', '')}.db`
      const line = `stty ${size}; $T snapshot save ${file} && $T snapshot status ${file}`
      const { code, shown } = await runInTerminal(line).ended
      expect(code).toBe(0)
      expect(shown).toMatch(/^Snapshot saved at .*\.db\r\nServer version .*\r\n\w+, 0, 0, .*\r\n$/)
    },
  )

  test('after a typed password, the command of `lock` gets every line that is typed', async () => {
    const job = 'echo started; cat $DIR/gate; read line; echo "got $line"'
    const line = `mkfifo $DIR/gate; $T lock m --user ann -- sh -c '${job}'`
    const { child, ended, shown } = runInTerminal(line)
    const typeAfter = async (prompt: string, text: string): Promise<void> => {
      await eventually(prompt, async () => shown().includes(prompt) || undefined)
      child.stdin.write(text)
    }
    await typeAfter('Password:', 'secret\n')
    await typeAfter('started', 'one\n')
    await typeAfter('one', 'two\nthree\n')
    await writeFile(path.join(dir, 'gate'), '')
    expect(await ended).toMatchObject({ code: 0, shown: expect.stringContaining('got one') })
  })

  /** Runs a `get` that cannot connect in place of COMMAND. */
  async function runUnreachable(line: string, timeout: string) {
    const [port] = await freePorts(1)
    const get = `${programCommand()} get k --command-timeout ${timeout}`
    await writeFile(path.join(dir, `${port}.sh`), `ETCDCTL_ENDPOINTS=127.0.0.1:${port} exec ${get}`)
    return runInTerminal(`stty cols 80 rows 24; ${line.replace('COMMAND', `sh $DIR/${port}.sh`)}`)
  }

  // `sh -m` gives each command a process group, as an interactive shell does.
  test('a command in the foreground of a shell shows why it cannot connect', async () => {
    const { child, ended, shown } = await runUnreachable("sh -mc 'COMMAND; exit'; exit", '5m')
    await eventually('the progress line', async () => shown().includes('Waiting for') || undefined)
    child.stdin.write('\x03')
    expect((await ended).shown).toMatch(/Waiting for 127.0.0.1:\d+: connection refused/)
  })

  test.each([
    ["the group of the session's leader", 'COMMAND; exit'],
    ['a group that is not in the foreground', "sh -mc 'COMMAND & wait'; exit"],
  ])('a job in %s gets no progress line', async (_name, line) => {
    const { shown } = await (await runUnreachable(line, '2s')).ended
    expect([shown.includes('Error:'), shown.includes('Waiting for')]).toEqual([true, false])
  })

  test('saves a snapshot and releases a lock while output is stopped', async () => {
    const file = path.join(dir, 'stopped.db')
    const line = 'echo ready; read _; $T snapshot save $DIR/stopped.db & exec $T lock stopped'
    const { child, ended, shown } = runInTerminal(line)
    await eventually('the shell runs', async () => shown().includes('ready') || undefined)
    child.stdin.write(`\n${ctrlS}`)
    await eventually('the backup is there', async () => (await access(file)) ?? true)
    const isLockHeld = () =>
      tsctl('get stopped/ --prefix --keys-only').then(({ stdout }) => stdout.length > 0)
    await eventually('the lock is held', async () => (await isLockHeld()) || undefined)
    expect(shown()).not.toContain('stopped/')
    // `script` forwards the signal.
    child.kill('SIGTERM')
    await eventually('the lock is released', async () => !(await isLockHeld()) || undefined)
    await ended
  })
})
