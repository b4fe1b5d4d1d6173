// `context set|use|list|show|remove|import` manages contexts, which are cluster configurations
// saved under a name.

import type { GuardRules } from '../../connection/contracts/guard.js'
import { parseS3Location } from '../../data/s3/location.js'
import { absolutePath } from '../../platform/files/absolute-path.js'
import { listWithoutUserInfo } from '../../platform/user-info.js'
import {
  type CommandContext,
  defineGroup,
  type Environment,
  refuseArgs,
  subcommand,
  UsageError,
} from '../command.js'
import type { ArgsDeclaration } from '../command-line/arguments/declaration.js'
import { emptyMeans, textOf } from '../command-line/arguments/flag-values.js'
import { requireOneArg } from '../command-line/arguments/text-argument.js'
import { locateContextsFile } from '../command-line/flags/contexts-location.js'
import type { ClusterContext, Settings } from '../command-line/flags/global-flags.js'
import { describeOrigin, formatSetting } from '../command-line/flags/settings.js'
import { booleanKind, type Column } from '../output/columns/column.js'
import type { SimpleRowWriter } from '../output/row-list.js'
import { textWidth } from '../output/text/text-width.js'
import { type ContextFields, updateContextsFile } from '../runtime/contexts/edit.js'
import { type Contexts, readContexts } from '../runtime/contexts/file.js'
import { findGuards } from '../runtime/contexts/guards.js'
import { formatSuggestedCommand } from '../runtime/suggested/suggested-command.js'
import { fieldsFromEnv, fieldsFromFlags } from './context/fields.js'
import { kubeadmFolder, readKubeadmFields } from './context/kubeadm.js'
import {
  changeProtection,
  type ProtectionChange,
  parseProtectionChange,
} from './context/protection.js'

interface ContextFlags {
  readOnly: boolean | undefined
  passwordCommand: string | undefined
  backup: string | undefined
}

const appendValue = (arg: string, previous: unknown): readonly string[] => [
  ...(Array.isArray(previous) ? previous : []),
  arg,
]

const declareContextFlags = <Flags>(command: ArgsDeclaration<Flags>) =>
  command
    .option('--read-only', 'reject all writes to this cluster')
    .option(
      '--protect <prefix>',
      'also reject deletions under this prefix (repeatable)',
      appendValue,
    )
    .option('--unprotect <prefix>', 'lift the protection of this prefix (repeatable)', appendValue)
    .option(
      '--password-command <command>',
      'command that prints the password of the user',
      emptyMeans('off', textOf('path')),
    )
    .option(
      '--backup <folder>',
      'folder or S3 URL of the continuous backup, which --from uses to read past times',
      emptyMeans('off', textOf('path')),
    )

/** Persisted format: the fields of a saved context that are not global flags. */
type StoredContextFields = {
  readonly readOnly?: string | undefined
  readonly passwordCommand?: string | undefined
  readonly backup?: string | undefined
}

/**
 * Converts the flags that were given to stored fields. A field that the result sets to undefined is
 * removed from the saved context, whereas an omitted field keeps its saved value.
 */
function toStoredFields({ readOnly, passwordCommand, backup }: ContextFlags): StoredContextFields {
  return {
    ...(readOnly !== undefined && { readOnly: readOnly ? 'true' : undefined }),
    ...(passwordCommand !== undefined && { passwordCommand: passwordCommand || undefined }),
    ...(backup !== undefined && { backup: backup === '' ? undefined : absoluteLocation(backup) }),
    // Remove a stored password, because the password command would otherwise never run.
    ...(passwordCommand && { password: undefined }),
  }
}

const absoluteLocation = (location: string): string =>
  parseS3Location(location) === undefined ? absolutePath(location) : location

/**
 * Validates the name of a new context. `--from` accepts context names, so a name must not look like
 * a revision, a path or an endpoint.
 */
function parseNewContextName(args: readonly string[]): string {
  const name = requireOneArg(args, 'specify exactly one context name')
  if (/^[\p{L}\p{N}_][\p{L}\p{N}_.-]*$/u.test(name) && !/^\d+$/.test(name)) return name
  const rule = 'use letters, digits, dots, dashes and underscores, but not only digits'
  throw new UsageError(`${JSON.stringify(name)} is not a valid context name: ${rule}`)
}

const requireContextName = (args: readonly string[]): string =>
  requireOneArg(args, 'this command needs exactly one context name')

const loadContexts = (ctx: CommandContext): Promise<Contexts> =>
  readContexts(locateContextsFile(ctx.env))

async function saveContext(
  ctx: CommandContext,
  name: string,
  { fields, protection }: { fields: ContextFields; protection: ProtectionChange | undefined },
): Promise<void> {
  const contexts = await loadContexts(ctx)
  if (!keepsCluster(contexts, name, fields)) {
    const message = `the context ${name} needs endpoints`
    const advice = changesCluster(fields)
      ? 'is a shell variable unset?'
      : 'pass --endpoints, or set ETCDCTL_ENDPOINTS'
    throw new UsageError(`${message}: ${advice}`)
  }
  await updateContextsFile(ctx, async () => {
    if (protection === undefined) return { kind: 'set', name, fields }
    const protect = changeProtection(ctx, (await loadContexts(ctx)).prefixesOf(name), protection)
    return { kind: 'set', name, fields: { ...fields, protect } }
  })
  await ctx.out.write(`context ${name} saved\n`)
}

const changesCluster = (fields: ContextFields): boolean =>
  'endpoints' in fields || 'discoverySrv' in fields

const namesCluster = ({ endpoints, discoverySrv }: Readonly<Record<string, unknown>>): boolean =>
  [endpoints, discoverySrv].flat().some(Boolean)

/** The saved values are read last, so that `context set` can still repair an invalid context. */
function keepsCluster(contexts: Contexts, name: string, fields: ContextFields): boolean {
  if (namesCluster(fields)) return true
  if (!contexts.names.includes(name)) return false
  if (!changesCluster(fields)) return true
  return namesCluster({ ...contexts.getContext(name, true).values, ...fields })
}

interface ListRow {
  name: string
  isCurrent: boolean
  endpoints: readonly string[]
  user: string
  isReadOnly: boolean
  protectedPrefixes: readonly string[]
}

const listColumns: readonly Column<ListRow>[] = [
  { name: 'name', isLeftAligned: true, value: ({ name }) => name },
  {
    name: 'current',
    kind: booleanKind,
    isLeftAligned: true,
    value: ({ isCurrent }) => isCurrent,
    cell: ({ isCurrent }) => (isCurrent ? '*' : ''),
  },
  { name: 'endpoints', isLeftAligned: true, value: ({ endpoints }) => endpoints },
  { name: 'user', isLeftAligned: true, value: ({ user }) => user },
  {
    name: 'readOnly',
    kind: booleanKind,
    isLeftAligned: true,
    value: ({ isReadOnly }) => isReadOnly,
  },
  { name: 'protect', isLeftAligned: true, value: (row) => row.protectedPrefixes },
]

async function runList(ctx: CommandContext): Promise<void> {
  const contexts = await loadContexts(ctx)
  const rows = contexts.names.map((name): ListRow => {
    const { values, guard } = contexts.getContext(name, true)
    return {
      name,
      isCurrent: name === contexts.currentName,
      endpoints: Array.isArray(values.endpoints) ? values.endpoints : [],
      user: String(values.user ?? ''),
      isReadOnly: guard?.isReadOnly === true,
      protectedPrefixes: (guard?.protected ?? []).map(({ prefix }) => prefix),
    }
  })
  const nameWidth = Math.max('NAME'.length, ...rows.map(({ name }) => textWidth(name)))
  const padName = (name: string): string => name + ' '.repeat(nameWidth - textWidth(name))
  const header = `${padName('NAME')}  ENDPOINTS`
  const { settings } = ctx
  const writeRow: SimpleRowWriter<ListRow> = (out, row) => {
    const mark = row.name === settings.context?.name ? '  (in use)' : ''
    const wideLine = `${padName(row.name)}  ${row.endpoints.join(',')}${mark}`.trimEnd()
    out.text(`${ctx.out.terminalWidth === undefined ? row.name : wideLine}\n`)
  }
  await ctx.out.printRows(listColumns, [rows], writeRow, { header })
  if (contexts.currentName !== undefined && !isSelectedByFlag(settings))
    warnOfOverride(ctx, contexts.currentName)
  if (rows.length === 0 && ctx.audience.gets('hint')) {
    const command = formatSuggestedCommand(['context', 'set', 'NAME', '--endpoints', 'URL'])
    ctx.hint('there are no contexts yet; to create one', command)
  }
}

/** Returns whether a flag selects the cluster, in which case no variable does. */
const isSelectedByFlag = ({ all }: Settings): boolean =>
  all.some(
    ({ flag, origin }) =>
      origin === 'flag' && ['endpoints', 'discovery-srv', 'context'].includes(flag.name),
  )

function warnOfOverride(ctx: CommandContext, defaultName: string | undefined): void {
  const override = describeOverride(ctx.env, defaultName)
  if (override !== undefined) ctx.warning(override)
}

/** Returns a warning if a variable sends commands elsewhere than to the default context. */
function describeOverride(env: Environment, defaultName: string | undefined): string | undefined {
  // The order is that of `loadCurrentContext`.
  const variable = ['TSCTL_CONTEXT', 'ETCDCTL_ENDPOINTS', 'ETCDCTL_DISCOVERY_SRV'].find(
    (name) => env[name],
  )
  if (variable === undefined) return undefined
  const setting = `${variable}=${listWithoutUserInfo(env[variable] ?? '')}`
  const isContext = variable === 'TSCTL_CONTEXT'
  if (defaultName === undefined) return isContext ? `${setting} still selects a context` : undefined
  if (isContext && env[variable] === defaultName) return undefined
  const problem = `${setting} overrides the default context ${defaultName} in this shell`
  return `${problem}; to use ${defaultName}, unset ${variable}`
}

interface ShowOptions {
  name: string | undefined
  isEffective: boolean
}

interface ShowRow {
  setting: string
  value: string
  /** The origin of the value. It is set only with --effective. */
  source?: string
}

const showColumns: readonly Column<ShowRow>[] = [
  { name: 'setting', isLeftAligned: true, value: ({ setting }) => setting },
  { name: 'value', isLeftAligned: true, value: ({ value }) => value },
]

const effectiveColumns: readonly Column<ShowRow>[] = [
  ...showColumns,
  { name: 'source', isLeftAligned: true, value: ({ source }) => source },
]

async function runShow(ctx: CommandContext, { name, isEffective }: ShowOptions): Promise<void> {
  if (isEffective) {
    const rows = await buildEffectiveRows(ctx)
    await ctx.out.printRows(effectiveColumns, [rows], (out, { setting, value, source }) =>
      out.text(`${setting}: ${value} (${source})\n`),
    )
    return
  }
  const contexts = await loadContexts(ctx)
  const contextName = name ?? ctx.settings.context?.name
  if (contextName === undefined)
    throw new UsageError('no context is in use; specify a context name', 'failure')
  const context = contexts.getContext(contextName, true)
  const rows = [
    { setting: 'name', value: contextName },
    ...ctx.settings.all.flatMap(({ flag }) => {
      const value = context.values[flag.key]
      return value === undefined ? [] : [{ setting: flag.name, value: formatSetting(flag, value) }]
    }),
    ...buildContextOnlyRows(context),
    ...buildGuardRows(context.guard),
  ]
  await ctx.out.printRows(showColumns, [rows], (out, { setting, value }) =>
    out.text(`${setting}: ${value}\n`),
  )
  const damage = context.guard?.damage
  if (damage !== undefined) ctx.mistake(`the context ${contextName} refuses every write: ${damage}`)
}

/** Returns the rows for the settings that are neither a global flag nor a guard. */
const buildContextOnlyRows = ({
  passwordCommand,
  backupLocation,
}: Pick<ClusterContext, 'passwordCommand' | 'backupLocation'>): ShowRow[] => [
  // Mask the password command, because it may contain the password itself, as in `echo secret`.
  ...(passwordCommand === undefined ? [] : [{ setting: 'password-command', value: '***' }]),
  ...(backupLocation === undefined
    ? []
    : [{ setting: 'backup', value: backupLocation.replace(/\?endpoint=.*/, '') }]),
]

function buildGuardRows(guard: GuardRules | undefined): ShowRow[] {
  const prefixes = (guard?.protected ?? []).map(({ prefix }) => prefix)
  return [
    ...(guard?.isReadOnly ? [{ setting: 'read-only', value: 'true' }] : []),
    ...(prefixes.length === 0 ? [] : [{ setting: 'protect', value: `[${prefixes.join(',')}]` }]),
  ]
}

async function buildEffectiveRows({ settings, env, isDropIn }: CommandContext): Promise<ShowRow[]> {
  const { all, options, passwordCommand, guardContext: inUse } = settings
  const rows = all.map(({ flag, value }) => ({
    setting: flag.name,
    value: formatSetting(flag, value),
    source: describeOrigin(flag.key, settings),
  }))
  const fromContext = (name: string | undefined, ownRows: readonly ShowRow[]): ShowRow[] =>
    ownRows.map((row) => ({ ...row, source: `context ${name}` }))
  const backupLocation = settings.context?.backupLocation
  const guards = await findGuards(settings, { endpoints: options.endpoints, inUse, env, isDropIn })
  return [
    ...rows,
    ...fromContext(inUse?.name, buildContextOnlyRows({ passwordCommand, backupLocation })),
    ...guards.flatMap((guard) => fromContext(guard.context, buildGuardRows(guard))),
  ]
}

export const contextCommand = defineGroup({
  set: subcommand('Creates or updates a context', {
    declareArgs: (command) => command.argument('<name>', 'context').add(declareContextFlags),
    options(flags, args, line) {
      const fields: ContextFields = { ...fieldsFromFlags(line), ...toStoredFields(flags) }
      return { name: parseNewContextName(args), fields, protection: parseProtectionChange(flags) }
    },
    formats: 'any',
    async run(ctx, { name, fields, protection }) {
      const isNew = !(await loadContexts(ctx)).names.includes(name)
      const hasEndpoints = fields.endpoints !== undefined || fields.discoverySrv !== undefined
      const hasFlags = Object.keys(fields).length > 0 || protection !== undefined
      const usesEnv = isNew ? !hasEndpoints : !hasFlags
      const newFields = usesEnv ? { ...fieldsFromEnv(ctx.env), ...fields } : fields
      if (!isNew && !hasFlags && Object.keys(newFields).length === 0) {
        throw new UsageError('nothing to change: pass flags or set ETCDCTL_ environment variables')
      }
      await saveContext(ctx, name, { fields: newFields, protection })
    },
  }),
  use: subcommand('Sets the default context', {
    declareArgs: (command) =>
      command.argument('[name]', 'context').option('--none', 'clear the default context', false),
    options({ none }, args) {
      if (!none) return { name: requireContextName(args) }
      if (args.length > 0) throw new UsageError('--none takes no name')
      return { name: undefined }
    },
    formats: 'any',
    async run(ctx, { name }) {
      const contexts = await loadContexts(ctx)
      if (name !== undefined) contexts.getContext(name, true)
      else if (contexts.currentName === undefined) return ctx.out.write('no context is in use\n')
      const override = describeOverride(ctx.env, name)
      if (override !== undefined) ctx.mistake(override)
      await updateContextsFile(ctx, { kind: 'use', name })
      await ctx.out.write(`${name === undefined ? 'no context' : `context ${name}`} is in use\n`)
    },
  }),
  list: subcommand('Prints the names of all contexts', {
    options: refuseArgs('this command takes no arguments'),
    formats: 'rows',
    rows: { columns: listColumns },
    run: runList,
  }),
  show: subcommand('Prints the settings of a context, or where each setting comes from', {
    declareArgs: (command) =>
      command
        .argument('[name]', 'context')
        .option('--effective', 'print the effective value and origin of every setting', false),
    options({ effective }, args): ShowOptions {
      const [name] = args
      if (effective && name !== undefined) {
        throw new UsageError('--effective takes no context name; use --context NAME')
      }
      return { name, isEffective: effective }
    },
    formats: 'rows',
    rows: ({ effective }) => ({ columns: effective ? effectiveColumns : showColumns }),
    run: runShow,
  }),
  remove: subcommand('Removes a context', {
    declareArgs: (command) => command.argument('<name>', 'context'),
    options: (_flags: unknown, args) => ({ name: requireContextName(args) }),
    formats: 'any',
    async run(ctx, { name }) {
      const { names, currentName, file } = await loadContexts(ctx)
      if (!names.includes(name)) throw new UsageError(`no context ${name} in ${file}`, 'failure')
      await updateContextsFile(ctx, { kind: 'remove', name })
      await ctx.out.write(`context ${name} removed\n`)
      if (currentName === name && ctx.stderr.isTTY)
        ctx.warning('this was the default context, so commands now use none')
    },
  }),
  import: subcommand('Creates a context from kubeadm files on a control plane node', {
    declareArgs: (command) =>
      command
        .argument('<kubeadm>', ['kubeadm'])
        .argument('[folder]', 'path')
        .option('--name <name>', 'name of the context', 'kubernetes')
        .add(declareContextFlags),
    options({ name, ...flags }, args) {
      const [kind, folder = kubeadmFolder, ...rest] = args
      if (kind !== 'kubeadm' || rest.length > 0) {
        throw new UsageError('only kubeadm is supported: context import kubeadm [DIR]')
      }
      // Protect /registry/ by default, because a careless `del` there destroys the Kubernetes
      // cluster.
      const { added = [], removed = [] } = parseProtectionChange(flags) ?? {}
      const protection = { added: ['/registry/', ...added], removed }
      return {
        name: parseNewContextName([name]),
        folder,
        fields: toStoredFields(flags),
        protection,
      }
    },
    formats: 'any',
    async run(ctx, { name, folder, fields, protection }) {
      const found = await readKubeadmFields(folder, ctx)
      await saveContext(ctx, name, { fields: { ...found, ...fields }, protection })
    },
  }),
})
