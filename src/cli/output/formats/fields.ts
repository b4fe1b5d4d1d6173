// This module implements etcdctl's fields format, which prints one line of `"Name" : value` for
// each field of a response.
//
// Strings are quoted as in Go, so that any bytes fit on one line. As in etcdctl, some names repeat
// and some values (durations, errors and enum names) are unquoted; scripts depend on that. With
// --hex, cluster and member IDs are hexadecimal without padding, and lease IDs are hexadecimal and
// padded to 16 digits. The `Leader` of `endpoint status` stays decimal.
import { formatGoDuration } from '../../../protocol/etcd/duration.js'
import { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  TxnResponse,
} from '../../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import {
  emptyRangeResponse,
  mergeRangeMetadata,
  summarizeRange,
} from '../../../protocol/etcd/range-summary.js'
import { type FieldSpan, locateField, rangeTag } from '../../../protocol/etcd/wire.js'
import { OutputBuffer } from '../output-buffer.js'
import {
  type Format,
  type RangePrinter,
  type Result,
  type ResultKind,
  type ResultOf,
  UnsupportedFormatError,
} from '../result.js'
import { zeroPaddedId } from '../text/numbers.js'
import {
  alarmName,
  eventName,
  formatUserDetail,
  permissionName,
  progressLine,
} from './response-text.js'

export function createFieldsFormat({ hex }: { hex: boolean }): Format {
  const ids: IdFormatters = hex
    ? { member: hexId, lease: zeroPaddedId }
    : { member: (id) => id, lease: (id) => id }
  const print: Format['print'] = (result) => {
    if (result.kind === 'userDetail') return formatUserDetail(result, print)
    // The cast is safe because the formatter was selected by `result.kind` and therefore accepts
    // this result. The compiler cannot infer that.
    const formatResult = formatters[result.kind] as
      | ((result: Result, ids: IdFormatters) => string)
      | undefined
    if (formatResult === undefined) throw UnsupportedFormatError.unsupportedResult('fields')
    return { stdout: formatResult(result, ids) }
  }
  return { print, createRangePrinter: () => createRangePrinter(ids) }
}

interface IdFormatters {
  member(id: string): string
  lease(id: string): string
}

/**
 * The formatter for each kind of result. A kind without an entry cannot be printed in this format.
 */
const formatters: { [K in ResultKind]?: (result: ResultOf<K>, ids: IdFormatters) => string } = {
  put: ({ response }, ids) => formatPut(response, ids),
  get: ({ response }, ids) => formatRange(response, ids),
  del: ({ response }, ids) => formatDeleteRange(response, ids),
  txn: ({ response }, ids) => formatTxn(response, ids),
  watch: ({ response }, ids) =>
    progressLine(response) +
    formatHeader(response, ids) +
    formatEach(
      response.events,
      ({ type, kv, prev_kv: previous }) =>
        unquotedField('Type', eventName(type)) +
        (previous ? formatKeyValue(previous, 'Prev', ids) : '') +
        (kv ? formatKeyValue(kv, '', ids) : ''),
    ),
  leaseGrant: ({ response }, ids) =>
    formatHeader(response, ids) +
    unquotedField('ID', ids.lease(response.ID)) +
    unquotedField('TTL', response.TTL),
  leaseRevoke: ({ response }, ids) => formatHeader(response, ids),
  leaseKeepAlive: ({ response }, ids) =>
    formatHeader(response, ids) +
    unquotedField('ID', ids.lease(response.ID)) +
    unquotedField('TTL', response.TTL),
  leaseKeepAliveEnd: () => '',
  leaseTimeToLive: ({ response }, ids) =>
    formatHeader(response, ids) +
    unquotedField('ID', ids.lease(response.ID)) +
    unquotedField('TTL', response.TTL) +
    unquotedField('GrantedTTL', response.grantedTTL) +
    formatEach(response.keys, (key) => quotedField('Key', key)),
  leaseList: ({ response }, ids) =>
    formatHeader(response, ids) +
    formatEach(response.leases, ({ ID }) => unquotedField('ID', ids.lease(ID))),
  memberList: ({ response }, ids) =>
    formatHeader(response, ids) +
    formatEach(
      response.members,
      (member) =>
        unquotedField('ID', ids.member(member.ID)) +
        quotedField('Name', member.name) +
        formatEach(member.peerURLs, (url) => quotedField('PeerURL', url)) +
        formatEach(member.clientURLs, (url) => quotedField('ClientURL', url)) +
        `${unquotedField('IsLearner', member.isLearner)}\n`,
    ),
  endpointHealth: ({ rows }) =>
    formatEach(
      rows,
      ({ endpoint, health, tookNs, error }) =>
        quotedField('Endpoint', endpoint) +
        unquotedField('Health', health) +
        unquotedField('Took', tookNs === undefined ? '' : formatGoDuration(tookNs)) +
        `${unquotedField('Error', error)}\n`,
    ),
  endpointStatus: (result, ids) => formatEndpointStatus(result, ids),
  endpointHashKv: ({ rows }, ids) =>
    formatEach(
      rows,
      ({ endpoint, response }) =>
        formatHeader(response, ids) +
        quotedField('Endpoint', endpoint) +
        unquotedField('Hash', response.hash) +
        `${unquotedField('HashRevision', response.hash_revision)}\n`,
    ),
  alarm: ({ response }, ids) =>
    formatHeader(response, ids) +
    formatEach(
      response.alarms,
      ({ memberID, alarm }) =>
        unquotedField('MemberID', ids.member(memberID)) +
        `${unquotedField('AlarmType', alarmName(alarm))}\n`,
    ),
  roleAdd: ({ response }, ids) => formatHeader(response, ids),
  roleDelete: ({ response }, ids) => formatHeader(response, ids),
  roleGet: ({ response }, ids) =>
    formatHeader(response, ids) +
    formatEach(
      response.perm,
      ({ permType, key, range_end: rangeEnd }) =>
        // etcdctl prints two spaces here.
        unquotedField('PermType', ` ${permissionName(permType)}`) +
        quotedField('Key', key) +
        quotedField('RangeEnd', rangeEnd),
    ),
  roleList: ({ response }, ids) => {
    const roles = formatEach(response.roles, (role) => ` ${quoteGoString(role)}`)
    return `${formatHeader(response, ids)}"Roles" :${roles}\n`
  },
  roleGrantPermission: ({ response }, ids) => formatHeader(response, ids),
  roleRevokePermission: ({ response }, ids) => formatHeader(response, ids),
  userAdd: ({ response }, ids) => formatHeader(response, ids),
  userDelete: ({ response }, ids) => formatHeader(response, ids),
  userPasswd: ({ response }, ids) => formatHeader(response, ids),
  userGrantRole: ({ response }, ids) => formatHeader(response, ids),
  userRevokeRole: ({ response }, ids) => formatHeader(response, ids),
  snapshotStatus: ({ rows, withFile }) =>
    formatEach(
      rows,
      ({ file, status: { hash, revision, totalKey, totalSize, version } }) =>
        (withFile ? quotedField('File', file) : '') +
        unquotedField('Hash', hash) +
        unquotedField('Revision', revision) +
        unquotedField('Keys', totalKey) +
        unquotedField('Size', totalSize) +
        unquotedField('Version', version),
    ),
  snapshotHashKv: ({ hash: { hash, hashRevision, compactRevision } }) =>
    unquotedField('Hash', hash) +
    unquotedField('Hash revision', hashRevision) +
    unquotedField('Compact revision', compactRevision),
  snapshotVerify: ({ rows, withFile }) =>
    formatEach(
      rows,
      ({ file, report: { digest, findings, findingCount } }) =>
        (withFile ? quotedField('File', file) : '') +
        unquotedField('Digest', digest) +
        unquotedField('Findings', findingCount) +
        formatEach(
          findings,
          ({ offset, what }) => unquotedField('Offset', offset) + quotedField('What', what),
        ),
    ),
}

const unquotedField = (name: string, value: string | number | boolean | undefined): string =>
  `"${name}" : ${value}\n`

const quotedField = (name: string, value: string | Buffer): string =>
  `"${name}" : ${quoteGoString(value)}\n`

const formatEach = <T>(items: readonly T[], formatItem: (item: T) => string): string =>
  items.map(formatItem).join('')

const emptyHeader: ResponseHeader = {
  cluster_id: '0',
  member_id: '0',
  revision: '0',
  raft_term: '0',
}

function formatHeader(response: { header: ResponseHeader | undefined }, ids: IdFormatters): string {
  const { cluster_id, member_id, revision, raft_term } = response.header ?? emptyHeader
  return (
    unquotedField('ClusterID', ids.member(cluster_id)) +
    unquotedField('MemberID', ids.member(member_id)) +
    (revision === '0' || revision.startsWith('-') ? '' : unquotedField('Revision', revision)) +
    unquotedField('RaftTerm', raft_term)
  )
}

const formatKeyValue = (kv: KeyValue, prefix: 'Prev' | '', ids: IdFormatters): string =>
  quotedField(`${prefix}Key`, kv.key) +
  unquotedField(`${prefix}CreateRevision`, kv.create_revision) +
  unquotedField(`${prefix}ModRevision`, kv.mod_revision) +
  unquotedField(`${prefix}Version`, kv.version) +
  quotedField(`${prefix}Value`, kv.value) +
  unquotedField(`${prefix}Lease`, ids.lease(kv.lease))

const formatPut = (response: PutResponse, ids: IdFormatters): string =>
  formatHeader(response, ids) +
  (response.prev_kv ? formatKeyValue(response.prev_kv, 'Prev', ids) : '')

const formatRange = (response: RangeResponse, ids: IdFormatters): string =>
  formatHeader(response, ids) +
  formatEach(response.kvs, (kv) => formatKeyValue(kv, '', ids)) +
  rangeEnd(response)

const rangeEnd = ({ more, count }: RangeResponse): string =>
  unquotedField('More', more) + unquotedField('Count', count)

const formatDeleteRange = (response: DeleteRangeResponse, ids: IdFormatters): string =>
  formatHeader(response, ids) +
  unquotedField('Deleted', response.deleted) +
  formatEach(response.prev_kvs, (kv) => formatKeyValue(kv, 'Prev', ids))

const formatTxn = (response: TxnResponse, ids: IdFormatters): string =>
  formatHeader(response, ids) +
  unquotedField('Succeeded', response.succeeded) +
  formatEach(
    response.responses,
    ({ response_range, response_put, response_delete_range, response_txn }) =>
      (response_range ? formatRange(response_range, ids) : '') +
      (response_put ? formatPut(response_put, ids) : '') +
      (response_delete_range ? formatDeleteRange(response_delete_range, ids) : '') +
      (response_txn ? formatTxn(response_txn, ids) : ''),
  )

const formatEndpointStatus = ({ rows }: ResultOf<'endpointStatus'>, ids: IdFormatters): string =>
  formatEach(
    rows,
    ({ endpoint, response: status }) =>
      formatHeader(status, ids) +
      quotedField('Version', status.version) +
      quotedField('StorageVersion', status.storageVersion) +
      unquotedField('DBSize', status.dbSize) +
      unquotedField('DBSizeInUse', status.dbSizeInUse) +
      unquotedField('DBSizeQuota', status.dbSizeQuota) +
      unquotedField('Leader', status.leader) +
      unquotedField('IsLearner', status.isLearner) +
      unquotedField('RaftIndex', status.raftIndex) +
      unquotedField('RaftAppliedIndex', status.raftAppliedIndex) +
      unquotedField('Errors', `[${status.errors.join(' ')}]`) +
      quotedField('Endpoint', endpoint) +
      quotedField('DowngradeTargetVersion', status.downgradeInfo?.targetVersion ?? '') +
      `${unquotedField('DowngradeEnabled', status.downgradeInfo?.enabled ?? false)}\n`,
  )

/**
 * Returns a printer that decodes and formats one key-value at a time, so that at most one chunk of
 * text is in memory besides the message. Formatting 300,000 key-values at once used 2.7 GB.
 */
function createRangePrinter(ids: IdFormatters): RangePrinter {
  const out = new OutputBuffer({ hex: false })
  let summary: RangeResponse | undefined
  return {
    *add(message) {
      const { metadata } = summarizeRange(message)
      if (summary === undefined) out.text(formatHeader(metadata, ids))
      summary = mergeRangeMetadata(summary ?? emptyRangeResponse, metadata)
      const field: FieldSpan = { tag: 0, from: 0, to: 0 }
      for (let offset = 0; offset < message.length; offset = field.to) {
        locateField(message, offset, message.length, field)
        if (field.tag !== rangeTag.kvs) continue
        out.text(formatKeyValue(KeyValue.decode(message.subarray(field.from, field.to)), '', ids))
        if (out.hasChunk) yield out.take()
      }
    },
    *end() {
      yield out.text(rangeEnd(summary ?? emptyRangeResponse)).take()
    },
  }
}
