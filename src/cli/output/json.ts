// json.ts: one line of JSON per answer, as Go's encoder writes etcd's message structs.
//
// The names and their order are those of the messages. Mostly a field that is zero, false or empty
// is left out and enums are numbers; watch, lease and endpoint answers are other structs, whose
// fields never vanish. Integers of 64 bits are bare digits, taken over as text. --hex turns the ids
// of the member commands into hexadecimal strings and changes nothing else.
import { durationText } from '../../protocol/etcd/duration.js'
import { jsonString } from '../../protocol/etcd/exact-json.js'
import type { Member, RangeResponse, ResponseHeader } from '../../protocol/etcd/gen/rpc.js'
import { progressLine, userDetail } from './answer-parts.js'
import { hexId } from './numbers.js'
import { JsonRange } from './raw-range-json.js'
import type { Format, Result, ResultKind, ResultOf } from './result.js'

export function newJson({ hex }: { hex: boolean }): Format {
  const print: Format['print'] = (result) => {
    if (result.kind === 'userDetail') return userDetail(result, print)
    if (result.kind === 'leaseKeepAliveEnd') return { stdout: '' }
    const progress = result.kind === 'watch' ? progressLine(result.response) : ''
    return { stdout: `${progress}${hex && isOfMembers(result) ? hexText(result) : text(result)}\n` }
  }
  return {
    print,
    range: () => new JsonRange((rest, pairs) => `${rangeFrame(rest, pairs)}\n`),
  }
}

function text(result: Exclude<Result, ResultOf<'userDetail' | 'leaseKeepAliveEnd'>>): string {
  // The kind picked the entry, so the entry fits the result; the compiler cannot follow that.
  const struct = structs[result.kind as StructKind] as ((result: Result) => string) | undefined
  return struct?.(result) ?? messageText((result as ResultOf<MessageKind>).response)
}

/** Kinds whose answer is printed as the message that it is. */
type MessageKind = Exclude<ResultKind, StructKind | 'userDetail' | 'leaseKeepAliveEnd'>

type StructKind =
  | ('watch' | 'leaseGrant' | 'leaseKeepAlive' | 'leaseTimeToLive' | 'leaseList')
  | ('endpointHealth' | 'endpointStatus' | 'endpointHashKv')
  | ('snapshotStatus' | 'snapshotHashKv' | 'snapshotVerify')

/** Public format: the output of `snapshot status -w json`. */
interface SnapshotStatusJson {
  hash: number
  revision: number
  totalKey: number
  totalSize: number
  version: string | undefined
}

/** Public format: the output of `snapshot hashkv -w json`. */
interface SnapshotHashKvJson {
  hash: number
  hashRevision: number
  compactRevision: number
}

/** Public format: the keys of the object literals in this table are printed as they are. */
const structs: { [K in StructKind]: (result: ResultOf<K>) => string } = {
  watch: ({ response: { header, events, ...rest } }) =>
    object(
      ...whole({
        Header: messageText(header),
        Events: orNull(events.map(({ type, kv, prev_kv }) => messageText({ type, kv, prev_kv }))),
        CompactRevision: rest.compact_revision,
        Canceled: rest.canceled,
        Created: rest.created,
        CancelReason: jsonString(rest.cancel_reason),
      }),
    ),
  leaseGrant: ({ response: { header, ID, TTL, error } }) =>
    object(...fieldsOf(header), ...whole({ ID, TTL, Error: jsonString(error) })),
  leaseKeepAlive: ({ response: { header, ID, TTL } }) =>
    object(...fieldsOf(header), ...whole({ ID, TTL })),
  leaseTimeToLive: ({ response: { header, ID: id, TTL: ttl, grantedTTL, keys } }) => {
    const rest = { id, ttl, 'granted-ttl': grantedTTL, keys: orNull(keys.map(jsonBytes)) }
    return object(...fieldsOf(header), ...whole(rest))
  },
  leaseList: ({ response: { header, leases } }) =>
    object(...fieldsOf(header), `"leases":[${leases.map(({ ID }) => `{"id":${ID}}`)}]`),
  endpointHealth: ({ rows }) =>
    orNull(
      rows.map(({ endpoint, health, tookNs, error }) => {
        const took = jsonString(tookNs === undefined ? '' : durationText(tookNs))
        const rest = error === '' ? {} : { error: jsonString(error) }
        return object(...whole({ endpoint: jsonString(endpoint), health, took, ...rest }))
      }),
    ),
  endpointStatus: ({ rows }) => answers(rows, 'Status'),
  endpointHashKv: ({ rows }) => answers(rows, 'HashKV'),
  snapshotStatus: ({ status: { hash, revision, totalKey, totalSize, version } }) =>
    JSON.stringify({ hash, revision, totalKey, totalSize, version } satisfies SnapshotStatusJson),
  snapshotHashKv: ({ hash: { hash, hashRevision, compactRevision } }) =>
    JSON.stringify({ hash, hashRevision, compactRevision } satisfies SnapshotHashKvJson),
  snapshotVerify: ({ report: { digest, findings, findingCount } }) => {
    const texts = findings.map(({ offset, what }) =>
      object(...whole({ offset, what: jsonString(what) })),
    )
    return object(...whole({ digest: jsonString(digest), findingCount, findings: `[${texts}]` }))
  },
}

const answers = (
  rows: readonly { readonly endpoint: string; readonly response: object }[],
  name: string,
): string =>
  orNull(
    rows.map(({ endpoint, response }) =>
      object(...whole({ Endpoint: jsonString(endpoint), [name]: messageText(response) })),
    ),
  )

const object = (...fields: readonly string[]): string => `{${fields.join(',')}}`

/** Fields that are always there. A string is a text of JSON. */
const whole = (fields: Readonly<Record<string, string | number | boolean>>): string[] =>
  Object.entries(fields).map(([name, value]) => `"${name}":${value}`)

const orNull = (items: readonly string[]): string => (items.length === 0 ? 'null' : `[${items}]`)

/** Bytes are standard base64 with padding. */
const jsonBytes = (bytes: Buffer): string => `"${bytes.toString('base64')}"`

/** A message in the order of its fields, which is the order in which the codecs make them. */
const messageText = (message: object = {}): string => object(...fieldsOf(message))

const fieldsOf = (message: object = {}): string[] =>
  Object.entries(message).flatMap(([name, value]) => {
    // That of a key is a number.
    const isText = textFields.has(name) && !(name === 'version' && 'mod_revision' in message)
    return isZero(value, isText) ? [] : `"${name}":${valueText(name, value, isText)}`
  })

/** Fields that hold text. In the others a string is a number of 64 bits. */
const textFields: ReadonlySet<string> = new Set([
  ...['name', 'peerURLs', 'clientURLs', 'roles', 'users'],
  ...['version', 'storageVersion', 'targetVersion', 'errors'],
])

function isZero(value: unknown, isText: boolean): boolean {
  if (typeof value === 'object') return (value as { length?: number }).length === 0
  return value === '0' ? !isText : !value
}

function valueText(name: string, value: unknown, isText: boolean): string {
  if (Array.isArray(value)) return `[${value.map((item) => valueText(name, item, isText))}]`
  if (Buffer.isBuffer(value)) return jsonBytes(value)
  if (typeof value === 'object' && value !== null) {
    // What Go's encoder makes of a choice between messages.
    return name === 'responses' ? `{"Response":${messageText(value)}}` : messageText(value)
  }
  return isText ? jsonString(String(value)) : String(value)
}

/** With a mark or text in the place of the pairs. */
function rangeFrame({ header, more, count }: RangeResponse, pairs: string | undefined): string {
  const kvs = pairs === undefined ? [] : [`"kvs":[${pairs}]`]
  return object(...fieldsOf({ header }), ...kvs, ...fieldsOf({ more, count }))
}

type MembersResult = ResultOf<
  'memberList' | 'memberAdd' | 'memberRemove' | 'memberUpdate' | 'memberPromote'
>

const isOfMembers = (result: Result): result is MembersResult => result.kind.startsWith('member')

function hexText(result: MembersResult): string {
  const { header, members } = result.response
  const member = result.kind === 'memberAdd' ? result.response.member : undefined
  const added = member === undefined ? 'null' : hexMember(member)
  return object(
    `"header":${header === undefined ? 'null' : hexHeader(header)}`,
    ...(result.kind === 'memberAdd' ? [`"member":${added}`] : []),
    `"members":[${members.map(hexMember)}]`,
  )
}

const hexHeader = ({ cluster_id, member_id, ...rest }: ResponseHeader): string =>
  object(
    `"cluster_id":"${hexId(cluster_id)}"`,
    `"member_id":"${hexId(member_id)}"`,
    ...fieldsOf(rest),
  )

const hexMember = ({ ID, ...rest }: Member): string =>
  object(`"ID":"${hexId(ID)}"`, ...fieldsOf(rest))
