// This module formats the commands that restore the exported objects, in the order in which they
// are run. `undo-steps.ts` has those for the objects that exist. The commands that are the same for
// every export are in docs/guides/kubernetes.md instead.

import { definitionKind } from '../../../../../data/kubernetes/kinds.js'
import { getApplyRank } from '../../../../../data/kubernetes/manifest/apply-order.js'
import { isCustomKind } from '../../../../../data/kubernetes/manifest/built-in-kinds.js'
import {
  applyArgs,
  restoreManager,
} from '../../../../../data/kubernetes/manifest/field-ownership.js'
import type { Notice } from '../../../../output/notice.js'
import { localShell, quoteForLocalShell } from '../../../../runtime/suggested/suggested-command.js'
import type { ManifestExportOptions } from '../options.js'
import type { Candidate } from '../read/candidates.js'
import type { Comparisons, Difference, Presence } from '../read/present-state.js'
import { patchLine, pipeLine } from './kubectl-commands.js'
import {
  countObjects,
  createSectionFormatter,
  formatObjectName,
  step,
  type VolumeAdvice,
  warning,
} from './notes.js'
import type { SuggestedExports } from './suggested-exports.js'
import { describeChangedMetadata, describeUndoSteps } from './undo-steps.js'

export interface RestorePlan {
  /** The selected objects, including those that are not written because they exist. */
  readonly objects: readonly Candidate[]
  /** It is undefined if the present state of the cluster is not known, or is what is exported. */
  readonly comparisons: Comparisons | undefined
  readonly differences: ReadonlyMap<Candidate, Difference>
  /** Whether the export is the present state of a cluster, which needs no restoring. */
  readonly isPresentState: boolean
  /** Whether the objects that exist are not written. */
  readonly omitsExisting: boolean
  readonly volumes: VolumeAdvice
  readonly exports: SuggestedExports
  readonly options: ManifestExportOptions
}

export function describeNextSteps(plan: RestorePlan): Notice[] {
  const { objects, comparisons, volumes, options } = plan
  if (objects.length === 0) return []
  if (plan.isPresentState) return [...volumes.warnings, ...describeApplyDefects(plan)]
  const followUps = [
    ...describeApplyDefects(plan),
    ...describeCustomResources(plan),
    ...describeOwners(plan),
    ...describeManagers(plan),
    ...volumes.steps,
  ]
  const remarks = [
    ...describeComparison(plan),
    ...describeChangedMetadata(plan.differences),
    ...describeLastApplied(plan),
    ...volumes.warnings,
  ]
  if (comparisons === undefined) return [...remarks, ...followUps]
  const steps = [...describeUndoCommands(plan), ...describeApplyCommands(plan), ...followUps]
  // A user who asks for deleted objects knows that they are missing and have to be applied.
  const isOnlyApplied =
    options.deleted !== undefined &&
    followUps.length === 0 &&
    withPresence(plan, 'missing').length === objects.length
  return isOnlyApplied ? remarks : [...remarks, ...numberSteps(steps)]
}

/** Numbers the steps, if there are several. */
const numberSteps = (steps: readonly Notice[]): readonly Notice[] =>
  steps.length < 2
    ? steps
    : steps.map(({ kind, text }, index) => ({ kind, text: `step ${index + 1}: ${text}` }))

/** Reports a comparison with the cluster if it changes the export, or leaves nothing to restore. */
function describeComparison(plan: RestorePlan): Notice[] {
  const { objects, comparisons, omitsExisting } = plan
  if (comparisons === undefined) {
    const text = 'the export was not compared with a cluster, so it includes objects that exist'
    return omitsExisting ? [warning(text)] : []
  }
  const count = withPresence(plan, 'unchanged').length
  if (count === 0 || !(omitsExisting || count === objects.length)) return []
  const text = `${countObjects(count)} unchanged in the cluster${treatmentOf(plan)}`
  return [{ kind: 'hint', text }]
}

const treatmentOf = ({ omitsExisting }: RestorePlan): string =>
  omitsExisting ? ' (left out of this export)' : ''

const withPresence = ({ objects, comparisons }: RestorePlan, presence: Presence): Candidate[] =>
  objects.filter((object) => (comparisons?.get(object)?.presence ?? 'missing') === presence)

/** The whole export is not applied if that would also change objects that exist. */
const isAppliedWhole = ({ differences, omitsExisting }: RestorePlan): boolean =>
  omitsExisting || differences.size === 0

function describeUndoCommands(plan: RestorePlan): Notice[] {
  const { objects, differences, exports } = plan
  const treatment = treatmentOf(plan)
  return [
    ...createSectionFormatter(objects)(
      `these objects are still being deleted${treatment}; wait until they are gone, ` +
        'then repeat this export for the command that restores them',
      withPresence(plan, 'terminating'),
    ),
    ...describeUndoSteps(differences, { exports, treatment }),
  ]
}

function describeApplyCommands(plan: RestorePlan): Notice[] {
  const { exports, options } = plan
  const missing = withPresence(plan, 'missing').filter(
    ({ applyDefect }) => applyDefect?.effect !== 'rejected',
  )
  if (missing.length === 0) return []
  const wholeLine =
    options.folder === undefined
      ? pipeLine(exports.whole(), applyArgs)
      : `  kubectl ${applyArgs} -f ${quoteForLocalShell(options.folder)}`
  const lines = isAppliedWhole(plan)
    ? [wholeLine]
    : missing
        .toSorted((a, b) => getApplyRank(a.groupKind) - getApplyRank(b.groupKind))
        .map(({ key }) => pipeLine(exports.single(key), applyArgs))
  return step(`${countObjects(missing.length)} not in the cluster; to restore:`, lines)
}

function describeApplyDefects(plan: RestorePlan): Notice[] {
  const toCreate = [...withPresence(plan, 'missing'), ...withPresence(plan, 'terminating')]
  return toCreate.flatMap((object) => {
    if (object.applyDefect === undefined) return []
    const { effect, cause } = object.applyDefect
    const subject = `${object.groupKind} ${formatObjectName(object)} (${cause})`
    const command = plan.exports.single(object.key)
    return effect === 'rejected'
      ? warning(
          `server-side apply rejects ${subject}; apply the rest, then create this object with:`,
          pipeLine(command, 'create'),
        )
      : warning(
          `server-side apply will alter ${subject}; correct it afterwards:`,
          pipeLine(command, 'replace'),
        )
  })
}

/**
 * Warns those who pipe the export into `kubectl apply --server-side` without a field manager.
 * Without a comparison, `describeManagers` has a step that repairs that mistake too.
 */
function describeLastApplied(plan: RestorePlan): Notice[] {
  if (plan.comparisons === undefined || withPresence(plan, 'missing').length === 0) return []
  const written = plan.omitsExisting ? withPresence(plan, 'missing') : plan.objects
  const count = written.filter(({ hasLastApplied }) => hasLastApplied).length
  if (count === 0) return []
  return [
    warning(
      `${countObjects(count)} managed with client-side \`kubectl apply\`: ` +
        'if you restore with `kubectl apply --server-side`, ' +
        `include \`--field-manager ${restoreManager}\`, ` +
        'or your next apply will remove fields that other tools have set',
    ),
  ]
}

function describeOwners({ comparisons, differences }: RestorePlan): Notice[] {
  const patches = [...(comparisons ?? [])].flatMap(([object, { presence, owners }]) => {
    const isWritten = presence !== 'unchanged' && differences.get(object)?.method.kind !== 'none'
    return isWritten && owners.length > 0 ? [patchLine(object, { ownerReferences: owners })] : []
  })
  return step('the manifests omit ownerReferences; after the restore, add them back with:', patches)
}

function describeCustomResources(plan: RestorePlan): Notice[] {
  const { objects, exports, options } = plan
  const missing = withPresence(plan, 'missing')
  const definitions = missing.filter(({ groupKind }) => groupKind === definitionKind)
  const hasResources = objects.some(({ groupKind }) => isCustomKind(groupKind))
  const waitLine = ({ name }: Candidate): string =>
    `  kubectl wait ${quoteForLocalShell(`crd/${name}`)} --for condition=Established`
  if (hasResources && definitions.length > 0) {
    return step(
      'if kubectl rejects the custom resources, wait for their CRD and then repeat the restore:',
      definitions.map(waitLine),
    )
  }
  const { deleted, namespace, definition } = options
  if (deleted === undefined || namespace !== undefined || definition !== undefined) return []
  if (hasResources) {
    return [
      warning(
        'these resources may have owned other objects, such as Secrets; ' +
          'look for those with `find --deleted` or, if the CRD was deleted too, ' +
          'export them with `export --manifest --crd NAME --deleted`',
      ),
    ]
  }
  const hint = options.encryptionConfig
    ? ''
    : ', and add --encryption-provider-config if the cluster encrypts objects'
  return step(
    'deleting a CRD also deletes its custom resources and the objects that they own; ' +
      `restore them next${hint}:`,
    definitions.flatMap((object) => [
      waitLine(object),
      pipeLine(exports.deletedDefinition(object.name, object.key), applyArgs),
    ]),
  )
}

function describeManagers(plan: RestorePlan): Notice[] {
  const { objects, comparisons, differences, omitsExisting, exports } = plan
  // Applying the whole export adds a manager to the unchanged objects too.
  const isAllApplied =
    !omitsExisting && isAppliedWhole(plan) && withPresence(plan, 'missing').length > 0
  const restored = objects.filter(
    (object) => isAllApplied || comparisons?.get(object)?.presence !== 'unchanged',
  )
  const managers = [...new Set(restored.flatMap(({ appliers }) => appliers))].sort()
  const isCreatedOrReplaced = (object: Candidate): boolean =>
    comparisons === undefined ||
    object.applyDefect !== undefined ||
    ['replace', 'recreate'].includes(differences.get(object)?.method.kind ?? '')
  const risks = [
    managers.length > 0 &&
      `the next server-side apply by ${managers.join(', ')} can fail with a conflict`,
    restored.some((object) => object.hasLastApplied && isCreatedOrReplaced(object)) &&
      'the next client-side `kubectl apply` would remove fields that other tools have set',
  ].filter(Boolean)
  if (risks.length === 0) return []
  const shell = localShell() === 'windows' ? 'Invoke-Expression' : 'sh'
  return step(`after the restore, repair managedFields, or ${risks.join(' and ')}:`, [
    `  ${exports.whole('--field-managers')} | ${shell}`,
  ])
}
