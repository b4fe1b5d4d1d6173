// This module implements `defrag --min-free`, which skips the members whose database file has too
// little free space to be worth the pause of a defragmentation.

import { alarmsIn } from '../../../health/member-status.js'
import { errorMessage } from '../../../platform/error-message.js'
import type { StatusResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { CommandContext } from '../../command.js'
import { ValueError } from '../../command-line/arguments/flag-values.js'
import { parseSizeBytes } from '../../command-line/flags/size-flag.js'
import { humanSize } from '../../output/text/numbers.js'
import { type EndpointTarget, isFatalError, withEndpoint } from '../../runtime/cluster/endpoints.js'
import { memberTimeoutMs } from '../../runtime/cluster/member-timeout.js'
import { statusTimeout } from './timeouts.js'

/** The free space that a database file must have. `text` is the value as the user wrote it. */
export type MinFree = { readonly text: string } & (
  | { readonly percent: number }
  | { readonly bytes: number }
)

/** A bare number is rejected, because `40` is more likely a forgotten `%` than 40 bytes. */
export function parseMinFree(text: string): MinFree {
  if (/^\d+(\.\d+)?%$/.test(text)) {
    const percent = Number.parseFloat(text)
    if (percent >= 100) throw new ValueError('must be below 100%')
    return { text, percent }
  }
  try {
    if (/[a-z]$/i.test(text)) return { text, bytes: parseSizeBytes(text) }
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
  }
  throw new ValueError('must be a percentage or a size with a unit, such as 40% or 500MB')
}

export interface Threshold {
  readonly minFree: MinFree
  /** Whether --compact has just run. */
  readonly isAfterCompaction: boolean
}

interface Candidate {
  /** The member's name or endpoint, for messages. */
  readonly name: string
  readonly status: StatusResponse | undefined
}

/**
 * Returns whether to defragment a member, and reports it if it is skipped. A member is skipped only
 * if its sizes are known, so that a missing measurement cannot let a database fill up.
 */
export function shouldDefragment(
  ctx: CommandContext,
  { name, status }: Candidate,
  { minFree, isAfterCompaction }: Threshold,
): boolean {
  const sizeBytes = Number(status?.dbSize ?? 0)
  const inUseBytes = Number(status?.dbSizeInUse ?? 0)
  if (sizeBytes <= 0 || inUseBytes <= 0) {
    warnUnmeasured(ctx, name, 'the server does not report it')
    return true
  }
  // The two sizes are not read atomically, so the size in use may be the larger one.
  const freeBytes = Math.max(0, sizeBytes - inUseBytes)
  const percent = (100 * freeBytes) / sizeBytes
  if ('percent' in minFree ? percent >= minFree.percent : freeBytes >= minFree.bytes) return true
  // etcd 3.4 counts the pages of a compaction as free only after further writes.
  if (status !== undefined && alarmsIn(status).some(({ type }) => type === 'NOSPACE')) {
    warnUnmeasured(ctx, name, 'etcd does not update it during a NOSPACE alarm')
    return true
  }
  const mayBeStale = status?.version.startsWith('3.4.')
  if (mayBeStale && isAfterCompaction && ('percent' in minFree || sizeBytes >= minFree.bytes)) {
    warnUnmeasured(ctx, name, 'etcd 3.4 does not report yet what the compaction has freed')
    return true
  }
  const caveat = mayBeStale ? '; etcd 3.4 updates this figure only after further writes' : ''
  // Rounding up would print "40%" for a member that is below 40%.
  const figures = `${humanSize(freeBytes)} of ${humanSize(sizeBytes)} (${Math.floor(percent)}%)`
  const reason = `${figures} is free, less than --min-free ${minFree.text}`
  ctx.hint(`Skipped ${name}: ${reason}${caveat}`)
  return false
}

/** Like `shouldDefragment`, but requests the status from `target` first. */
export async function shouldDefragmentEndpoint(
  ctx: CommandContext,
  target: EndpointTarget,
  threshold: Threshold,
): Promise<boolean> {
  const { endpoint } = target
  let status: StatusResponse
  try {
    const callOptions = { deadlineMs: memberTimeoutMs(ctx, statusTimeout(ctx)) }
    status = await withEndpoint(ctx, target, ({ maintenance }) => maintenance.status(callOptions))
  } catch (error) {
    if (isFatalError(error)) throw error
    warnUnmeasured(ctx, endpoint, errorMessage(error))
    return true
  }
  return shouldDefragment(ctx, { name: endpoint, status }, threshold)
}

function warnUnmeasured(ctx: CommandContext, name: string, reason: string): void {
  ctx.warning(`Warning: the free space of ${name} is unknown (${reason}); defragmenting it anyway`)
}
