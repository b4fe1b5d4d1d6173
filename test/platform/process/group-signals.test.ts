// Tests the detector on a real shell. A signal for that shell stands for one for the whole group.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { expect, test } from 'vitest'
import { startGroupSignalDetector } from '../../../src/platform/process/group-signals.js'
import { spawn } from '../../../src/platform/process/spawn.js'
import { needsLinux } from '../../support/runner/skipping.js'

function start() {
  const shells: ChildProcess[] = []
  const detector = startGroupSignalDetector((...args) => {
    const shell = spawn(...args)
    shells.push(shell)
    return shell
  })
  /** Signals the newest shell, and resolves when it has exited. */
  function kill(signal: NodeJS.Signals): Promise<unknown> {
    const shell = shells.at(-1) as ChildProcess
    shell.kill(signal)
    return once(shell, 'exit')
  }
  return { detector, shells, kill, [Symbol.dispose]: () => detector.stop() }
}

test('serves all queries with one shell, which exits after stop()', needsLinux, async () => {
  const { detector, shells } = start()
  for (let i = 0; i < 3; i++) {
    detector.reset()
    expect(await detector.wasSignaled()).toBe(false)
  }
  detector.stop()
  expect(await Promise.all(shells.map((shell) => once(shell, 'exit')))).toEqual([[0, null]])
})

test.for([
  ['SIGHUP', true],
  ['SIGINT', true],
  ['SIGQUIT', true],
  ['SIGUSR1', undefined],
] as const)('reports each %s once, as %s', needsLinux, async ([signal, expected]) => {
  using started = start()
  const { detector, kill } = started
  // The query comes first before the shell has exited, and then after that.
  for (const waitsForExit of [false, true]) {
    expect(await detector.wasSignaled()).toBe(false)
    const exited = kill(signal)
    if (waitsForExit) await exited
    expect(await detector.wasSignaled()).toBe(expected)
  }
})

test('forgets an earlier signal in reset()', needsLinux, async () => {
  using started = start()
  await started.kill('SIGHUP')
  started.detector.reset()
  expect(await started.detector.wasSignaled()).toBe(false)
})
