// `alarm list` and `alarm disarm` show and clear the alarms that members have raised.

import type { AlarmMember, AlarmRequest } from '../../protocol/etcd/gen/rpc.js'
import { requireSingleCluster } from '../framework/cluster/single-cluster.js'
import { defineGroup, subcommand, UsageError } from '../framework/command.js'

const getAction: AlarmRequest['action'] = 0
const deactivateAction: AlarmRequest['action'] = 2

/** Returns the `options` function of a subcommand that takes no arguments. */
function createNoArgsParser(commandName: string) {
  return (_flags: unknown, args: readonly string[]): undefined => {
    if (args.length > 0) throw new UsageError(`alarm ${commandName} command accepts no arguments`)
  }
}

export const alarmCommand = defineGroup({
  list: subcommand('Lists the active alarms', {
    options: createNoArgsParser('list'),
    rows: { kind: 'alarm' },
    async run(ctx) {
      const budget = ctx.startCommandTimeout()
      const { maintenance } = await ctx.connect()
      await ctx.print({
        kind: 'alarm',
        response: await maintenance.alarm({ action: getAction }, budget()),
      })
    },
  }),
  disarm: subcommand('Disarms all alarms', {
    options: createNoArgsParser('disarm'),
    outcome: { kind: 'alarm', isDisarmed: true },
    /** Disarms every active alarm and prints those that were disarmed. */
    async run(ctx) {
      await requireSingleCluster(ctx)
      const budget = ctx.startCommandTimeout()
      const { maintenance } = await ctx.connect()
      const { alarms } = await maintenance.alarm({ action: getAction }, budget())
      const disarmed: AlarmMember[] = []
      for (const { memberID, alarm } of alarms) {
        const result = await maintenance.alarm(
          { action: deactivateAction, memberID, alarm },
          budget(),
        )
        disarmed.push(...result.alarms)
      }
      const response = { header: undefined, alarms: disarmed }
      await ctx.print({ kind: 'alarm', response, isDisarmed: true })
    },
  }),
})
