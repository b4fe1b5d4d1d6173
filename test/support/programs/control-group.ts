// This module creates a Linux control group (cgroup) that limits the memory of a test's servers, as
// a container would. Only root can create one, and not in every container.
import { mkdirSync, rmdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'

export interface ControlGroup extends Disposable {
  /** A process joins the group by writing its PID to this file. */
  readonly processesFile: string
}

/** The root directory and the memory limit file of cgroup v1 and v2. */
const cgroupVersions = [
  { root: '/sys/fs/cgroup/memory', limitFile: 'memory.limit_in_bytes' },
  { root: '/sys/fs/cgroup', limitFile: 'memory.max' },
]

/**
 * Creates a group with a memory limit, or returns undefined if the machine does not allow it.
 * Dispose of it only after its processes have exited.
 */
export function createMemoryGroup(bytes: number): ControlGroup | undefined {
  for (const { root, limitFile } of cgroupVersions) {
    const dir = path.join(root, `tsctl-test-${process.pid}-${bytes}`)
    try {
      mkdirSync(dir)
    } catch {
      continue
    }
    const remove = () => rmdirSync(dir)
    try {
      writeFileSync(path.join(dir, limitFile), String(bytes), { flag: 'r+' })
      return { processesFile: path.join(dir, 'cgroup.procs'), [Symbol.dispose]: remove }
    } catch {
      remove()
    }
  }
  return undefined
}
