// This module decides whether the result of a query may be shown as current.
import type { Methods } from '../model/protocol.js'
import { isJsonEqual, type QueryState } from './hooks.js'

/**
 * Returns the result of a query unless it is outdated. `useQuery` keeps a result after the next
 * request has failed, and while the request for new `params` is in flight.
 */
export function currentResult<Q extends keyof Methods>(
  query: QueryState<Q>,
  params = query.params,
): QueryState<Q>['result'] {
  return query.error === undefined && isJsonEqual(query.params, params) ? query.result : undefined
}
