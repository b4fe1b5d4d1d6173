// `useQuery` keeps its previous result until the next one arrives, and after a request has failed.
// This module keeps such a result from being shown as that of another key, or as current.
import type { Methods } from '../model/protocol.js'
import { isJsonEqual, type QueryState } from './hooks.js'

/** Returns the result of `query` only if it was requested with `params`. */
export const resultFor = <Q extends keyof Methods>(
  query: QueryState<Q>,
  params: Methods[Q]['params'] | undefined,
): QueryState<Q>['result'] => (isJsonEqual(query.params, params) ? query.result : undefined)

/** Like `resultFor`, for figures that no live state covers: a failed request removes them. */
export const currentResult = <Q extends keyof Methods>(
  query: QueryState<Q>,
  params = query.params,
): QueryState<Q>['result'] => (query.error === undefined ? resultFor(query, params) : undefined)
