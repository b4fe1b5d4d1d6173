// `auth` controls authentication, prints tokens, queries permissions, and exports and imports users
// and roles.

import type { Connection } from '../../connection/connect.js'
import type { CallOptions } from '../../connection/contracts/calls.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { defineGroup, etcdctl, refuseArgs, subcommand } from '../command.js'
import { requireOneArg } from '../command-line/arguments/text-argument.js'
import { forceFlag } from '../command-line/flags/input-flags.js'
import { parseSourceFlag } from '../command-line/flags/source-flag.js'
import { requireSingleCluster } from '../runtime/cluster/single-cluster.js'
import { canICommand } from './auth/can-i.js'
import { whoCanCommand } from './auth/who-can.js'

/** Returns the `options` function of a subcommand that takes no arguments. */
const createNoArgsParser = (commandName: string) =>
  refuseArgs(`auth ${commandName} command does not accept any arguments`)

/**
 * Grants the root role to the root user, and creates the role first if it does not exist. An
 * existing role is accepted here, whereas etcdctl fails on it.
 */
async function grantRootRole(auth: Connection['auth'], budget: () => CallOptions): Promise<void> {
  await succeeds('roleAlreadyExist', () => auth.roleAdd({ name: 'root' }, budget()))
  await auth.userGrantRole({ user: 'root', role: 'root' }, budget())
}

/**
 * Returns true if `call` succeeds, and false if it fails with `code`. Other errors are rethrown.
 */
async function succeeds(code: EtcdError['code'], call: () => Promise<unknown>): Promise<boolean> {
  try {
    await call()
    return true
  } catch (error) {
    if (error instanceof EtcdError && error.code === code) return false
    throw error
  }
}

export const authCommand = defineGroup({
  'can-i': subcommand('Checks whether the current user may read or write a key', canICommand),
  disable: subcommand('Disables authentication', {
    origin: etcdctl(),
    options: createNoArgsParser('disable'),
    async run(ctx) {
      await requireSingleCluster(ctx)
      const budget = ctx.startCommandTimeout()
      const { auth } = await ctx.connect()
      await auth.authDisable(budget())
      await ctx.out.write('Authentication Disabled\n')
    },
  }),
  enable: subcommand('Enables authentication', {
    origin: etcdctl(),
    options: createNoArgsParser('enable'),
    /**
     * Enables authentication, after granting the root role to the root user if the user lacks it.
     * etcd requires that role, because authentication could not be disabled again without it.
     */
    async run(ctx) {
      await requireSingleCluster(ctx)
      const budget = ctx.startCommandTimeout()
      const { auth } = await ctx.connect()
      const isEnabled = await succeeds('rootRoleNotExist', () => auth.authEnable(budget()))
      if (!isEnabled) {
        await grantRootRole(auth, budget)
        await auth.authEnable(budget())
      }
      await ctx.out.write('Authentication Enabled\n')
    },
  }),
  export: subcommand('Prints all users, roles and permissions for `auth import`', {
    printsData: true,
    declareArgs: (command) =>
      command.option(
        '--from <source>',
        'read from a snapshot, a backup (FOLDER[@TIME]), a data directory, or another cluster',
        parseSourceFlag,
      ),
    options({ from }, args) {
      createNoArgsParser('export')(undefined, args)
      return from
    },
    formats: 'rows',
    async rows() {
      const { accessColumns } = await import('./auth/access-rows.js')
      return { columns: accessColumns, isSimpleText: true, hasJsonDocument: true }
    },
    run: async (ctx, from) => (await import('./auth/export.js')).exportAccess(ctx, from),
  }),
  import: subcommand('Makes users, roles and permissions match a file', {
    declareArgs: (command) =>
      command
        .argument('<file>', 'path')
        .option('--prune', 'delete users and roles that are not in the file', false)
        .option(...forceFlag)
        .option('--reset-passwords', 'also set the passwords of existing users', false)
        .option('--dry-run', 'print the changes without applying them', false)
        .option('--exit-code', 'with --dry-run: exit with code 7 if anything differs', false)
        .needs('exit-code', 'dry-run')
        .option('--yes', 'do not ask for confirmation', false),
    options(flags, args) {
      const file = requireOneArg(args, 'auth import needs one file name, or - for standard input')
      return { ...flags, file }
    },
    formats: 'rows',
    outcome: async () => ({ columns: (await import('./auth/access-rows.js')).changeColumns }),
    run: async (ctx, options) => (await import('./auth/import.js')).importAccess(ctx, options),
  }),
  status: subcommand('Prints whether authentication is enabled', {
    origin: etcdctl(),
    options: createNoArgsParser('status'),
    rows: { kind: 'authStatus' },
    sorting: 'none',
    async run(ctx) {
      const budget = ctx.startCommandTimeout()
      const { auth } = await ctx.connect()
      await ctx.out.print({ kind: 'authStatus', response: await auth.authStatus(budget()) })
    },
  }),
  token: subcommand('Logs in and prints a token for ETCDCTL_AUTH_JWT_TOKEN', {
    printsData: true,
    options: createNoArgsParser('token'),
    formats: ['simple'],
    run: async (ctx) => (await import('./auth/token.js')).printToken(ctx),
  }),
  'who-can': subcommand('Prints which users and roles may read or write a key', whoCanCommand),
})
