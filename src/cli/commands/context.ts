// context set|use|list|show|remove|import: clusters by name, see command-line/contexts/.
import path from 'node:path'
import { bucketPlace } from '../../data/s3/place.js'
import { type CommandContext, defineGroup, subcommand, UsageError } from '../framework/context.js'
import { changeContexts, type Fields } from '../framework/contexts/edit.js'
import { type Contexts, readContexts } from '../framework/contexts/file.js'
import { contextsFile } from '../framework/contexts/location.js'
import { type Setting, variableOf } from '../framework/global-flags.js'
import type { Declaration } from '../framework/parse.js'
import { printedCommand } from '../framework/printed-command.js'
import { shownValue } from '../framework/settings.js'
import type { Column } from '../output/column.js'
import { flagFields, variableFields } from './context/fields.js'
import { kubeadmFields, kubeadmFolder } from './context/kubeadm.js'

interface OwnFlags {
  readOnly: boolean | undefined
  protect: readonly string[] | undefined
  passwordCommand: string | undefined
  backup: string | undefined
}

const prefixes = (word: string, before: unknown): readonly string[] => [
  ...(Array.isArray(before) ? before : []),
  ...word.split(',').filter((prefix) => prefix !== ''),
]

const ownWords = <Flags>(command: Declaration<Flags>) =>
  command
    .option('--read-only', 'refuse every write to this cluster')
    .option('--protect <prefix>', 'refuse deletions below this prefix; repeat for more', prefixes)
    .option('--password-command <command>', 'command that prints the password of the user')
    .option('--backup <folder>', 'backup that follows this cluster: --from @20m reads it')

/** Persisted format: the fields of a saved context that are not global flags. */
type StoredContextFields = {
  readonly readOnly?: string | undefined
  readonly protect?: readonly string[] | undefined
  readonly passwordCommand?: string | undefined
  readonly backup?: string | undefined
}

function ownFields({ readOnly, protect, passwordCommand, backup }: OwnFlags): StoredContextFields {
  return {
    ...(readOnly !== undefined && { readOnly: readOnly ? 'true' : undefined }),
    ...(protect !== undefined && { protect: protect.length > 0 ? protect : undefined }),
    ...(passwordCommand !== undefined && { passwordCommand: passwordCommand || undefined }),
    ...(backup !== undefined && { backup: backup === '' ? undefined : absolute(backup) }),
    // One of the two would never be asked for.
    ...(passwordCommand && { password: undefined }),
  }
}

const absolute = (place: string): string =>
  bucketPlace(place) === undefined ? path.resolve(place) : place

/** `--from` takes names, too, so they must not look like a revision, a file or an endpoint. */
function newName([name, ...rest]: readonly string[]): string {
  if (name === undefined || rest.length > 0) throw new UsageError('a context needs one name')
  if (/^[\p{L}\p{N}_][\p{L}\p{N}_.-]*$/u.test(name) && !/^\d+$/.test(name)) return name
  const form = 'letters, digits, dots, dashes and underscores, and not digits alone'
  throw new UsageError(`${JSON.stringify(name)} cannot name a context: ${form}`)
}

const oneName = (args: readonly string[]): string => {
  const [name, ...rest] = args
  if (name !== undefined && rest.length === 0) return name
  throw new UsageError('it needs exactly one context name')
}

const contextsOf = (ctx: CommandContext): Promise<Contexts> => readContexts(contextsFile(ctx.env))

async function save(ctx: CommandContext, name: string, fields: Fields): Promise<void> {
  const contexts = await contextsOf(ctx)
  const { endpoints, discoverySrv } = fields
  if (!contexts.names.includes(name) && endpoints === undefined && discoverySrv === undefined) {
    const problem = `the context ${name} needs endpoints`
    throw new UsageError(`${problem}: give --endpoints, or set ETCDCTL_ENDPOINTS`)
  }
  await changeContexts(contextsFile(ctx.env), { kind: 'set', name, fields })
  await ctx.write(`context ${name} saved\n`)
  const isUsed = contexts.current === name
  if (ctx.stderr.isTTY && !isUsed)
    ctx.warn(
      `use it with --context ${name}, or always: ${printedCommand(['context', 'use', name])}\n`,
    )
}

interface ListRow {
  name: string
  isCurrent: boolean
  endpoints: readonly string[]
  user: string
  isReadOnly: boolean
  protected: readonly string[]
}

const listColumns: readonly Column<ListRow>[] = [
  { name: 'name', isLeft: true, value: ({ name }) => name },
  {
    name: 'current',
    isLeft: true,
    value: ({ isCurrent }) => isCurrent,
    cell: ({ isCurrent }) => (isCurrent ? '*' : ''),
  },
  { name: 'endpoints', isLeft: true, value: ({ endpoints }) => endpoints },
  { name: 'user', isLeft: true, value: ({ user }) => user },
  { name: 'readOnly', isLeft: true, value: ({ isReadOnly }) => isReadOnly },
  { name: 'protect', isLeft: true, value: (row) => row.protected },
]

async function runList(ctx: CommandContext): Promise<void> {
  const contexts = await contextsOf(ctx)
  const rows = contexts.names.map((name): ListRow => {
    const { values, guard } = contexts.context(name, true)
    return {
      name,
      isCurrent: name === contexts.current,
      endpoints: Array.isArray(values.endpoints) ? values.endpoints : [],
      user: String(values.user ?? ''),
      isReadOnly: guard?.isReadOnly === true,
      protected: (guard?.protected ?? []).map(({ prefix }) => prefix),
    }
  })
  await ctx.printRows(listColumns, [rows], (out, { name }) => out.text(`${name}\n`))
  if (!ctx.stderr.isTTY) return
  if (rows.length === 0) {
    const first = printedCommand(['context', 'set', 'NAME', '--endpoints', 'URL'])
    ctx.warn(`no contexts yet: ${first}\n`)
  } else if (contexts.current !== undefined) ctx.warn(`in use: ${contexts.current}\n`)
}

interface ShowOptions {
  name: string | undefined
  isEffective: boolean
}

interface ShowRow {
  setting: string
  value: string
  /** Where it comes from, with --effective. */
  source?: string
}

const showColumns: readonly Column<ShowRow>[] = [
  { name: 'setting', isLeft: true, value: ({ setting }) => setting },
  { name: 'value', isLeft: true, value: ({ value }) => value },
]

const sourceColumn: Column<ShowRow> = {
  ...{ name: 'source', isLeft: true, value: ({ source }) => source },
}

async function runShow(ctx: CommandContext, { name, isEffective }: ShowOptions): Promise<void> {
  if (isEffective) {
    const rows = effectiveRows(ctx)
    return ctx.printRows(
      [...showColumns, sourceColumn],
      [rows],
      (out, { setting, value, source }) => out.text(`${setting}: ${value} (${source})\n`),
    )
  }
  const contexts = await contextsOf(ctx)
  const shown = name ?? ctx.settings.context?.name
  if (shown === undefined) throw new UsageError('no context is in use; name one', 1)
  const context = contexts.context(shown, true)
  const rows = [
    { setting: 'name', value: shown },
    ...ctx.settings.all.flatMap(({ flag }) => {
      const value = context.values[flag.key]
      return value === undefined ? [] : [{ setting: flag.name, value: shownValue(flag, value) }]
    }),
    ...guardRows(context),
  ]
  await ctx.printRows(showColumns, [rows], (out, { setting, value }) =>
    out.text(`${setting}: ${value}\n`),
  )
  const unknown = contexts.unknown(shown)
  if (unknown.length > 0) ctx.warn(`not known to this version: ${unknown.join(', ')}\n`)
}

function guardRows({ guard, passwordCommand, backup }: ReturnType<Contexts['context']>) {
  const prefixes = (guard?.protected ?? []).map(({ prefix }) => prefix)
  return [
    // It may be `echo secret`.
    ...(passwordCommand === undefined ? [] : [{ setting: 'password-command', value: '***' }]),
    ...(backup === undefined
      ? []
      : [{ setting: 'backup', value: backup.replace(/\?endpoint=.*/, '') }]),
    ...(guard?.isReadOnly ? [{ setting: 'read-only', value: 'true' }] : []),
    ...(prefixes.length === 0 ? [] : [{ setting: 'protect', value: `[${prefixes.join(',')}]` }]),
  ]
}

function effectiveRows({ settings }: CommandContext): ShowRow[] {
  const { all, context } = settings
  const ofContext = `context ${context?.name}`
  const sourceOf = ({ flag, origin }: Setting): string => {
    if (origin === 'context') return ofContext
    if (origin === 'variable') return variableOf(flag.name)
    return origin === 'flag' ? `--${flag.name}` : 'default'
  }
  const rows = all.map((setting) => {
    const { flag, value } = setting
    return { setting: flag.name, value: shownValue(flag, value), source: sourceOf(setting) }
  })
  const own =
    context === undefined ? [] : guardRows({ ...context, ...settings, guard: context.guard })
  return [...rows, ...own.map((row) => ({ ...row, source: ofContext }))]
}

const noOptions = (_flags: unknown, args: readonly string[]): undefined => {
  if (args.length > 0) throw new UsageError('it takes no arguments')
}

export const contextCommand = defineGroup({
  set: subcommand('Stores a cluster under a name, or changes it', {
    words: (command) => ownWords(command.argument('<name>')),
    options(flags, args, line) {
      const fields: Fields = { ...flagFields(line), ...ownFields(flags) }
      return { name: newName(args), fields }
    },
    async run(ctx, { name, fields }) {
      const isNew = !(await contextsOf(ctx)).names.includes(name)
      const hasPlace = fields.endpoints !== undefined || fields.discoverySrv !== undefined
      const takesVariables = isNew ? !hasPlace : Object.keys(fields).length === 0
      const wanted = takesVariables ? { ...variableFields(ctx.env), ...fields } : fields
      if (!isNew && Object.keys(wanted).length === 0) {
        throw new UsageError('nothing to change: give flags, or set variables of ETCDCTL_')
      }
      await save(ctx, name, wanted)
    },
  }),
  use: subcommand('Chooses the context for all later commands', {
    words: (command) =>
      command.argument('[name]').option('--none', 'use no context any more', false),
    options({ none }, args) {
      if (!none) return { name: oneName(args) }
      if (args.length > 0) throw new UsageError('--none takes no name')
      return { name: undefined }
    },
    async run(ctx, { name }) {
      const contexts = await contextsOf(ctx)
      if (name !== undefined) contexts.context(name, true)
      else if (contexts.current === undefined) return ctx.write('no context is in use\n')
      await changeContexts(contextsFile(ctx.env), { kind: 'use', name })
      await ctx.write(name === undefined ? 'no context is in use\n' : `context ${name} is in use\n`)
      const stronger = ['TSCTL_CONTEXT', 'ETCDCTL_ENDPOINTS'].find((variable) => ctx.env[variable])
      if (stronger !== undefined && ctx.stderr.isTTY) {
        const value = ctx.env[stronger]
        ctx.warn(`but ${stronger}=${value} overrides it in this shell: unset ${stronger}\n`)
      }
    },
  }),
  list: subcommand('Prints the names of all contexts', {
    options: noOptions,
    run: (ctx) => runList(ctx),
  }),
  show: subcommand('Prints the settings of a context, or where each setting comes from', {
    words: (command) =>
      command
        .argument('[name]')
        .option('--effective', 'print every setting of this command and its source', false),
    options({ effective }, args): ShowOptions {
      const [name, ...rest] = args
      if (rest.length > 0) throw new UsageError('show takes one context')
      if (effective && name !== undefined) {
        throw new UsageError(
          '--effective shows the settings of this command line; choose the context with --context',
        )
      }
      return { name, isEffective: effective }
    },
    run: runShow,
  }),
  remove: subcommand('Removes a context', {
    words: (command) => command.argument('<name>'),
    options: (_flags: unknown, args) => ({ name: oneName(args) }),
    async run(ctx, { name }) {
      const { names, current, file } = await contextsOf(ctx)
      if (!names.includes(name)) throw new UsageError(`no context ${name} in ${file}`, 1)
      await changeContexts(contextsFile(ctx.env), { kind: 'remove', name })
      await ctx.write(`context ${name} removed\n`)
      if (current === name && ctx.stderr.isTTY) ctx.warn('no context is in use now\n')
    },
  }),
  import: subcommand('Creates a context from the files of kubeadm on a control plane', {
    words: (command) =>
      ownWords(
        command
          .argument('<kubeadm>')
          .argument('[folder]')
          .option('--name <name>', 'name of the context', 'kubernetes'),
      ),
    options({ name, ...flags }, args) {
      const [kind, folder = kubeadmFolder, ...rest] = args
      if (kind !== 'kubeadm' || rest.length > 0) {
        throw new UsageError(
          'context import reads the files of kubeadm: context import kubeadm [DIR]',
        )
      }
      // Kubernetes does not survive what a careless `del` does there.
      const fields = { protect: ['/registry/'], ...ownFields(flags) }
      return { name: newName([name]), folder, fields }
    },
    async run(ctx, { name, folder, fields }) {
      await save(ctx, name, { ...(await kubeadmFields(folder, ctx.files)), ...fields })
    },
  }),
})
