// This module finds out how many files and sockets this process may have open.
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

let limitOfShell: { readonly value: number | undefined } | undefined

/** Returns undefined if the limit is unknown, as on Windows. */
export function readOpenFileLimit(): number | undefined {
  if (process.platform === 'linux') return readLimitFromProc()
  if (process.platform === 'win32') return undefined
  limitOfShell ??= { value: parseLowestLimit(printLimitsInShell()) }
  return limitOfShell.value
}

function readLimitFromProc(): number | undefined {
  try {
    const limits = readFileSync('/proc/self/limits', 'utf8')
    const [, softLimit] = /^Max open files\s+(\d+)/m.exec(limits) ?? []
    return softLimit === undefined ? undefined : Number(softLimit)
  } catch {
    return undefined
  }
}

/**
 * A child inherits the limit. Node reports it only through `process.report`, which may block on a
 * DNS lookup for each open socket. macOS also enforces a limit of its own, which is often lower.
 */
function printLimitsInShell(): string {
  const script = 'ulimit -n; /usr/sbin/sysctl -n kern.maxfilesperproc'
  return spawnSync('/bin/sh', ['-c', script], { env: {}, encoding: 'utf8' }).stdout ?? ''
}

/** Returns the lowest of the numbers in `text`, which has a number or `unlimited` on each line. */
export function parseLowestLimit(text: string): number | undefined {
  const limits = text.match(/^\d+$/gm)?.map(Number)
  return limits && Math.min(...limits)
}
