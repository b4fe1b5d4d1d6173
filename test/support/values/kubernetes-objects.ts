// This test helper builds small Kubernetes objects, in JSON and in the protobuf envelope.

/** Encodes a length-delimited protobuf field. */
export function protobufField(fieldNumber: number, ...parts: (string | Buffer)[]): Buffer {
  const varint = (n: number): number[] => (n < 128 ? [n] : [(n & 127) | 128, ...varint(n >> 7)])
  const payload = Buffer.concat(parts.map((part) => Buffer.from(part)))
  return Buffer.concat([
    Buffer.from([...varint(fieldNumber * 8 + 2), ...varint(payload.length)]),
    payload,
  ])
}

/** Encodes a ConfigMap or Secret of the namespace `shop` as the API server stores it. */
export function encodeDataObject(
  kind: 'ConfigMap' | 'Secret',
  { name, data, extra = [] }: { name: string; data: Record<string, string>; extra?: Buffer[] },
): Buffer {
  const field = protobufField
  const entries = Object.entries(data).map(([key, text]) => field(2, field(1, key), field(2, text)))
  return Buffer.concat([
    Buffer.from('k8s\0'),
    field(1, field(1, 'v1'), field(2, kind)),
    field(2, field(1, field(1, name), field(3, 'shop')), ...entries, ...extra),
  ])
}

export interface ObjectFields {
  readonly metadata?: object
  readonly [field: string]: unknown
}

/** Returns an object in JSON. `type` is as in `batch/v1 Job`, and the uid is `uid-NAME`. */
export function jsonObject(
  type: string,
  name: string,
  { metadata, ...fields }: ObjectFields = {},
): string {
  const [apiVersion, kind] = type.split(' ')
  return JSON.stringify({
    apiVersion,
    kind,
    metadata: { name, uid: `uid-${name}`, ...metadata },
    ...fields,
  })
}
