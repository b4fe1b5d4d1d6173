// The `useDeletedKeys` hook loads the deleted keys of the current directory, and reloads them after
// a live update that affects them and after each of the user's own writes.
import { useEffect, useRef, useState } from 'preact/hooks'
import { affectsDeletedList } from '../model/history/deleted-view.js'
import { resultFor } from './current-result.js'
import { type AppState, type QueryState, useQuery } from './hooks.js'

export function useDeletedKeys({
  route,
  liveUpdate,
  sessionInfo,
  isReady,
  writes,
}: Pick<
  AppState,
  'route' | 'liveUpdate' | 'sessionInfo' | 'isReady' | 'writes'
>): QueryState<'deleted'> {
  const { in: prefix, showsDeleted = false } = route
  // The history of a file can be slow to read, so it is searched only on request.
  const isWanted = showsDeleted || (isReady && sessionInfo.kind === 'cluster')
  const params = isWanted ? { prefix, isRecent: !showsDeleted } : undefined
  const [reloadCount, setReloadCount] = useState(0)
  const query = useQuery('deleted', params, reloadCount + writes.length)
  const list = resultFor(query, params)
  /** The revision of the last update that has affected the list. */
  const [changeRevision, setChangeRevision] = useState(0)
  useEffect(() => {
    if (liveUpdate !== undefined && affectsDeletedList(liveUpdate, { prefix, list })) {
      setChangeRevision(liveUpdate.revision)
    }
  }, [liveUpdate])
  const restoreCount = useRef(liveUpdate?.restoreCount)
  const isStale =
    list !== undefined &&
    (list.revision < changeRevision || restoreCount.current !== liveUpdate?.restoreCount)
  useEffect(() => {
    if (!isStale) return undefined
    const timer = setTimeout(() => {
      restoreCount.current = liveUpdate?.restoreCount
      setReloadCount((count) => count + 1)
    }, list.reloadDelayMs)
    return () => clearTimeout(timer)
  }, [isStale, list])
  return { ...query, result: list }
}
