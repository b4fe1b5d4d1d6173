// This module suggests --stream after a `get` has timed out, if the members would accept the same
// request as a stream. They then send the first keys while they read the next ones.

import type { Observation } from '../../connection/diagnosis/diagnosis.js'
import { failedCallOf } from '../../connection/errors.js'
import type { MemberView } from '../../health/cluster-view.js'
import { type DeepPartial, RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import { compareVersions } from '../../protocol/etcd/version-numbers.js'

/** The response to a request with this limit or a lower one is taken to be small. */
const smallLimit = 1000

function mayBeLarge({ range_end, count_only, limit }: DeepPartial<RangeRequest>): boolean {
  const keysMax = Number(limit ?? 0) || Number.POSITIVE_INFINITY
  return (range_end?.length ?? 0) > 0 && !count_only && keysMax > smallLimit
}

/** RangeStream supports neither sorting nor revision filters. */
const isStreamable = (request: DeepPartial<RangeRequest>): boolean =>
  [
    request.sort_order,
    request.sort_target,
    request.min_create_revision,
    request.max_create_revision,
    request.min_mod_revision,
    request.max_mod_revision,
  ].every((field) => Number(field ?? 0) === 0)

export function withStreamNote(
  observation: Observation,
  error: unknown,
  members: readonly MemberView[],
): Observation {
  const call = error instanceof Error ? failedCallOf(error) : undefined
  const request = call?.path.endsWith('/Range') && RangeRequest.decode(call.request)
  if (!request || !mayBeLarge(request) || !isStreamable(request)) return observation
  const versions = members.flatMap(({ result }) => result?.status.version ?? [])
  if (versions.length === 0 || !versions.every(hasRangeStream)) return observation
  const note = 'if the range is large, add --stream and a longer timeout'
  return { ...observation, facts: { ...observation.facts, note } }
}

const hasRangeStream = (version: string): boolean => compareVersions(version, '3.7') >= 0
