// This module finds values that are unreadable without --decode. The fast path uses it too.

import {
  type FieldSpan,
  type KeyValueSpan,
  locateField,
  locateKeyValue,
  rangeTag,
} from '../../protocol/etcd/wire.js'
import { hasKubernetesEncoding } from './envelope.js'

/** Returns whether an encoded range response has a value in a binary encoding of Kubernetes. */
export function hasKubernetesValue(message: Buffer): boolean {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  const kv: KeyValueSpan = { keyFrom: 0, keyTo: 0, valueFrom: 0, valueTo: 0 }
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag !== rangeTag.kvs) continue
    locateKeyValue(message, field, kv)
    const value = message.subarray(kv.valueFrom, kv.valueTo)
    if (hasKubernetesEncoding(value)) return true
  }
  return false
}
