// This module checks that a destination can take over the keys of Kubernetes, whose clients resume
// their watches at a revision of the source. Only a destination that is compacted beyond that
// revision tells them to list again. Any other sends them nothing, or unrelated events.

import { prefixRange } from '../../protocol/etcd/key-range.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { belongsToKubernetes, wellKnownRoots } from '../kubernetes/recognize.js'
import { fetchHeader } from './comparison.js'
import type { Mirror, MirrorSettings, Side } from './mirror.js'
import type { RevisionGap } from './state.js'

/** The number of values that are read to recognize an API server with its own --etcd-prefix. */
const sampledKeyCount = 10

type GapDeps = Pick<Mirror, 'call' | 'destination' | 'settings'>

/** `keysIn` is the side whose keys are examined, because the copy may not have them yet. */
export async function findRevisionGap(
  deps: GapDeps,
  { keysIn, sourceRevision }: { keysIn: Side; sourceRevision: number },
): Promise<RevisionGap | undefined> {
  const { destination, call } = deps
  if (!(await hasKubernetesKeys(deps, keysIn))) return undefined
  const { key } = destination.watchRange
  try {
    await destination.connection.kv.range(
      { key, count_only: true, revision: String(sourceRevision) },
      call,
    )
  } catch (error) {
    if (isEtcdError(error, 'compacted')) return undefined
    if (!isEtcdError(error, 'futureRevision')) throw error
  }
  return { sourceRevision, destinationRevision: (await fetchHeader(deps, destination)).revision }
}

/** A renamed copy of objects is an archive, unless it is where an API server would read it. */
const keepsNames = (settings: MirrorSettings): boolean =>
  settings.sourcePrefix === settings.destinationPrefix

async function hasKubernetesKeys(
  { call, destination, settings }: GapDeps,
  side: Side,
): Promise<boolean> {
  const roots = wellKnownRoots
    .map((root) => Buffer.from(`${root}/`))
    .filter((root) => side.includes(root))
  for (const range of [...roots.map((root) => prefixRange(root)), ...side.ranges]) {
    // kine refuses a limit in the request for a single key.
    const request = range.range_end.length > 0 ? { ...range, limit: `${sampledKeyCount}` } : range
    for (const { key, value } of (await side.connection.kv.range(request, call)).kvs) {
      const copyKey = destination.keyOf(key.subarray(side.prefix.length))
      if (belongsToKubernetes(copyKey, keepsNames(settings) ? value : undefined)) return true
    }
  }
  return false
}
