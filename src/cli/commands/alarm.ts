// `alarm list` and `alarm disarm` show and clear the alarms that members have raised.

import { AlarmRequest_AlarmAction as Action } from '../../protocol/etcd/gen/rpc_maintenance.js'
import { defineGroup, etcdctl, refuseArgs, subcommand } from '../command.js'
import { requireSingleCluster } from '../runtime/cluster/single-cluster.js'
import { disarmAlarms } from './alarm/disarm.js'

export const alarmCommand = defineGroup({
  list: subcommand('Lists the active alarms', {
    origin: etcdctl(),
    options: refuseArgs('alarm list command accepts no arguments'),
    rows: { kind: 'alarm' },
    async run(ctx) {
      const budget = ctx.startCommandTimeout()
      const { maintenance } = await ctx.connect()
      await ctx.out.print({
        kind: 'alarm',
        response: await maintenance.alarm({ action: Action.GET }, budget()),
      })
    },
  }),
  disarm: subcommand('Disarms all alarms', {
    origin: etcdctl(),
    options: refuseArgs('alarm disarm command accepts no arguments'),
    outcome: { kind: 'alarm', isDisarmed: true },
    /** Disarms every active alarm and prints those that were disarmed. */
    async run(ctx) {
      await requireSingleCluster(ctx)
      const budget = ctx.startCommandTimeout()
      const { maintenance } = await ctx.connect()
      const { alarms } = await maintenance.alarm({ action: Action.GET }, budget())
      const disarmed = await disarmAlarms(maintenance, alarms, budget)
      const response = { header: undefined, alarms: disarmed }
      await ctx.out.print({ kind: 'alarm', response, isDisarmed: true })
    },
  }),
})
