// This module declares the flags that depend on the name under which the CLI was invoked.

import type { ArgsDeclarer } from '../arguments/declaration.js'
import { parseGoDurationMs } from '../arguments/flag-values.js'
import type { ProgramName } from '../arguments/program.js'

/**
 * Returns a function that declares the flags that all commands of a program accept in addition to
 * the global flags. Only etcdutl has such a flag.
 */
export const declareProgramFlags =
  (name: ProgramName): ArgsDeclarer =>
  (command) => {
    if (name !== 'etcdutl') return command
    const description = 'time to wait for a locked data directory (0 means no limit)'
    const option = command.createOption('--timeout <duration>', description)
    command.addOption(option.default(10_000, '10s').argParser(parseGoDurationMs))
    return command
  }
