// This module formats what an operator must know before applying an export of Kubernetes objects:
// what is left out, what will run again, and what each claim needs to get its volume back.
import { isThirdPartyKind } from '../../../data/kubernetes/kinds.js'
import type { ObjectSummary, Selection } from '../../../data/kubernetes/selection.js'
import {
  type BoundClaim,
  freeVolumeArgs,
  retainVolumeArgs,
  type VolumeState,
} from '../../../data/kubernetes/volumes.js'
import { quoteForLocalShell } from '../../framework/suggested-command.js'

/** The number of names that are listed for a kind whose objects Kubernetes creates again. */
const listedNamesMax = 5

/**
 * Returns the lines that describe a selection. `areLastStates` is true if each object is the last
 * state of a deleted key, which is usually marked for deletion.
 */
export function describeSelection(
  { exported, recreated, finished }: Selection<ObjectSummary>,
  { areLastStates }: { areLastStates: boolean },
): string[] {
  const all = [...exported, ...recreated, ...finished]
  const hasOneNamespace = new Set(all.map(({ namespace }) => namespace).filter(Boolean)).size <= 1
  const section = (
    title: string,
    objects: readonly ObjectSummary[],
    namesMax = objects.length,
  ): string[] => {
    const namesByKind = new Map<string, string[]>()
    for (const { groupKind, namespace, name } of objects) {
      const names = namesByKind.get(groupKind) ?? []
      names.push(hasOneNamespace || namespace === '' ? name : `${namespace}/${name}`)
      namesByKind.set(groupKind, names)
    }
    const lines = [...namesByKind].map(([kind, names]) => {
      const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : ''
      return `  ${kind}: ${names.slice(0, namesMax).join(', ')}${more}`
    })
    return lines.length === 0 ? [] : [`${title}:`, ...lines]
  }
  const owned = exported.filter(({ controllerUid }) => controllerUid !== undefined)
  const running = exported.filter(
    ({ groupKind, isFinished }) => isFinished || groupKind === 'Job.batch',
  )
  const isCustom = ({ groupKind }: ObjectSummary): boolean => isThirdPartyKind(groupKind)
  const isCronRun = ({ controllerKind }: ObjectSummary): boolean =>
    controllerKind === 'CronJob.batch'
  return [
    ...section(
      'left out, because Kubernetes creates them as needed (--all keeps them)',
      recreated.filter((object) => !isCustom(object) && !isCronRun(object)),
      listedNamesMax,
    ),
    ...section(
      'left out, because an operator manages them; check that they return (--all keeps them)',
      recreated.filter(isCustom),
    ),
    ...section(
      'left out unfinished; their CronJob runs again only at its next time (--all keeps them)',
      recreated.filter(isCronRun),
    ),
    ...section(
      'left out, because they have finished and would run again (--all keeps them)',
      finished,
    ),
    ...section(
      'exported without their owner, whose controller may adopt or replace them',
      owned,
      listedNamesMax,
    ),
    ...section('exported, and will run from the beginning when applied', running),
    ...section(
      'exported during a rollout; all their Pods will start from the newest template',
      exported.filter(({ hasOutdatedPods, isPaused }) => hasOutdatedPods && !isPaused),
    ),
    ...section(
      'exported, although their own deletion had begun; delete them again if it was intended',
      areLastStates ? [] : exported.filter(({ isTerminating }) => isTerminating),
    ),
    ...section(
      'exported without their token; give the new one to the clients that have a copy',
      exported.filter(({ isAccountToken }) => isAccountToken),
    ),
    ...section(
      'server-side apply rejects control characters in these; use `kubectl create` for them',
      exported.filter(({ applyDefect }) => applyDefect === 'rejected'),
    ),
    ...section(
      'server-side apply turns U+0085 into a space in these; correct them with `kubectl replace`',
      exported.filter(({ applyDefect }) => applyDefect === 'changed'),
    ),
  ]
}

export interface ClaimedVolume {
  readonly claim: BoundClaim
  readonly state: VolumeState
}

/**
 * Returns the lines that say how the claims get their volumes. `areClaimsDeleted` is false if the
 * export shows only a moment at which the claims existed, and nothing that happened later.
 */
export function describeVolumes(
  volumes: readonly ClaimedVolume[],
  { areClaimsDeleted }: { areClaimsDeleted: boolean },
): string[] {
  const commands = volumes
    .filter(({ state }) => state.kind === 'held')
    .map(({ claim }) => `  ${formatKubectl(freeVolumeArgs(claim))}`)
  const title = areClaimsDeleted
    ? 'these volumes still refer to the deleted claims; free them, or the new claims stay Pending:'
    : 'if the claims have been deleted, free their volumes, or the new claims stay Pending:'
  return [
    ...volumes.flatMap((volume) => describeVolumeProblem(volume, { areClaimsDeleted })),
    ...(commands.length === 0 ? [] : [title, ...commands]),
  ]
}

function describeVolumeProblem(
  { claim, state }: ClaimedVolume,
  { areClaimsDeleted }: { areClaimsDeleted: boolean },
): string[] {
  const volume = `the volume ${claim.volumeName} of the claim ${claim.namespace}/${claim.name}`
  const remedy =
    'the claim stays Pending; for an empty volume, remove its volumeName before you apply it'
  switch (state.kind) {
    case 'free':
      return []
    case 'destroyed':
      return [
        `the data is lost: the reclaim policy ${state.policy} has destroyed ${volume}; ` +
          (state.policy === 'Recycle' ? 'the claim can only get an empty volume' : remedy),
      ]
    case 'missing':
      return [
        `${volume} was deleted, but its storage may remain; ` +
          'export that PersistentVolume with --deleted too',
      ]
    case 'taken':
      return [`${volume} now belongs to another claim, ${state.owner}; ${remedy}`]
    case 'held': {
      if (state.policy === 'Retain') return []
      if (state.policy === undefined) {
        return [
          `${volume} is not in the source; ` +
            'its data outlives the claim only with the reclaim policy Retain',
        ]
      }
      const risk = areClaimsDeleted
        ? 'its data is about to be destroyed'
        : 'deleting the claim destroys its data'
      return [
        `${volume} has the reclaim policy ${state.policy}, so ${risk}; ` +
          'if the volume still exists, keep it:',
        `  ${formatKubectl(retainVolumeArgs(claim))}`,
      ]
    }
  }
}

const formatKubectl = (args: readonly string[]): string =>
  ['kubectl', ...args].map(quoteForLocalShell).join(' ')
