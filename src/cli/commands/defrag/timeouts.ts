// This module has the time limits of `defrag`.

import type { CallOptions } from '../../../connection/contracts/calls.js'
import type { CommandContext } from '../../command.js'
import { shortTimeoutMs } from '../../runtime/cluster/connect-options.js'
import type { MemberTimeout } from '../../runtime/cluster/member-timeout.js'

/** --command-timeout is for the defragmentation, and may be many minutes. */
export const statusTimeout = ({ globals }: CommandContext): MemberTimeout => ({
  timeoutMs: shortTimeoutMs(globals),
  ignoresCommandTimeout: true,
})

/**
 * --rolling has no deadline by default: the server keeps working after a timeout, and the next step
 * must not start meanwhile.
 */
export const rollingCallOptions = ({ globals }: CommandContext): CallOptions =>
  globals.isCommandTimeoutSet ? { deadlineMs: globals.commandTimeoutMs } : {}
