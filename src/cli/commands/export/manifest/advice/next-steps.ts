// This module formats the commands that restore the exported objects, in the order in which they
// are run. `undo-steps.ts` has those for the objects that exist.
import { definitionKind } from '../../../../../data/kubernetes/kinds.js'
import { getApplyRank } from '../../../../../data/kubernetes/manifest/apply-order.js'
import { isCustomKind } from '../../../../../data/kubernetes/manifest/built-in-kinds.js'
import {
  applyArgs,
  restoreManager,
} from '../../../../../data/kubernetes/manifest/field-ownership.js'
import { localShell, quoteForLocalShell } from '../../../../framework/hints/suggested-command.js'
import type { Candidate } from '../read/candidates.js'
import type { Comparisons, Difference, Presence } from '../read/present-state.js'
import type { ManifestExportOptions } from '../scope.js'
import { patchLine, pipeLine } from './kubectl-commands.js'
import { countObjects, createSectionFormatter, formatObjectName, titled } from './notes.js'
import type { SuggestedExports } from './suggested-exports.js'
import { describeUndoSteps, replaceReason } from './undo-steps.js'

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
  readonly exports: SuggestedExports
  readonly options: ManifestExportOptions
}

export function describeNextSteps(plan: RestorePlan): string[] {
  if (plan.objects.length === 0) return []
  return [
    ...(plan.isPresentState ? [] : describeCommands(plan)),
    ...describeApplyDefects(plan),
    ...describeLastApplied(plan),
    ...describeCustomResources(plan),
    ...describeOwners(plan),
    ...describeManagers(plan),
  ]
}

const withPresence = ({ objects, comparisons }: RestorePlan, presence: Presence): Candidate[] =>
  objects.filter((object) => (comparisons?.get(object)?.presence ?? 'missing') === presence)

/** The whole export is not applied if that would also change objects that exist. */
const isAppliedWhole = ({ differences, omitsExisting }: RestorePlan): boolean =>
  omitsExisting || differences.size === 0

function describeCommands(plan: RestorePlan): string[] {
  const { objects, comparisons, differences, omitsExisting, exports, options } = plan
  const sendAll = (args: string): string =>
    options.folder === undefined
      ? pipeLine(exports.whole(), args)
      : `  kubectl ${args} -f ${quoteForLocalShell(options.folder)}`
  if (comparisons === undefined) {
    return [
      'the export was not compared with a running cluster; to create the objects that are missing:',
      sendAll(applyArgs),
      `to revert the objects that still exist (${replaceReason}):`,
      sendAll('replace'),
    ]
  }
  const section = createSectionFormatter(objects)
  const missing = withPresence(plan, 'missing').filter(
    ({ applyDefect }) => applyDefect?.effect !== 'rejected',
  )
  const applyLines = isAppliedWhole(plan)
    ? [sendAll(applyArgs)]
    : missing
        .toSorted((a, b) => getApplyRank(a.groupKind) - getApplyRank(b.groupKind))
        .map(({ key }) => pipeLine(exports.single(key), applyArgs))
  const unchangedCount = withPresence(plan, 'unchanged').length
  const treatment = omitsExisting ? ' (not exported)' : ''
  return [
    ...(unchangedCount === 0
      ? []
      : [`${countObjects(unchangedCount)} unchanged in the cluster${treatment}`]),
    ...describeUndoSteps(differences, { exports, treatment }),
    ...titled(
      `${countObjects(missing.length)} not in the cluster; to restore:`,
      missing.length === 0 ? [] : applyLines,
    ),
    ...section(
      `these objects are still being deleted${treatment}; ` +
        'wait until they are gone before you apply the export',
      withPresence(plan, 'terminating'),
    ),
  ]
}

function describeApplyDefects(plan: RestorePlan): string[] {
  const toCreate = [...withPresence(plan, 'missing'), ...withPresence(plan, 'terminating')]
  return toCreate.flatMap((object) => {
    if (object.applyDefect === undefined) return []
    const { effect, cause } = object.applyDefect
    const subject = `${object.groupKind} ${formatObjectName(object)} (${cause})`
    const command = plan.exports.single(object.key)
    return effect === 'rejected'
      ? [
          `server-side apply rejects ${subject}; apply the rest, then create this object with:`,
          pipeLine(command, 'create'),
        ]
      : [
          `server-side apply will alter ${subject}; correct it afterwards:`,
          pipeLine(command, 'replace'),
        ]
  })
}

/** Warns those who pipe the export into `kubectl apply --server-side` without a field manager. */
function describeLastApplied(plan: RestorePlan): string[] {
  const written = plan.omitsExisting ? withPresence(plan, 'missing') : plan.objects
  const count = written.filter(({ hasLastApplied }) => hasLastApplied).length
  if (count === 0) return []
  return [
    `${countObjects(count)} managed with client-side \`kubectl apply\`: ` +
      `keep \`--field-manager ${restoreManager}\` in the restore command, ` +
      'or your next apply will remove fields that other tools have set',
  ]
}

function describeOwners({ comparisons, differences }: RestorePlan): string[] {
  const patches = [...(comparisons ?? [])].flatMap(([object, { presence, owners }]) => {
    const isWritten = presence !== 'unchanged' && differences.get(object)?.method.kind !== 'none'
    return isWritten && owners.length > 0 ? [patchLine(object, { ownerReferences: owners })] : []
  })
  return titled(
    'the manifests omit ownerReferences; after the restore, add them back with:',
    patches,
  )
}

function describeCustomResources(plan: RestorePlan): string[] {
  const { objects, isPresentState, exports, options } = plan
  const missing = withPresence(plan, 'missing')
  const definitions = missing.filter(({ groupKind }) => groupKind === definitionKind)
  const hasResources = objects.some(({ groupKind }) => isCustomKind(groupKind))
  const waitLine = ({ name }: Candidate): string =>
    `  kubectl wait ${quoteForLocalShell(`crd/${name}`)} --for condition=Established`
  if (hasResources && definitions.length > 0 && !isPresentState) {
    return [
      'kubectl rejects custom resources until their CRD is established; ' +
        'if it does, wait and apply the export again:',
      ...definitions.map(waitLine),
    ]
  }
  const { deleted, namespace, definition } = options
  if (deleted === undefined || namespace !== undefined || definition !== undefined) return []
  if (hasResources) {
    return [
      'the exported custom resources may have owned other objects, such as Secrets, that were ' +
        'garbage-collected and are not exported; list them with `find --deleted`, or, ' +
        'if the CRD was deleted, export everything with --crd NAME --deleted',
    ]
  }
  const hint = options.encryptionConfig
    ? ''
    : ', and add --encryption-provider-config if the cluster encrypts objects'
  return titled(
    'deleting a CRD also deletes its custom resources and the objects that they own; ' +
      `restore them next${hint}:`,
    definitions.flatMap((object) => [
      waitLine(object),
      pipeLine(exports.deletedDefinition(object.name, object.key), applyArgs),
    ]),
  )
}

function describeManagers(plan: RestorePlan): string[] {
  const { objects, comparisons, differences, isPresentState, omitsExisting, exports } = plan
  // Applying the whole export adds a manager to the unchanged objects too.
  const isAllApplied =
    !omitsExisting && isAppliedWhole(plan) && withPresence(plan, 'missing').length > 0
  const restored = objects.filter(
    (object) => isAllApplied || comparisons?.get(object)?.presence !== 'unchanged',
  )
  const managers = [...new Set(restored.flatMap(({ appliers }) => appliers))].sort()
  const isCreatedOrReplaced = (object: Candidate): boolean =>
    (comparisons === undefined && !isPresentState) ||
    object.applyDefect !== undefined ||
    ['replace', 'recreate'].includes(differences.get(object)?.method.kind ?? '')
  const risks = [
    managers.length > 0 &&
      'the restore changes who owns the fields, ' +
        `so the next server-side apply by ${managers.join(', ')} can fail with a conflict`,
    restored.some((object) => object.hasLastApplied && isCreatedOrReplaced(object)) &&
      'after kubectl replace or create, ' +
        'the next client-side `kubectl apply` would remove fields that other tools have set',
  ].filter(Boolean)
  if (risks.length === 0) return []
  const shell = localShell() === 'windows' ? 'Invoke-Expression' : 'sh'
  return [
    `${risks.join('; ')}; to prevent that, run this after the restore (it resets managedFields):`,
    `  ${exports.whole('--field-managers')} | ${shell}`,
  ]
}
