// This module formats the commands that restore the exported objects. Server-side apply is right
// for an object that does not exist. For one that exists, it would keep every field that another
// manager has added, so only `kubectl replace` gives the earlier version.
import { definitionKind } from '../../../../data/kubernetes/kinds.js'
import { isCustomKind } from '../../../../data/kubernetes/manifest/built-in-kinds.js'
import { localShell, quoteForLocalShell } from '../../../framework/suggested-command.js'
import type { Candidate } from './candidates.js'
import { createSectionFormatter, formatObjectName } from './notes.js'
import type { Presence } from './present-state.js'
import type { ManifestExportOptions } from './scope.js'
import type { SuggestedExports } from './suggested-exports.js'

export interface RestorePlan {
  /** The selected objects, including those that are not written because they exist. */
  readonly objects: readonly Candidate[]
  /** It is undefined if the present state of the cluster is not known, or is what is exported. */
  readonly presences: ReadonlyMap<Candidate, Presence> | undefined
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
    ...describeCustomResources(plan),
    ...describeManagers(plan),
  ]
}

const applyArgs = 'apply --server-side'

const withPresence = ({ objects, presences }: RestorePlan, presence: Presence): Candidate[] =>
  objects.filter((object) => (presences?.get(object) ?? 'missing') === presence)

const pipeLine = (command: string, args: string): string => `  ${command} | kubectl ${args} -f -`

function describeCommands(plan: RestorePlan): string[] {
  const { objects, presences, omitsExisting, exports, options } = plan
  const sendAll = (args: string): string =>
    options.folder === undefined
      ? pipeLine(exports.whole(), args)
      : `  kubectl ${args} -f ${quoteForLocalShell(options.folder)}`
  const reason = 'because apply keeps the fields that were added later'
  if (presences === undefined) {
    return [
      'the source does not show which objects exist now; if they do not exist, apply them:',
      sendAll(applyArgs),
      `if they exist, replace them, ${reason}:`,
      sendAll('replace'),
    ]
  }
  const section = createSectionFormatter(objects)
  // The manifest of a Job lacks its generated selector, which an update must not remove.
  const isJob = ({ groupKind }: Candidate): boolean => groupKind === 'Job.batch'
  const changed = withPresence(plan, 'changed').filter((object) => !isJob(object))
  const changedJobs = withPresence(plan, 'changed').filter(isJob)
  const missing = withPresence(plan, 'missing').filter(
    ({ applyDefect }) => applyDefect?.effect !== 'rejected',
  )
  const unchangedCount = withPresence(plan, 'unchanged').length
  const treatment = omitsExisting ? ' and left out' : ''
  return [
    ...(unchangedCount === 0
      ? []
      : [`${countObjects(unchangedCount)} unchanged in the cluster${treatment}`]),
    ...titled(
      `${countObjects(changed.length)} different in the cluster${treatment}; ` +
        `use replace, ${reason}:`,
      changed.map(({ key }) => pipeLine(exports.single(key), 'replace')),
    ),
    ...titled(
      `these Jobs are different in the cluster${treatment}; to delete them and run them again:`,
      changedJobs.map(({ key }) => pipeLine(exports.single(key), 'replace --force')),
    ),
    ...titled(
      `${countObjects(missing.length)} not in the cluster; use apply:`,
      missing.length === 0 ? [] : [sendAll(applyArgs)],
    ),
    ...section(
      `still being deleted${treatment}; apply the export when they have disappeared`,
      withPresence(plan, 'terminating'),
    ),
  ]
}

const countObjects = (count: number): string =>
  count === 1 ? '1 object is' : `${count} objects are`

const titled = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : [title, ...lines]

function describeApplyDefects(plan: RestorePlan): string[] {
  const toCreate = [...withPresence(plan, 'missing'), ...withPresence(plan, 'terminating')]
  return toCreate.flatMap((object) => {
    if (object.applyDefect === undefined) return []
    const { effect, cause } = object.applyDefect
    const subject = `${object.groupKind} ${formatObjectName(object)} (${cause})`
    const command = plan.exports.single(object.key)
    return effect === 'rejected'
      ? [`server-side apply rejects ${subject}; create it afterwards:`, pipeLine(command, 'create')]
      : [
          `server-side apply changes ${subject}; correct it afterwards:`,
          pipeLine(command, 'replace'),
        ]
  })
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
      'kubectl rejects custom resources until their definition is established; ' +
        'if it does, wait and apply the export again:',
      ...definitions.map(waitLine),
    ]
  }
  const { deleted, namespace, definition } = options
  if (deleted === undefined || namespace !== undefined || definition !== undefined) return []
  if (hasResources) {
    return [
      'the Secrets and other objects that these custom resources owned are not exported, and the ' +
        'garbage collector may have deleted them; `find --deleted` lists deleted keys, and ' +
        '--crd NAME --deleted exports everything that was deleted with a definition',
    ]
  }
  return titled(
    'deleting a definition also deletes its objects and what they own; restore them afterwards:',
    definitions.flatMap((object) => [
      waitLine(object),
      pipeLine(exports.deletedDefinition(object.name, object.key), applyArgs),
    ]),
  )
}

function describeManagers(plan: RestorePlan): string[] {
  const { objects, presences, omitsExisting, exports } = plan
  // Applying the whole export makes kubectl a manager of the unchanged objects too.
  const isAllApplied = !omitsExisting && withPresence(plan, 'missing').length > 0
  const restored = objects.filter((one) => isAllApplied || presences?.get(one) !== 'unchanged')
  const managers = [...new Set(restored.flatMap(({ appliers }) => appliers))].sort()
  if (managers.length === 0) return []
  const shell = localShell() === 'windows' ? 'Invoke-Expression' : 'sh'
  return [
    `the next server-side apply by ${managers.join(', ')} can fail with a conflict; ` +
      'after the restore, return the fields to their earlier managers:',
    `  ${exports.whole('--field-managers')} | ${shell}`,
  ]
}
