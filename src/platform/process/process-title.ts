// This module sets what the process list shows for this process on Node. The single executable uses
// process-title-bun.ts.
import { writeFileSync } from 'node:fs'
import path from 'node:path'

/**
 * Shows `maskedLine`, if set, instead of the command line. The process is also named after its
 * script, so that `pkill etcdctl` and `pgrep -f '^etcd'` find it among the other Node processes.
 */
export function setProcessTitle(maskedLine: string | undefined): void {
  const [, script = 'tsctl', ...args] = process.argv
  const name = path.basename(script, '.js')
  const title = maskedLine ?? (name === 'etcd' ? [name, ...args].join(' ') : undefined)
  if (title !== undefined) process.title = title
  if (process.platform !== 'linux') return
  try {
    writeFileSync('/proc/self/comm', name) // Setting the title overwrites this name.
  } catch {
    // The process keeps the name `node`.
  }
}
