// This module lists the unary RPCs of etcd's KV service.
import * as rpc from '../../protocol/etcd/gen/rpc_kv.js'
import { read, type ServiceCodecs, write } from './method-codec.js'

const rangeEnums = {
  sort_order: rpc.RangeRequest_SortOrder,
  sort_target: rpc.RangeRequest_SortTarget,
}
const compareEnums = {
  result: rpc.Compare_CompareResult,
  target: rpc.Compare_CompareTarget,
}

export const kvCodecs = {
  range: read(rpc.RangeRequest, rpc.RangeResponse, rangeEnums),
  put: write(rpc.PutRequest, rpc.PutResponse),
  deleteRange: write(rpc.DeleteRangeRequest, rpc.DeleteRangeResponse),
  txn: write(rpc.TxnRequest, rpc.TxnResponse, { ...rangeEnums, ...compareEnums }),
  compact: write(rpc.CompactionRequest, rpc.CompactionResponse),
} satisfies ServiceCodecs

export const encodeRangeRequest = (request: rpc.DeepPartial<rpc.RangeRequest>): Uint8Array =>
  rpc.RangeRequest.encode(rpc.RangeRequest.fromPartial(request)).finish()
