// A command declares its `origin`: whether etcdctl or etcdutl has it too, and with which flags.
// This module decides from that mark whether a line must behave as it does in that program.

import { findFormat } from '../output/format-traits.js'
import type { ParsedArgs } from './arguments/parse.js'
import type { ProgramName } from './arguments/program.js'
import { etcdctlGlobalFlags } from './flags/global-flags.js'

export interface Origin {
  readonly program: 'etcdctl' | 'etcdutl'
  /** The names of the command's own flags in that program. All others are tsctl's. */
  readonly flags: readonly string[]
}

/** Marks a command of etcdctl 3.7. */
export const etcdctl = (...flags: string[]): Origin => ({ program: 'etcdctl', flags })

/** Marks a command of etcdutl, which etcdctl had in earlier releases. */
export const etcdutl = (...flags: string[]): Origin => ({ program: 'etcdutl', flags })

/** Returns whether the program whose name tsctl has been given would accept the line. */
export function isLineOfOriginal(
  program: ProgramName,
  origin: Origin | undefined,
  { explicitFlags, values: { writeOut = 'simple' } }: ParsedArgs,
): boolean {
  if (program !== 'etcdctl') return program !== 'tsctl'
  const format = findFormat(String(writeOut))
  if (origin === undefined || (format.isKnown && !format.isInEtcdctl)) return false
  // --strict=false only overrides TSCTL_STRICT.
  const accepted = [...origin.flags, ...etcdctlGlobalFlags.map((it) => it.name), 'help', 'strict']
  return [...explicitFlags].every((name) => accepted.includes(name))
}
