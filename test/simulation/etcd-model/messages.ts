// This module converts the values of the model to the messages and errors of etcd's protocol.
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import type { DeepPartial } from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError, type EtcdErrorCode } from '../../../src/protocol/etcd/rpc-errors.js'
import { RpcError, type StatusCode } from '../../../src/protocol/grpc/status.js'
import type { ModelEvent } from './history.js'

interface Codec<Message> {
  fromPartial(fields: DeepPartial<Message>): Message
  encode(message: Message): { finish(): Uint8Array }
}

export const encode = <Message>(codec: Codec<Message>, fields: DeepPartial<Message>): Buffer =>
  Buffer.from(codec.encode(codec.fromPartial(fields)).finish())

export const toKeyValue = (event: ModelEvent): KeyValue =>
  KeyValue.create({
    key: Buffer.from(event.key),
    value: Buffer.from(event.value ?? ''),
    create_revision: String(event.createRevision),
    mod_revision: String(event.revision),
    version: String(event.version),
    lease: String(event.lease),
  })

/** Returns the gRPC status with which etcd reports an error. */
export function etcdStatus(code: EtcdErrorCode): RpcError {
  const { status, message } = new EtcdError(code)
  return new RpcError(status as StatusCode, message)
}
