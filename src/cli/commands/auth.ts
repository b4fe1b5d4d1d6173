// `auth enable|disable|status|can-i|who-can` controls authentication and queries permissions.

import type { CallOptions } from '../../connection/calls.js'
import type { Connection } from '../../connection/connect.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { defineGroup, subcommand, UsageError } from '../framework/command.js'
import { requireSingleCluster } from '../framework/single-cluster.js'
import { canICommand } from './auth/can-i.js'
import { whoCanCommand } from './auth/who-can.js'

/** Returns the `options` function of a subcommand that takes no arguments. */
function createNoArgsParser(commandName: string) {
  return (_flags: unknown, args: readonly string[]): undefined => {
    if (args.length === 0) return
    throw new UsageError(`auth ${commandName} command does not accept any arguments`)
  }
}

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
  'can-i': {
    summary: 'Checks whether the current user may read or write a key',
    command: canICommand,
  },
  disable: subcommand('Disables authentication', {
    options: createNoArgsParser('disable'),
    async run(ctx) {
      await requireSingleCluster(ctx)
      const budget = ctx.startCommandTimeout()
      const { auth } = await ctx.connect()
      await auth.authDisable(budget())
      await ctx.write('Authentication Disabled\n')
    },
  }),
  enable: subcommand('Enables authentication', {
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
      await ctx.write('Authentication Enabled\n')
    },
  }),
  status: subcommand('Prints whether authentication is enabled', {
    options: createNoArgsParser('status'),
    async run(ctx) {
      const budget = ctx.startCommandTimeout()
      const { auth } = await ctx.connect()
      await ctx.print({ kind: 'authStatus', response: await auth.authStatus(budget()) })
    },
  }),
  'who-can': {
    summary: 'Prints which users and roles may read or write a key',
    command: whoCanCommand,
  },
})
