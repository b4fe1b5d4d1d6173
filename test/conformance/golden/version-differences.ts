// This module lists how 3.7.4 differs from the recorded 3.4.23. A rule either turns the recorded
// outcome into that of 3.7, or removes from the replayed outcome the columns and keys that 3.4 did
// not have; the tests of the output formats cover those. The client rules also include tsctl's own
// extensions, such as tables that etcdctl does not support.
import { etcdVersion } from '../../../src/protocol/etcd/version.js'
import {
  differences,
  extraTableCommands,
  withAsciiBorders,
} from '../../support/etcdctl-differences.js'
import { installedVersion, isEtcdSince } from '../../support/servers/etcd-version.js'
import { ownNameExitCodes } from './deviations.js'
import {
  type DifferenceRule,
  isCommand,
  mapStderr,
  mapStdout,
  replaceOutcome,
} from './difference-rule.js'
import type { GoldenCase, Outcome } from './recording.js'
import type { ReplayContext } from './replay.js'
import { statusRules } from './status-differences.js'

/** Applies all rules for this client and server to the recorded or the replayed outcome. */
export function applyVersionDifferences(
  outcome: Outcome,
  testCase: GoldenCase,
  { client, server }: ReplayContext,
  side: 'recorded' | 'now',
): Outcome {
  const rules = [
    ...(client.name === 'tsctl'
      ? clientRules
      : [...etcdctlRules, ...clientRules].filter(isInInstalledRelease)),
    ...(server === 'bundled'
      ? serverRules
      : [...etcdRules, ...serverRules].filter(isInInstalledRelease)),
    ...versionRules({
      client: client.name === 'tsctl' ? etcdVersion : installedVersion,
      server: server === 'bundled' ? etcdVersion : installedVersion,
    }),
  ]
  return rules.reduce((changed, rule) => {
    return rule.applies(testCase) ? (rule[side]?.(changed, testCase) ?? changed) : changed
  }, outcome)
}

const isInInstalledRelease = ({ since }: DifferenceRule): boolean =>
  since !== undefined && isEtcdSince(since)

const versionRules = (versions: { client: string; server: string }): DifferenceRule[] => [
  {
    reason: 'the client prints its own version',
    since: '3.4',
    applies: isCommand('version'),
    recorded: replaceOutcome({
      stdout: `etcdctl version: ${versions.client}\nAPI version: ${versions.client.slice(0, 3)}\n`,
    }),
  },
  {
    reason: 'the server reports its own version',
    since: '3.4',
    applies: isCommand('endpoint', 'status'),
    recorded: mapStdout((text) => text.replaceAll('3.4.23', versions.server)),
  },
]

const isNamed =
  (...names: string[]) =>
  ({ file, name }: GoldenCase): boolean =>
    names.includes(`${file}: ${name}`)

const isHexFields = ({ argv, format }: GoldenCase): boolean =>
  format === 'fields' && argv.includes('--hex')

const zeroHeader = '"ClusterID" : 0\n"MemberID" : 0\n"RaftTerm" : 0\n'

/** The size depends on how the preceding writes were batched. */
const withoutSize = mapStdout((text) => text.replace(/\d+ kB/, '# kB'))

const badName = Buffer.from('bad\xff\xc3name', 'latin1')

const withoutBadName =
  (what: string) =>
  ({ exit, stdout, stderr }: Outcome, { argv, format }: GoldenCase): Outcome => {
    if (argv[1] === 'add') {
      if (!stdout.includes(badName)) return { exit, stdout, stderr }
      const problem = `grpc: ${what} string field contains invalid UTF-8`
      const error = `Error: rpc error: code = Internal desc = ${problem}\n`
      return replaceOutcome({ exit: 1, stderr: error })()
    }
    const field = Buffer.concat([Buffer.of(0x12, badName.length), badName]).toString('latin1')
    const text = stdout.toString('latin1')
    const kept =
      format === 'protobuf'
        ? text.replace(field, '')
        : text.replace(/ "bad[^ ]*name"|"bad[^"]*name",/, '')
    return { exit, stdout: Buffer.from(kept, 'latin1'), stderr }
  }

/**
 * A 3.4 client crashes because a 3.4 server sends no header. Any other combination prints the
 * header.
 */
const alarmFields: DifferenceRule = {
  reason: 'alarm list in fields shows the header, or zeros where there is none',
  since: '3.5',
  applies: ({ argv, format }) => isAlarm({ argv }) && format === 'fields',
  recorded: (outcome, { argv }) => {
    if (outcome.exit !== 2) return outcome
    const alarm = '"MemberID" : #\n"AlarmType" : NOSPACE\n\n'
    return replaceOutcome({ stdout: zeroHeader + (argv.includes('--hex') ? alarm : '') })()
  },
  now: mapStdout((text) =>
    text
      .replace(
        /^"ClusterID" : .*\n"MemberID" : .*\n("Revision" : .*\n)?"RaftTerm" : .*\n/,
        zeroHeader,
      )
      .replace(/"MemberID" : \S+\n"AlarmType"/, '"MemberID" : #\n"AlarmType"'),
  ),
}

const isAlarm = ({ argv }: Pick<GoldenCase, 'argv'>): boolean => argv[0] === 'alarm'

/** What tsctl does not copy from later releases of etcdctl. */
const etcdctlRules: readonly DifferenceRule[] = [
  {
    reason:
      'until 3.7, the list of members with --hex has empty or misspelled fields, and no isLearner',
    since: '3.5',
    applies: (testCase) =>
      !isEtcdSince('3.7') &&
      isCommand('member', 'list')(testCase) &&
      testCase.name.endsWith('json-hex'),
    recorded: mapStdout((text) => text.replaceAll(',"isLearner":true', '')),
    now: mapStdout((text) =>
      text.replaceAll('clientURLS', 'clientURLs').replace(/,"name":""|,"clientURLs":null/g, ''),
    ),
  },
  {
    reason: 'some patch releases compare leases instead of panicking',
    since: '3.6',
    applies: isNamed('txn: txn/compare-lease'),
    now: (outcome) =>
      outcome.exit === 0 && `${outcome.stdout}` === 'SUCCESS\n'
        ? replaceOutcome({ exit: 2, stderr: 'panic: bad value\n' })()
        : outcome,
  },
  {
    reason: '3.5 announces the delay that 3.6 adds to the deletion of a range',
    since: '3.5',
    applies: isCommand('del'),
    now: mapStderr((text) =>
      text.replace(/^In etcd v3.6, the operation will be suspended .*\n/m, ''),
    ),
  },
  {
    reason: 'tables have Unicode borders',
    since: '3.7',
    applies: ({ format }) => format === 'table',
    now: mapStdout(withAsciiBorders),
  },
  {
    reason:
      'the protobuf library of Go puts one or two spaces between fields, depending on the build',
    since: '3.7',
    applies: isAlarm,
    now: mapStdout((text) => text.replaceAll('  alarm:', ' alarm:')),
  },
]

const clientRules: readonly DifferenceRule[] = [
  ...differences.map(({ reason, since, applies, change }) => ({
    reason,
    since,
    applies: (testCase: GoldenCase) => applies({ ...testCase, file: `${testCase.file}.json` }),
    recorded: mapStdout(change),
  })),
  ...statusRules,
  {
    reason: 'tsctl draws tables that etcdctl refuses',
    since: undefined,
    applies: ({ argv, format, name }) =>
      format === 'table' && extraTableCommands.test(argv.join(' ')) && !(name in ownNameExitCodes),
    recorded: (outcome, { argv }) => {
      if (!outcome.stderr.includes('table not supported')) return outcome
      return replaceOutcome({ exit: argv[0] === 'watch' ? 130 : 0, stdout: '(a table)\n' })()
    },
    now: mapStdout((text) => (/^\+-/.test(text) ? '(a table)\n' : text)),
  },
  alarmFields,
  {
    reason: 'fields with --hex prints leases in hexadecimal',
    since: '3.6',
    applies: isHexFields,
    recorded: mapStdout((text) =>
      text.replace(/^("Lease" : )(\d+)$/gm, (_, name: string, id: string) => {
        return name + BigInt(id).toString(16).padStart(16, '0')
      }),
    ),
  },
  {
    reason: 'the root role has open ended ranges',
    since: '3.6',
    applies: isNamed('auth: auth/root-role-get'),
    recorded: replaceOutcome({
      stdout: 'Role root\nKV Read:\n\t[, <open ended>\nKV Write:\n\t[, <open ended>\n',
    }),
  },
  {
    reason: '3.4 has no auth status',
    since: '3.5',
    applies: isNamed('auth: auth/status-unknown-command'),
    recorded: ({ exit }) => ({ exit, stdout: Buffer.from('(a status)'), stderr: '' }),
    now: ({ stdout, stderr }) => {
      const isKnown = /^Authentication Status: false\nAuthRevision: \d+\n$/.test(stdout.toString())
      const isUnknown = /Unimplemented desc = unknown method AuthStatus/.test(stderr)
      return replaceOutcome({
        stdout: isKnown || isUnknown ? '(a status)' : `${stdout}${stderr}`,
      })()
    },
  },
  {
    reason: 'defrag prints how long it took',
    since: '3.6',
    applies: isCommand('defrag'),
    now: ({ exit, stdout, stderr }) => ({
      exit,
      stdout: Buffer.from(stdout.toString().replace(/\. took [\d.]+(ms|µs|s)$/gm, '')),
      stderr: stderr.replace(/\. took [\d.]+(ms|µs|s)\. \(/g, ' ('),
    }),
  },
  {
    reason: 'a range is deleted with a warning',
    since: '3.6',
    applies: isCommand('del'),
    now: mapStderr((text) => text.replace(/^Warning: Keys between .*\n/, '')),
  },
  {
    reason: 'get has filters by revision',
    since: '3.6',
    applies: isNamed('get: get/min-mod-rev-unknown'),
    recorded: replaceOutcome({}),
  },
  {
    reason: 'the type in the message has another name',
    since: '3.7',
    applies: isNamed('lease: lease/revoke/protobuf'),
    recorded: mapStderr((text) => text.replace('clientv3.LeaseRevokeResponse', 'T')),
    now: mapStderr((text) => text.replace(/\*clientv3.LeaseRevokeResponse/, 'T')),
  },
  {
    reason: 'the end of the input is reported in lower case',
    since: '3.5',
    applies: isCommand('watch', '-i'),
    recorded: mapStderr((text) => text.replace('Error reading watch', 'error reading watch')),
  },
  {
    reason: 'the message distinguishes a learner from a voter',
    since: '3.6',
    applies: isNamed('member: member/add-learner/simple'),
    recorded: mapStdout(learnerAdded),
    now: mapStdout(learnerAdded),
  },
  {
    reason: '3.4 truncates arguments in single quotes',
    since: '3.5',
    applies: ({ file }) => file === 'binary',
    recorded: mapStdout((text) =>
      text
        .replace('\n\\x73\n', '\n\\x73\\x71\\x20\\x6b\\x65\\x79\n')
        .replace(/("(Prev)?Key" : )"s"/, '$1"sq key"')
        .replace(/("(Prev)?Value" : )"s"/, '$1"sq value"')
        .replace('"key":"cw=="', `"key":"${base64('sq key')}"`)
        .replace('"value":"cw=="', `"value":"${base64('sq value')}"`),
    ),
  },
  {
    reason: 'snapshot save prints the server version and names its argument',
    since: '3.6',
    applies: isCommand('snapshot', 'save'),
    recorded: mapStderr((text) =>
      text.replace('save expects one argument\n', 'save expects one argument <filename>\n'),
    ),
    now: mapStdout((text) => text.replace(/^Server version [\d.]+\n/m, '')),
  },
  {
    reason: 'snapshot status counts live keys and prints the storage version',
    since: '3.6',
    applies: isCommand('snapshot', 'status'),
    recorded: (outcome) => withoutSize(mapStdout((text) => text.replace(/\b10\b/, '4'))(outcome)),
    now: (outcome, { format }) => withoutSize(mapStdout(withoutVersion(format))(outcome)),
  },
  {
    reason: 'an unreadable directory does not count as empty',
    since: '3.5',
    applies: isNamed('snapshot: snapshot/restore-existing-dir'),
    recorded: mapStderr((text) => text.replace(/exists$/m, 'not empty or could not be read')),
  },
  {
    reason: 'a name that is not UTF-8 is refused',
    since: '3.7',
    applies: ({ file }) => file === 'names',
    recorded: withoutBadName('error while marshaling:'),
  },
]

const permissionDenied = replaceOutcome({
  exit: 1,
  stderr: 'Error: etcdserver: permission denied\n',
})

/** What only a real etcd does. */
const etcdRules: readonly DifferenceRule[] = [
  {
    reason: 'late patch releases of 3.5 and 3.6 add this member, as 3.7 does',
    since: '3.5',
    applies: (testCase) => !isEtcdSince('3.7') && isNamed('member: member/add-unhealthy')(testCase),
    now: (outcome) =>
      /^Member +\w+ added to cluster/.test(`${outcome.stdout}`)
        ? replaceOutcome({ exit: 1, stderr: 'Error: etcdserver: unhealthy cluster\n' })()
        : outcome,
  },
]

/** Each of these is documented in the reference of the server's API. */
const serverRules: readonly DifferenceRule[] = [
  alarmFields,
  {
    reason: 'alarm responses have a header since 3.5',
    since: '3.5',
    applies: (testCase) => isAlarm(testCase) && testCase.format === 'protobuf',
    now: ({ stdout, ...rest }) => {
      const headerSize = stdout[0] === 0x0a ? 2 + (stdout[1] ?? 0) : 0
      return { ...rest, stdout: stdout.subarray(headerSize) }
    },
  },
  {
    reason: 'alarm responses have a header since 3.5',
    since: '3.5',
    applies: (testCase) => isAlarm(testCase) && testCase.format === 'json',
    now: mapStdout((text) => text.replace(/"header":\{[^}]*\},?/, '')),
  },
  {
    reason: 'the list of members is for users since 3.4.42',
    since: '3.4.42',
    applies: isNamed('auth: auth/no-credentials-member-list'),
    recorded: replaceOutcome({ exit: 1, stderr: 'Error: etcdserver: user name is empty\n' }),
  },
  {
    reason: 'compaction is for root since 3.4.42',
    since: '3.4.42',
    applies: isNamed('auth: auth/not-root-compaction'),
    recorded: permissionDenied,
  },
  {
    reason: 'all services refuse with the registered errors since 3.6',
    since: '3.6',
    applies: isNamed('auth: auth/not-root-hashkv'),
    recorded: mapStderr((text) =>
      text.replaceAll(
        'rpc error: code = Unknown desc = auth: permission denied',
        'etcdserver: permission denied',
      ),
    ),
  },
  {
    reason: 'a name that is not UTF-8 is refused by newer servers',
    since: '3.7',
    applies: ({ file }) => file === 'names',
    recorded: withoutBadName('error unmarshalling request:'),
  },
  {
    reason: 'the root role lists its permissions since 3.6',
    since: '3.6',
    applies: isNamed('auth: auth/root-role-get-json'),
    recorded: mapStdout((text) =>
      text.replace(/}}$/m, '},"perm":[{"permType":2,"range_end":"AA=="}]}'),
    ),
  },
  {
    reason: 'the root role lists its permissions since 3.6, which 3.4 takes for a prefix',
    since: '3.6',
    applies: isNamed('auth: auth/root-role-get'),
    recorded: mapStdout((text) =>
      text.replace(/(Read|Write):$(?!\n\t)/gm, '$1:\n\t[, <open ended> (prefix )'),
    ),
  },
  {
    reason: 'a database is written without the pages that etcd leaves free',
    since: '3.5',
    applies: isCommand('snapshot', 'status'),
    recorded: withoutSize,
    now: withoutSize,
  },
  {
    reason: 'the status has a field for downgrades',
    since: '3.6',
    applies: isCommand('endpoint', 'status'),
    now: mapStdout((text) => text.replaceAll(',"downgradeInfo":{}', '')),
  },
  {
    reason: 'a hash at the revision of the compaction is given since 3.4.27',
    since: '3.4.27',
    applies: isNamed('endpoint: endpoint/hashkv-rev/simple'),
    recorded: replaceOutcome({ stdout: '(an endpoint), #\n' }),
    now: mapStdout((text) => text.replace(/^127\.\S+, \d+(, 2)?$/m, '(an endpoint), #')),
  },
  {
    reason: 'a member may be added while a majority of the new cluster is connected',
    since: '3.7',
    applies: isNamed('member: member/add-unhealthy'),
    recorded: replaceOutcome({ stdout: '(added)' }),
    now: mapStdout((text) => (/^Member +\w+ added to cluster/.test(text) ? '(added)' : text)),
  },
]

const base64 = (text: string): string => Buffer.from(text).toString('base64')

function learnerAdded(text: string): string {
  const line = /^Member +\w+ added (as learner )?to cluster +\w+/
  return text.replace(line, 'Member # added as learner to cluster #')
}

const withoutVersion =
  (format: string) =>
  (text: string): string => {
    if (format === 'simple') return text.replace(/, \S*\n$/, '\n')
    if (format === 'json') return text.replace(/,"version":"[^"]*"/, '')
    if (format === 'fields') return text.replace(/^"Version" : .*\n/m, '')
    return text.replace(/^(.*)[|+][^|+\n]*[|+]$/gm, (_, kept: string) => kept + kept[0])
  }
