// `tsctl user` manages users, their passwords and their roles.

import { noSecret, Secret } from '../../platform/secret.js'
import {
  type CommandContext,
  defineGroup,
  etcdctl,
  refuseArgs,
  subcommand,
  UsageError,
} from '../command.js'
import { type ArgsDeclaration, describeEmpty } from '../command-line/arguments/declaration.js'
import { optionalText, parseLocalPath } from '../command-line/arguments/flag-values.js'
import { requireNameArg, requireUtf8 } from '../command-line/arguments/text-argument.js'
import type { RoleResponse } from '../output/result.js'
import { requireSingleCluster } from '../runtime/cluster/single-cluster.js'

export interface UserOptions {
  user: string
}

function createUserOptionsParser(commandName: string) {
  return (_flags: unknown, args: readonly string[]): UserOptions => ({
    user: requireNameArg(args, `user ${commandName} command requires user name as its argument`),
  })
}

/**
 * Where a user's password comes from. `{ known }` holds a password from the command line, `prompt`
 * prompts for it twice, `input` reads a line from standard input without a
 * prompt, and `nowhere` means that the user has no password.
 */
export type PasswordSource = { known: Secret } | 'nowhere' | 'prompt' | 'input'

export interface UserAddOptions extends UserOptions {
  password: PasswordSource
}

interface InteractiveFlags {
  interactive: boolean
}

interface AddFlags extends InteractiveFlags {
  newUserPassword: string
  noPassword: boolean
}

export function parseUserAddOptions(flags: AddFlags, args: readonly string[]): UserAddOptions {
  const name = requireNameArg(args, 'user add command requires user name as its argument')
  if (flags.noPassword) return { user: name, password: 'nowhere' }
  const { newUserPassword } = flags
  if (newUserPassword !== '') {
    return { user: name, password: { known: toPassword(newUserPassword) } }
  }
  const colonIndex = name.indexOf(':')
  if (colonIndex < 0) return { user: name, password: passwordSourceOf(flags) }
  if (colonIndex === 0) throw new UsageError('empty user name is not allowed')
  const known = toPassword(name.slice(colonIndex + 1))
  return { user: name.slice(0, colonIndex), password: { known } }
}

const toPassword = (text: string): Secret => new Secret(requireUtf8(text))

const passwordSourceOf = ({ interactive }: InteractiveFlags): PasswordSource =>
  interactive ? 'prompt' : 'input'

/**
 * Obtains the password. Commands call this function before they connect, because the user may take
 * longer to type than a connection stays open.
 */
async function readPassword(
  ctx: CommandContext,
  { user, password }: UserAddOptions,
): Promise<Secret> {
  if (password === 'nowhere') return noSecret
  if (password === 'prompt') return promptWithConfirmation(ctx, user)
  const text = password === 'input' ? await ctx.input.promptPassword() : password.known.reveal()
  // etcdctl reads only the first word of the line, and accepts an empty password.
  if (ctx.isDropIn) return toPassword(password === 'input' ? text.replace(/\s.*/s, '') : text)
  if (text === '') {
    const advice =
      'For a user who logs in only with a certificate, run `user add NAME --no-password`'
    throw new UsageError(`${describeEmpty('the password')} ${advice}`)
  }
  return toPassword(text)
}

async function promptWithConfirmation(ctx: CommandContext, user: string): Promise<Secret> {
  // A pipe usually has the password once, and the second prompt then reads nothing.
  const hint = ctx.input.stream().isTTY
    ? undefined
    : 'standard input is not a terminal; to read the password from it, add --interactive=false'
  const { promptPassword } = ctx.input
  const first = await promptPassword(`Password of ${user}: `)
  if (first === '') throw new UsageError('empty password', 'invalidArguments', hint)
  const confirmation = await promptPassword(`Type password of ${user} again for confirmation: `)
  if (confirmation !== first)
    throw new UsageError('given passwords are different', 'invalidArguments', hint)
  return toPassword(first)
}

function createUserRoleOptionsParser(usageMessage: string) {
  return (_flags: unknown, args: readonly string[]): UserOptions & { role: string } => {
    const [user, role, ...rest] = args
    if (user === undefined || role === undefined || rest.length > 0)
      throw new UsageError(usageMessage)
    return { user: requireUtf8(user), role: requireUtf8(role) }
  }
}

const withUserNameArg = <Flags>(command: ArgsDeclaration<Flags>) => command.argument('<user name>')

const withInteractiveFlag = <Flags>(command: ArgsDeclaration<Flags>) =>
  command.option('--interactive', 'prompt for the password; if false, read it from stdin', true)

export const userCommand = defineGroup({
  add: subcommand('Creates a user', {
    origin: etcdctl('interactive', 'new-user-password', 'no-password'),
    declareArgs: (command) =>
      withInteractiveFlag(command.argument('<user name or user:password>'))
        .option('--new-user-password <string>', 'the password of the new user', optionalText, '')
        .option('--no-password', 'create a user without a password (certificate login)', false),
    options: parseUserAddOptions,
    outcome: { kind: 'userAdd' },
    extraArgAdvice: 'pass a password with --new-user-password',
    async run(ctx, options) {
      await requireSingleCluster(ctx)
      const { user } = options
      const password = await readPassword(ctx, options)
      const no_password = options.password === 'nowhere'
      const { auth } = await ctx.connect()
      const request = { name: user, password: password.reveal(), options: { no_password } }
      const response = await auth.userAdd(request, ctx.commandTimeout())
      await ctx.out.print({ kind: 'userAdd', user, response })
    },
  }),
  delete: subcommand('Deletes a user', {
    origin: etcdctl(),
    declareArgs: withUserNameArg,
    options: createUserOptionsParser('delete'),
    outcome: { kind: 'userDelete' },
    async run(ctx, { user }) {
      await requireSingleCluster(ctx)
      const { auth } = await ctx.connect()
      const response = await auth.userDelete({ name: user }, ctx.commandTimeout())
      await ctx.out.print({ kind: 'userDelete', user, response })
    },
  }),
  get: subcommand('Prints the roles of a user', {
    origin: etcdctl('detail'),
    declareArgs: (command) =>
      withUserNameArg(command).option('--detail', 'print the permissions of each role', false),
    options({ detail }, args) {
      return { ...createUserOptionsParser('get')(undefined, args), detail }
    },
    rows: ({ detail }) => ({ kind: detail ? 'userDetail' : 'userGet', isSimpleText: detail }),
    async run(ctx, options) {
      const { user, detail } = options
      const { auth } = await ctx.connect()
      const budget = ctx.startCommandTimeout()
      const response = await auth.userGet({ name: user }, budget())
      if (!detail) return ctx.out.print({ kind: 'userGet', user, response })
      const roles: RoleResponse[] = []
      for (const role of response.roles) {
        roles.push({ role, response: await auth.roleGet({ role }, budget()) })
      }
      await ctx.out.print({ kind: 'userDetail', user, roles })
    },
  }),
  'grant-role': subcommand('Grants a role to a user', {
    origin: etcdctl(),
    declareArgs: (command) => withUserNameArg(command).argument('<role name>'),
    options: createUserRoleOptionsParser(
      'user grant command requires user name and role name as its argument',
    ),
    outcome: { kind: 'userGrantRole' },
    async run(ctx, options) {
      await requireSingleCluster(ctx)
      const { user, role } = options
      const { auth } = await ctx.connect()
      const response = await auth.userGrantRole({ user, role }, ctx.commandTimeout())
      await ctx.out.print({ kind: 'userGrantRole', user, role, response })
    },
  }),
  list: subcommand('Prints the names of all users', {
    origin: etcdctl(),
    options: refuseArgs('user list command requires no arguments'),
    rows: { kind: 'userList' },
    run: async (ctx) => (await import('./user/list.js')).listUsers(ctx),
  }),
  passwd: subcommand('Changes the password of a user', {
    origin: etcdctl('interactive'),
    declareArgs: (command) =>
      withInteractiveFlag(withUserNameArg(command))
        .option(
          '--data-dir <string>',
          'data directory of a stopped member, for an offline change',
          parseLocalPath,
        )
        .option(
          '--wal-dir <string>',
          'WAL directory; default: member/wal in --data-dir',
          parseLocalPath,
        )
        .needs('wal-dir', 'data-dir'),
    options(flags, args) {
      const { dataDir, walDir } = flags
      const user = createUserOptionsParser('passwd')(undefined, args)
      return { ...user, password: passwordSourceOf(flags), dataDir, walDir }
    },
    outcome: { kind: 'userPasswd' },
    async run(ctx, options) {
      await requireSingleCluster(ctx)
      const password = await readPassword(ctx, options)
      const { user, dataDir, walDir } = options
      if (dataDir !== undefined) {
        const { changePasswordOffline } = await import('./user/offline-passwd.js')
        return changePasswordOffline(ctx, { user, password, dataDir, walDir })
      }
      const { auth } = await ctx.connect()
      const request = { name: user, password: password.reveal() }
      const response = await auth.userChangePassword(request, ctx.commandTimeout())
      await ctx.out.print({ kind: 'userPasswd', response })
    },
  }),
  'revoke-role': subcommand('Removes a role from a user', {
    origin: etcdctl(),
    declareArgs: (command) => withUserNameArg(command).argument('<role name>'),
    options: createUserRoleOptionsParser(
      'user revoke-role requires user name and role name as its argument',
    ),
    outcome: { kind: 'userRevokeRole' },
    async run(ctx, options) {
      await requireSingleCluster(ctx)
      const { user, role } = options
      const { auth } = await ctx.connect()
      const response = await auth.userRevokeRole({ name: user, role }, ctx.commandTimeout())
      await ctx.out.print({ kind: 'userRevokeRole', user, role, response })
    },
  }),
})
