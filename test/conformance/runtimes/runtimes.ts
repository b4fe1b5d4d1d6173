// This module runs a scenario with the built program on Node and, if TSCTL_BINARY is set, with the
// single executable too. The two results must be equal.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { testDir } from '../../support/disks/test-dirs.js'
import { binary, nodeScript } from '../../support/programs/program.js'
import { needsBash, needsScript } from '../../support/programs/system-programs.js'
import { needsLinux, skipWhen } from '../../support/runner/skipping.js'

export const needsExecutable = skipWhen(
  binary === undefined,
  'TSCTL_BINARY names no single executable',
)

/** The options of a test whose script uses Linux and a terminal. */
export const needsLinuxShell = { ...needsBash, ...needsScript, ...needsLinux }

export type Runtime = 'node' | 'executable'

export const runtimes: readonly Runtime[] = binary === undefined ? ['node'] : ['node', 'executable']

/** Returns the result that all runtimes have in common, and fails if they differ. */
export async function onEachRuntime<T>(scenario: (runtime: Runtime) => Promise<T>): Promise<T> {
  const onNode = await scenario('node')
  if (binary !== undefined) expect(await scenario('executable'), 'the executable').toEqual(onNode)
  return onNode
}

/**
 * Starts a bash script in an empty folder and a session of its own, with `tsctl` and `etcd` on the
 * PATH. All of its processes are killed after the test.
 */
export function startScript(runtime: Runtime, script: string, env: Record<string, string> = {}) {
  const home = testDir()
  const [bin, cwd] = [path.join(home, 'bin'), path.join(home, 'work')]
  for (const folder of [bin, cwd]) mkdirSync(folder)
  const program = runtime === 'node' ? nodeScript : (binary ?? '')
  for (const name of ['tsctl', 'etcd']) symlinkSync(program, path.join(bin, name))
  const PATH = [bin, path.dirname(process.execPath), process.env.PATH].join(':')
  const child = spawn('bash', ['--norc', '-c', `ulimit -c 0\n${script}`], {
    cwd,
    // Bun must not send a report if a signal such as SIGSEGV ends it.
    env: { PATH, HOME: home, SHELL: '/bin/bash', NO_COLOR: '1', DO_NOT_TRACK: '1', ...env },
    detached: true,
  })
  const output = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('latin1').on('data', (text: string) => {
      output[name] += text
    })
  onTestFinished(() => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL')
    } catch {
      // Every process has ended already.
    }
  })
  const closed = once(child, 'close')
  return {
    child,
    output,
    exited: once(child, 'exit').then(([code, signal]) => signal ?? code),
    finished: closed.then(([code]) => ({ code, ...output })),
    async waitForOutput(text: string): Promise<void> {
      const fail = closed.then(() => output.stdout.includes(text) || expect.fail(output.stderr))
      fail.catch(() => undefined)
      while (!output.stdout.includes(text)) await Promise.race([once(child.stdout, 'data'), fail])
    },
  }
}

export function runScript(runtime: Runtime, script: string, env: Record<string, string> = {}) {
  const { child, finished } = startScript(runtime, script, env)
  child.stdin.end()
  return finished
}
