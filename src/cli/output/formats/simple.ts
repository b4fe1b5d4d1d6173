// This module implements the simple format, which is the default: plain lines for users and shell
// scripts. The messages are etcdctl's, word for word.
//
// By default, a key or value is written unchanged and followed by a newline, even if it is empty,
// because scripts count lines. With --hex, each of its bytes becomes \xHH. With --decode, values
// are rendered as readable text.
import { formatGoDuration } from '../../../protocol/etcd/duration.js'
import type { Event } from '../../../protocol/etcd/gen/kv.js'
import type { TxnResponse } from '../../../protocol/etcd/gen/rpc.js'
import { AlarmType } from '../../../protocol/etcd/gen/rpc_alarm_type.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { isEncodedEvent } from '../../../protocol/etcd/key-value-view.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import {
  fileColumn,
  hashKvColumns,
  snapshotHashKvColumns,
  snapshotStatusColumns,
  statusColumnsOf,
} from '../columns/cluster-columns.js'
import { type Column, formatRowLine, type StoredValue } from '../columns/column.js'
import { memberColumns } from '../columns/member-columns.js'
import { OutputBuffer, type OutputBufferOptions } from '../output-buffer.js'
import type {
  EndpointHealth,
  Format,
  FormatSettings,
  Result,
  ResultKind,
  ResultOf,
} from '../result.js'
import { noPaint, type Paint, renderSpans, type Span } from '../text/colors.js'
import { spacePaddedId, zeroPaddedId } from '../text/numbers.js'
import { formatRangeChunks, keyValuesOf } from './raw-range-simple.js'
import {
  alarmName,
  eventName,
  formatUserDetail,
  initialClusterOf,
  isPrefixPermission,
  permissionName,
  progressLine,
  rolePermissions,
  writeKeyRange,
} from './response-text.js'

type SimpleSettings = Pick<FormatSettings, 'hex' | 'isTerminal' | 'decodedText' | 'paint'>

export function createSimpleFormat({
  hex,
  isTerminal,
  decodedText,
  paint,
}: SimpleSettings): Format {
  // etcdctl writes keys unchanged, even to a terminal. They are quoted only with --decode, which
  // etcdctl does not have.
  const settings = { hex, decodedText, quotesUnprintable: decodedText !== undefined && isTerminal }
  const print: Format['print'] = (result) => {
    if (result.kind === 'endpointHealth') return formatHealth(result.rows, paint)
    if (result.kind === 'userDetail') return formatUserDetail(result, print)
    const out = new OutputBuffer(settings)
    // The cast is safe because the writer was selected by `result.kind` and therefore accepts this
    // result. The compiler cannot infer that.
    const writeResult = resultWriters[result.kind] as (out: OutputBuffer, result: Result) => unknown
    writeResult(out, result)
    return { stdout: out.finish() }
  }
  return {
    print,
    async createRangePrinter(options) {
      const formatChunks = hex
        ? (await import('./raw-range-hex.js')).formatHexChunks
        : formatRangeChunks
      return {
        add: (message) =>
          decodedText === undefined
            ? formatChunks(message, options)
            : decodedChunks(message, { settings, ...options }),
        end: () => [],
      }
    },
    createEventPrinter() {
      const out = new OutputBuffer(settings)
      return function* ({ response, time }) {
        out.text(progressLine(response))
        for (const event of response.events) {
          writeEvent(out, event, time)
          if (out.hasChunk) yield out.take()
        }
        yield out.take()
      }
    },
  }
}

function* decodedChunks(
  message: Buffer,
  { settings, valuesOnly }: { settings: OutputBufferOptions; valuesOnly: boolean },
): Generator<Buffer> {
  const out = new OutputBuffer(settings)
  for (const kv of keyValuesOf(message)) {
    if (!valuesOnly) out.line(kv.key)
    yield out.valueLine(kv).take()
  }
}

type TextKind = Exclude<ResultKind, 'endpointHealth' | 'userDetail'>

const resultWriters: { [K in TextKind]: (out: OutputBuffer, result: ResultOf<K>) => unknown } = {
  put: (out, { response }) => {
    out.text('OK\n')
    if (response.prev_kv) writeKeyValue(out, response.prev_kv)
  },
  get: (out, { response, valuesOnly }) => {
    for (const kv of response.kvs) {
      if (valuesOnly !== true) out.line(kv.key)
      out.valueLine(kv)
    }
  },
  del: (out, { response }) => {
    out.text(`${response.deleted}\n`)
    for (const kv of response.prev_kvs) writeKeyValue(out, kv)
  },
  txn: (out, { response }) => writeTxn(out, response),
  watch: (out, { response, time }) => {
    out.text(progressLine(response))
    for (const event of response.events) writeEvent(out, event, time)
  },
  leaseGrant: (out, { response: { ID, TTL } }) =>
    out.text(`lease ${zeroPaddedId(ID)} granted with TTL(${TTL}s)\n`),
  leaseRevoke: (out, { leaseId }) => out.text(`lease ${zeroPaddedId(leaseId)} revoked\n`),
  leaseKeepAlive: (out, { response: { ID, TTL } }) =>
    out.text(`lease ${zeroPaddedId(ID)} keepalived with TTL(${TTL})\n`),
  leaseKeepAliveEnd: (out, { leaseId }) =>
    out.text(`lease ${zeroPaddedId(leaseId)} expired or revoked.\n`),
  leaseTimeToLive: (out, result) => writeTimeToLive(out, result),
  leaseList: (out, { response: { leases } }) => {
    out.text(`found ${leases.length} leases\n`)
    for (const { ID } of leases) out.text(`${zeroPaddedId(ID)}\n`)
  },
  memberList: (out, { response }) => writeRows(out, memberColumns, response.members),
  memberAdd: (out, result) => writeMemberAdd(out, result),
  memberRemove(out, { response, memberId }) {
    if (memberId !== undefined) out.text(formatMemberChange({ response, memberId }, 'removed from'))
  },
  memberUpdate: (out, result) => out.text(formatMemberChange(result, 'updated in')),
  memberPromote: (out, result) => out.text(formatMemberChange(result, 'promoted in')),
  endpointStatus: (out, result) => writeRows(out, statusColumnsOf(result), result.rows),
  endpointHashKv: (out, result) => writeRows(out, hashKvColumns, result.rows),
  moveLeader: (out, { fromId, toId }) =>
    out.text(`Leadership transferred from ${hexId(fromId)} to ${hexId(toId)}\n`),
  downgrade: (out, { action, response }) =>
    out.text(`Downgrade ${action} success, cluster version ${response.version}\n`),
  alarm: (out, { response }) => {
    for (const { memberID, alarm } of response.alarms) out.text(`${formatAlarm(memberID, alarm)}\n`)
  },
  roleAdd: (out, { role }) => out.text(`Role ${role} created\n`),
  roleDelete: (out, { role }) => out.text(`Role ${role} deleted\n`),
  roleGet: (out, result) => writeRole(out, result),
  roleList: (out, { response }) => writeNames(out, response.roles),
  roleGrantPermission: (out, { role }) => out.text(`Role ${role} updated\n`),
  roleRevokePermission: (out, { role, key, rangeEnd }) => {
    out.text(rangeEnd.length === 0 ? 'Permission of key ' : 'Permission of range ')
    writeKeyRange(out, key, rangeEnd).text(` is revoked from role ${role}\n`)
  },
  userAdd: (out, { user }) => out.text(`User ${user} created\n`),
  userDelete: (out, { user }) => out.text(`User ${user} deleted\n`),
  userGet: (out, { user, response }) =>
    out.text(`User: ${user}\nRoles:${response.roles.map((role) => ` ${role}`).join('')}\n`),
  userList: (out, { response }) => writeNames(out, response.users),
  userPasswd: (out) => out.text('Password updated\n'),
  userGrantRole: (out, { user, role }) => out.text(`Role ${role} is granted to user ${user}\n`),
  userRevokeRole: (out, { user, role }) => out.text(`Role ${role} is revoked from user ${user}\n`),
  authStatus: (out, { response: { enabled, authRevision } }) =>
    out.text(`Authentication Status: ${enabled}\nAuthRevision: ${authRevision}\n`),
  snapshotStatus: (out, { rows, withFile }) =>
    writeRows(out, [...(withFile ? [fileColumn] : []), ...snapshotStatusColumns], rows),
  snapshotHashKv: (out, { hash }) => writeRows(out, snapshotHashKvColumns, [hash]),
  snapshotVerify: (out, { rows, withFile }) => {
    for (const { file, report } of rows) {
      const label = withFile ? `${file}: ` : ''
      out.text(`${label}digest ${report.digest}, ${report.findingCount} problems\n`)
      for (const { offset, what } of report.findings) out.text(`${label}at ${offset}: ${what}\n`)
      const omittedCount = report.findingCount - report.findings.length
      if (omittedCount > 0) out.text(`${label}and ${omittedCount} more\n`)
    }
  },
}

function writeKeyValue(out: OutputBuffer, kv: StoredValue): void {
  out.keyLine(kv).valueLine(kv)
}

function writeEvent(out: OutputBuffer, event: Event, time: ResultOf<'watch'>['time']): void {
  const { type, kv, prev_kv: previous } = isEncodedEvent(event) ? event.view() : event
  if (time !== undefined) out.text(`${time.text} `)
  out.ascii(eventName(type)).ascii('\n')
  if (previous) writeKeyValue(out, previous)
  if (kv) writeKeyValue(out, kv)
}

/**
 * Writes each row as comma-separated cells. They need no escaping, because they contain no keys or
 * values.
 */
function writeRows<Row>(
  out: OutputBuffer,
  columns: readonly Column<Row>[],
  list: readonly Row[],
): void {
  for (const row of list) out.text(formatRowLine(columns, row))
}

const writeNames = (out: OutputBuffer, list: readonly string[]): unknown =>
  out.text(list.map((name) => `${name}\n`).join(''))

function writeTxn(out: OutputBuffer, { succeeded, responses }: TxnResponse): void {
  out.text(succeeded ? 'SUCCESS\n' : 'FAILURE\n')
  for (const operation of responses) {
    out.text('\n')
    if (operation.response_range) {
      for (const kv of operation.response_range.kvs) writeKeyValue(out, kv)
    }
    if (operation.response_put) {
      resultWriters.put(out, { kind: 'put', response: operation.response_put })
    }
    if (operation.response_delete_range) {
      resultWriters.del(out, { kind: 'del', response: operation.response_delete_range })
    }
    if (operation.response_txn) writeTxn(out, operation.response_txn)
  }
}

function writeTimeToLive(
  out: OutputBuffer,
  { response, withKeys }: ResultOf<'leaseTimeToLive'>,
): void {
  const { ID, TTL, grantedTTL, keys } = response
  if (grantedTTL === '0' && TTL === '-1') {
    out.text(`lease ${zeroPaddedId(ID)} already expired\n`)
    return
  }
  out.text(`lease ${zeroPaddedId(ID)} granted with TTL(${grantedTTL}s), remaining(${TTL}s)`)
  if (withKeys) {
    out.text(', attached keys([')
    keys.forEach((key, index) => {
      out.text(index === 0 ? '' : ' ').bytes(key)
    })
    out.text('])')
  }
  out.text('\n')
}

function writeMemberAdd(
  out: OutputBuffer,
  { response, name, peerUrls, wasPresent }: ResultOf<'memberAdd'>,
): void {
  const id = response.member?.ID ?? '0'
  const change = response.member?.isLearner ? 'added as learner to' : 'added to'
  out.text(
    formatMemberChange({ response, memberId: id }, wasPresent ? `already ${change}` : change),
  )
  // Print the settings for starting the new member, in a form that a shell can source.
  out.text(
    `\nETCD_NAME=${quoteGoString(name)}\n` +
      `ETCD_INITIAL_CLUSTER=${quoteGoString(initialClusterOf({ response, name }))}\n` +
      `ETCD_INITIAL_ADVERTISE_PEER_URLS=${quoteGoString(peerUrls)}\n` +
      'ETCD_INITIAL_CLUSTER_STATE="existing"\n',
  )
}

type MemberChange = Pick<ResultOf<'memberUpdate'>, 'response' | 'memberId'>

const formatMemberChange = ({ response, memberId }: MemberChange, change: string): string =>
  `Member ${spacePaddedId(memberId)} ${change} cluster ` +
  `${spacePaddedId(response.header?.cluster_id ?? '0')}\n`

// Formats an alarm in the protobuf text format, which omits fields that are zero.
function formatAlarm(memberId: string, alarm: AlarmType): string {
  const member = memberId === '0' ? [] : [`memberID:${memberId}`]
  const type = alarm === AlarmType.NONE ? [] : [`alarm:${alarmName(alarm)}`]
  return [...member, ...type].join(' ')
}

function writeRole(out: OutputBuffer, { role, response }: ResultOf<'roleGet'>): void {
  out.text(`Role ${role}\n`)
  for (const access of ['READ', 'WRITE']) {
    out.text(access === 'READ' ? 'KV Read:\n' : 'KV Write:\n')
    for (const permission of rolePermissions(role, response)) {
      if (!permissionName(permission.permType).includes(access)) continue
      writeKeyRange(out.text('\t'), permission.key, permission.range_end)
      if (isPrefixPermission(permission)) out.text(' (prefix ').bytes(permission.key).text(')')
      out.text('\n')
    }
  }
}

function formatHealth(endpoints: readonly EndpointHealth[], paint: Paint = noPaint) {
  const stdout: Span[] = []
  const stderr: Span[] = []
  for (const { endpoint, tookNs, error } of endpoints) {
    if (error === '') {
      const took = formatGoDuration(tookNs ?? 0n)
      stdout.push(
        `${endpoint} is `,
        ['good', 'healthy'],
        `: successfully committed proposal: took = ${took}\n`,
      )
    } else {
      stderr.push(
        `${endpoint} is `,
        ['bad', 'unhealthy'],
        `: failed to commit proposal: ${error}\n`,
      )
    }
  }
  return { stdout: renderSpans(stdout, paint), stderr }
}
