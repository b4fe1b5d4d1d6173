// This module lists the unary RPCs of etcd's Maintenance service.
import { AlarmType } from '../../protocol/etcd/gen/rpc_alarm_type.js'
import * as rpc from '../../protocol/etcd/gen/rpc_maintenance.js'
import { local, type MethodCodec, read, type ServiceCodecs, write } from './method-codec.js'

export const maintenanceCodecs = {
  alarm: {
    ...write(rpc.AlarmRequest, rpc.AlarmResponse, {
      action: rpc.AlarmRequest_AlarmAction,
      alarm: AlarmType,
    }),
    // Listing the alarms goes through the log too. A repeated disarming would report no alarm.
    execute(request, options, { send }) {
      const isRepeatable = request.action === rpc.AlarmRequest_AlarmAction.GET
      return send('alarm', request, { isRepeatable, ...options })
    },
  } satisfies MethodCodec<rpc.AlarmRequest, rpc.AlarmResponse>,
  status: read(rpc.StatusRequest, rpc.StatusResponse),
  defragment: local(rpc.DefragmentRequest, rpc.DefragmentResponse),
  hash: read(rpc.HashRequest, rpc.HashResponse),
  hashKV: read(rpc.HashKVRequest, rpc.HashKVResponse),
  moveLeader: write(rpc.MoveLeaderRequest, rpc.MoveLeaderResponse),
  downgrade: write(rpc.DowngradeRequest, rpc.DowngradeResponse, {
    action: rpc.DowngradeRequest_DowngradeAction,
  }),
} satisfies ServiceCodecs
