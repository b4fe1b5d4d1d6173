// Tests which processes a `ProcessTree` finds and how it ends them, on injected processes, and that
// the real processes can be listed with and without /proc.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { listProcesses, type ProcessInfo } from '../../../src/platform/process/process-list.js'
import { type ProcessControl, ProcessTree } from '../../../src/platform/process/process-tree.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { isWindows, usePlatform } from '../../support/programs/other-systems.js'
import { needsPs } from '../../support/programs/system-programs.js'

/** We are process 5. Our child 10 has the child 11 and the grandchild 12. 20 is unrelated. */
function fakeProcesses(
  platform: NodeJS.Platform,
  { ignoresTerm = 0, hasTools = true, scanMs = 0 } = {},
) {
  const processes = new Map<number, ProcessInfo>()
  function set(pid: number, parent: number, fields: Partial<ProcessInfo> = {}): void {
    const defaults = { group: 5, session: 5, startTime: '1', hasMarker: false }
    processes.set(pid, { pid, parent, ...defaults, ...fields })
  }
  set(5, 1)
  set(10, 5)
  set(11, 10)
  set(12, 11)
  set(20, 1)
  const calls: string[] = []
  const control: ProcessControl = {
    platform,
    ownPid: 5,
    async list() {
      if (scanMs > 0) clock.advance(scanMs)
      return hasTools ? [...processes.values()] : undefined
    },
    exists: (pid) => processes.has(pid),
    kill(pid, signal) {
      if (processes.has(pid)) calls.push(`${signal} ${pid}`)
      if (pid !== ignoresTerm || signal === 'SIGKILL') processes.delete(pid)
    },
    async runTool(file, args) {
      calls.push([file, ...args].join(' '))
      return hasTools ? '' : undefined
    },
  }
  const clock = createManualClock()
  const root = { pid: 10, isRunning: () => processes.get(10)?.parent === 5 }
  const tree = new ProcessTree({ root, marker: 'marker', clock }, control)
  /** Terminates the tree, and returns how long that took. */
  async function terminate(whileWaiting = () => {}): Promise<number> {
    const ended = tree.terminate(2000).then(() => true)
    while (!(await Promise.race([ended, clock.waitForTimer()]))) {
      whileWaiting()
      clock.advance(50)
    }
    return clock.now()
  }
  const scan = async () => (await tree.scan()).map(({ pid }) => pid).sort()
  return { processes, set, calls, scan, terminate }
}

test.each([
  ['an orphan with the marker', 1, { hasMarker: true }, true],
  ['an orphan without the marker', 1, {}, false],
  ['an orphan in the session of the child', 1, { hasMarker: true, session: 10 }, true],
  ['a descendant in its own session', 12, { session: 30 }, true],
  ['a daemon', 1, { hasMarker: true, session: 30 }, false],
])('%s, whose parent is %i (%j), is a member: %s', async (_what, parent, fields, isMember) => {
  const { set, scan } = fakeProcesses('linux')
  set(30, parent, fields)
  expect(await scan()).toEqual(isMember ? [10, 11, 12, 30] : [10, 11, 12])
})

test('remembers an orphan, but not a daemon or a later process with the same ID', async () => {
  const { set, scan } = fakeProcesses('linux')
  set(13, 10)
  await scan()
  set(10, 1, { startTime: '2' })
  set(11, 1, { startTime: '2' })
  set(12, 1)
  set(13, 1, { session: 13 })
  expect(await scan()).toEqual([12])
})

test('does not wait for the grace period if all members exit after SIGTERM', async () => {
  const { calls, terminate } = fakeProcesses('linux')
  expect(await terminate()).toBe(100)
  expect(calls).toEqual(['SIGTERM 10', 'SIGTERM 11', 'SIGTERM 12'])
})

test('keeps waiting while new processes appear whose environment cannot be read', async () => {
  const { processes, set, terminate } = fakeProcesses('linux')
  let pid = 30
  const elapsedMs = await terminate(() => {
    processes.delete(pid)
    if (++pid <= 40) set(pid, 1, { hasMarker: undefined })
  })
  expect(elapsedMs).toBe(600)
})

test('kills an orphan that ignores SIGTERM, and the child that it started since', async () => {
  const { set, calls, terminate } = fakeProcesses('linux', { ignoresTerm: 12 })
  const elapsedMs = await terminate(() => {
    if (calls.length > 3) return
    set(12, 1, { session: 12 })
    set(13, 12, { session: 12 })
  })
  expect([elapsedMs, calls.slice(3)]).toEqual([2050, ['SIGKILL 12', 'SIGKILL 13']])
})

test('sends SIGKILL even if one scan outlasts both the grace period and the wait', async () => {
  const { calls, terminate } = fakeProcesses('linux', { ignoresTerm: 12, scanMs: 1600 })
  await terminate()
  expect(calls.slice(3)).toEqual(['SIGKILL 12'])
})

test.each([
  ['win32', true, ['taskkill /PID 10 /T /F']],
  ['win32', false, ['taskkill /PID 10 /T /F', 'SIGKILL 10']],
  ['darwin', false, ['SIGTERM 10', 'SIGKILL 10']],
] as const)('on %s (system tools work: %s) it calls %j', async (platform, hasTools, expected) => {
  const { calls, terminate } = fakeProcesses(platform, { hasTools, ignoresTerm: 10 })
  await terminate()
  expect(calls).toEqual(expected)
})

test.for(['linux', 'darwin'] as const)(
  'lists the real processes as on %s',
  async (platform, { skip }) => {
    skip(isWindows, 'on Windows, taskkill finds the descendants itself')
    skip(platform === 'linux' && process.platform !== 'linux', 'this system has no /proc')
    skip(platform === 'darwin' && needsPs.skip === true, needsPs.meta?.skipReason)
    // Only the `ps` of macOS has the option that shows the environment.
    const hasMarker = platform === process.platform
    usePlatform(platform)
    const script = 'console.log(); process.stdin.resume()'
    const child = spawn(process.execPath, ['-e', script], { env: { JOB: '5eed5eed' } })
    onTestFinished(() => void child.kill())
    await once(child.stdout, 'data')
    const processes = await listProcesses({ pid: child.pid ?? 0, marker: '5eed5eed' })
    const find = (wanted: number | undefined) => processes?.find(({ pid }) => pid === wanted)
    const own = find(process.pid)
    expect(own).toMatchObject({ parent: process.ppid, hasMarker: false })
    expect(find(child.pid)).toMatchObject({ parent: process.pid, group: own?.group, hasMarker })
  },
)
