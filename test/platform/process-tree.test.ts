// Tests that `endProcessTree` ends every descendant, on injected processes, and that the real
// processes can be listed with and without /proc.
import { expect, test } from 'vitest'
import {
  endProcessTree,
  type ProcessControl,
  systemProcesses,
} from '../../src/platform/process-tree.js'
import { createManualClock } from '../support/manual-clock.js'
import { isWindows, usePlatform } from '../support/other-systems.js'

/** Process 10 has the child 11 and the grandchild 12. Process 20 is unrelated. */
function fakeProcesses(platform: NodeJS.Platform, { ignoresTerm = 0, hasTools = true } = {}) {
  const parents = new Map([
    [10, 1],
    [11, 10],
    [12, 11],
    [20, 1],
  ])
  const calls: string[] = []
  const control: ProcessControl = {
    platform,
    listParents: async () => (hasTools ? new Map(parents) : undefined),
    kill(pid, signal) {
      calls.push(`${signal} ${pid}`)
      if (pid !== ignoresTerm || signal === 'SIGKILL') parents.delete(pid)
    },
    async runTool(file, args) {
      calls.push([file, ...args].join(' '))
      return hasTools ? '' : undefined
    },
  }
  /** Ends the tree of process 10, and returns how long that took. */
  async function end(whileWaiting = () => {}): Promise<number> {
    const clock = createManualClock()
    const ended = endProcessTree(10, { clock, graceMs: 2000 }, control).then(() => true)
    while (!(await Promise.race([ended, clock.waitForTimer()]))) {
      whileWaiting()
      clock.advance(50)
    }
    return clock.now()
  }
  return { parents, calls, end }
}

test('returns as soon as all descendants have exited after SIGTERM', async () => {
  const { calls, end } = fakeProcesses('linux')
  expect(await end()).toBe(50)
  expect(calls).toEqual(['SIGTERM 10', 'SIGTERM 11', 'SIGTERM 12'])
})

test('kills an orphan that ignores SIGTERM, and the child that it started since', async () => {
  const { parents, calls, end } = fakeProcesses('linux', { ignoresTerm: 12 })
  expect(await end(() => parents.set(12, 1).set(13, 12))).toBe(2000)
  expect(calls.slice(3)).toEqual(['SIGKILL 12', 'SIGKILL 13'])
})

test.each([
  ['win32', true, ['taskkill /PID 10 /T /F']],
  ['win32', false, ['taskkill /PID 10 /T /F', 'SIGKILL 10']],
  ['darwin', false, ['SIGTERM 10', 'SIGKILL 10']],
] as const)('on %s (system tools work: %s) it calls %j', async (platform, hasTools, expected) => {
  const { calls, end } = fakeProcesses(platform, { hasTools })
  await end()
  expect(calls).toEqual(expected)
})

test.for(['linux', 'darwin'] as const)(
  'lists the real processes as on %s',
  async (platform, { skip }) => {
    skip(isWindows, 'on Windows, taskkill finds the descendants itself')
    skip(platform === 'linux' && process.platform !== 'linux', 'this system has no /proc')
    usePlatform(platform)
    expect((await systemProcesses.listParents())?.get(process.pid)).toBe(process.ppid)
  },
)
