// This module recognizes the lines that etcdctl 3.7 accepts. Under the name `etcdctl`, they behave
// as in etcdctl, so they are not checked. A line with a command or a flag of tsctl is checked.

import { ownValue } from '../../../platform/own-value.js'
import { explicitFormat } from '../../command.js'
import type { ProgramName } from '../arguments/program.js'
import type { DeclaredLine } from './declared-line.js'

export const etcdctlGlobalFlags =
  'auth-jwt-token cacert cert command-timeout debug dial-timeout discovery-srv ' +
  'discovery-srv-name endpoints hex insecure-discovery insecure-skip-tls-verify ' +
  'insecure-transport keepalive-time keepalive-timeout key max-recv-bytes max-request-bytes ' +
  'password user write-out'

const commandsWithoutFlags = [
  ...['alarm disarm', 'alarm list', 'auth disable', 'auth enable', 'auth status', 'completion'],
  ...['downgrade cancel', 'downgrade enable', 'downgrade validate', 'help', 'lease grant'],
  ...['lease list', 'lease revoke', 'member promote', 'member remove', 'move-leader', 'options'],
  ...['role add', 'role delete', 'role get', 'role list', 'snapshot save', 'user delete'],
  ...['user grant-role', 'user list', 'user revoke-role', 'version'],
]

/** The commands of etcdctl, with the names of their own flags. */
export const etcdctlCommands: Readonly<Record<string, string>> = {
  ...Object.fromEntries(commandsWithoutFlags.map((command) => [command, ''])),
  'check datascale': 'auto-compact auto-defrag load prefix',
  'check perf': 'auto-compact auto-defrag load prefix',
  compaction: 'physical',
  defrag: 'cluster',
  del: 'from-key prefix prev-kv range',
  elect: 'listen',
  'endpoint hashkv': 'cluster rev',
  'endpoint health': 'cluster',
  'endpoint status': 'cluster',
  get:
    'consistency count-only from-key keys-only limit max-create-rev max-mod-rev min-create-rev ' +
    'min-mod-rev order prefix print-value-only rev sort-by stream',
  'lease keep-alive': 'once',
  'lease timetolive': 'keys',
  lock: 'ttl',
  'make-mirror':
    'dest-cacert dest-cert dest-insecure-transport dest-key dest-password dest-prefix dest-user ' +
    'max-txn-ops no-dest-prefix prefix rev',
  'member add': 'learner peer-urls',
  'member list': 'consistency',
  'member update': 'peer-urls',
  put: 'ignore-lease ignore-value lease prev-kv',
  'role grant-permission': 'from-key prefix',
  'role revoke-permission': 'from-key prefix',
  txn: 'interactive',
  'user add': 'interactive new-user-password no-password',
  'user get': 'detail',
  'user passwd': 'interactive',
  watch: 'interactive prefix prev-kv progress-notify rev',
}

const etcdctlFormats = ['simple', 'json', 'fields', 'protobuf', 'table']

/** Returns whether the program whose name tsctl has been given would accept `line`. */
export function isLineOfOriginal(line: DeclaredLine, program: ProgramName): boolean {
  if (program !== 'etcdctl') return program === 'etcdutl'
  const { path, explicitFlags } = line
  const ownFlags = ownValue(etcdctlCommands, path.join(' '))
  const format = explicitFormat(line)
  if (ownFlags === undefined || (format?.isKnown && !etcdctlFormats.includes(format.name)))
    return false
  // --strict=false only overrides TSCTL_STRICT.
  const accepted = `${ownFlags} ${etcdctlGlobalFlags} help strict`.split(' ')
  return [...explicitFlags].every((name) => accepted.includes(name))
}
