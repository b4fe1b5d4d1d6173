// This module lists the unary RPCs of etcd's Maintenance service.
import { AlarmType } from '../../protocol/etcd/gen/rpc_alarm_type.js'
import * as rpc from '../../protocol/etcd/gen/rpc_maintenance.js'
import { local, read, repeatable, type ServiceCodecs, write } from './method-codec.js'

export const maintenanceCodecs = {
  alarm: repeatable(rpc.AlarmRequest, rpc.AlarmResponse, {
    action: rpc.AlarmRequest_AlarmAction,
    alarm: AlarmType,
  }),
  status: read(rpc.StatusRequest, rpc.StatusResponse),
  defragment: local(rpc.DefragmentRequest, rpc.DefragmentResponse),
  hash: read(rpc.HashRequest, rpc.HashResponse),
  hashKV: read(rpc.HashKVRequest, rpc.HashKVResponse),
  moveLeader: repeatable(rpc.MoveLeaderRequest, rpc.MoveLeaderResponse),
  downgrade: write(rpc.DowngradeRequest, rpc.DowngradeResponse, {
    action: rpc.DowngradeRequest_DowngradeAction,
  }),
} satisfies ServiceCodecs
