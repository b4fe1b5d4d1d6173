// `downgrade validate|enable|cancel` prepares a cluster for members of an older version.
import { DowngradeRequest_DowngradeAction as Action } from '../../protocol/etcd/gen/rpc.js'
import { type CommandContext, defineGroup, etcdctl, subcommand, UsageError } from '../command.js'
import { requireUtf8 } from '../command-line/arguments/text-argument.js'

export interface DowngradeOptions {
  action: 'validate' | 'enable' | 'cancel'
  /** The target version, X.Y or X.Y.Z, which the server validates. It is empty for `cancel`. */
  version: string
}

const actions = { validate: Action.VALIDATE, enable: Action.ENABLE, cancel: Action.CANCEL }

/** Returns the `options` function of a subcommand that takes a target version. */
export function createDowngradeOptionsParser(action: 'validate' | 'enable') {
  return (_flags: unknown, args: readonly string[]): DowngradeOptions => {
    const [version, ...rest] = args
    if (version === undefined) throw new UsageError('TARGET_VERSION not provided')
    if (rest.length > 0) throw new UsageError('too many arguments')
    if (version === '') throw new UsageError('target version not provided')
    return { action, version: requireUtf8(version) }
  }
}

export async function runDowngrade(ctx: CommandContext, options: DowngradeOptions): Promise<void> {
  const { action, version } = options
  const budget = ctx.startCommandTimeout()
  const { maintenance } = await ctx.connect()
  const response = await maintenance.downgrade({ action: actions[action], version }, budget())
  await ctx.out.print({ kind: 'downgrade', action, response })
}

export const downgradeCommand = defineGroup({
  cancel: subcommand('Cancels a downgrade that was enabled', {
    origin: etcdctl(),
    options: (): DowngradeOptions => ({ action: 'cancel', version: '' }),
    outcome: { kind: 'downgrade' },
    run: runDowngrade,
  }),
  enable: subcommand('Starts a downgrade, so that members can run an older version', {
    origin: etcdctl(),
    declareArgs: (command) => command.argument('<TARGET_VERSION>'),
    options: createDowngradeOptionsParser('enable'),
    outcome: { kind: 'downgrade' },
    run: runDowngrade,
  }),
  validate: subcommand('Checks whether the cluster can be downgraded to a version', {
    origin: etcdctl(),
    declareArgs: (command) => command.argument('<TARGET_VERSION>'),
    options: createDowngradeOptionsParser('validate'),
    outcome: { kind: 'downgrade' },
    run: runDowngrade,
  }),
})
