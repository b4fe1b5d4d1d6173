// `auth enable|disable|status|can-i|who-can` controls authentication and queries permissions.

import type { CallOptions } from '../../connection/calls.js'
import type { Connection } from '../../connection/connect.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { defineGroup, subcommand, UsageError } from '../framework/command.js'
import { requireSingleCluster } from '../framework/single-cluster.js'
import { canICommand } from './auth/can-i.js'
import { whoCanCommand } from './auth/who-can.js'

function noArguments(commandName: string) {
  return (_flags: unknown, args: readonly string[]): undefined => {
    if (args.length === 0) return
    throw new UsageError(`auth ${commandName} command does not accept any arguments`)
  }
}

/**
 * Creates the root role if necessary and grants it to root. etcdctl fails if the role exists but is
 * not granted.
 */
async function grantRootRole(auth: Connection['auth'], budget: () => CallOptions): Promise<void> {
  await succeeds('roleAlreadyExist', () => auth.roleAdd({ name: 'root' }, budget()))
  await auth.userGrantRole({ user: 'root', role: 'root' }, budget())
}

/** Returns whether `call` succeeds, or false if it fails with `code`. Other errors are rethrown. */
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
  'can-i': {
    summary: 'Checks whether the current user may read or write a key',
    command: canICommand,
  },
  disable: subcommand('Disables authentication', {
    options: noArguments('disable'),
    async run(ctx) {
      await requireSingleCluster(ctx)
      const budget = ctx.commandBudget()
      const { auth } = await ctx.connect()
      await auth.authDisable(budget())
      await ctx.write('Authentication Disabled\n')
    },
  }),
  enable: subcommand('Enables authentication', {
    options: noArguments('enable'),
    /**
     * Grants the root role to the root user if it is missing, because authentication could not be
     * disabled again without it.
     */
    async run(ctx) {
      await requireSingleCluster(ctx)
      const budget = ctx.commandBudget()
      const { auth } = await ctx.connect()
      const isEnabled = await succeeds('rootRoleNotExist', () => auth.authEnable(budget()))
      if (!isEnabled) {
        await grantRootRole(auth, budget)
        await auth.authEnable(budget())
      }
      await ctx.write('Authentication Enabled\n')
    },
  }),
  status: subcommand('Prints whether authentication is enabled', {
    options: noArguments('status'),
    async run(ctx) {
      const budget = ctx.commandBudget()
      const { auth } = await ctx.connect()
      await ctx.print({ kind: 'authStatus', response: await auth.authStatus(budget()) })
    },
  }),
  'who-can': {
    summary: 'Prints which users and roles may read or write a key',
    command: whoCanCommand,
  },
})
