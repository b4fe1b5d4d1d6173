// This module reports for `doctor --from` which etcd versions can open the files, and whether an
// upgrade would fail. The effect of each problem was confirmed by starting later versions of etcd
// on an affected directory.
//
// The member still starts on its own version, so what v2 clients have left is only a warning.

import { formatCommandLines } from '../../../connection/diagnosis/diagnosis-entry.js'
import { withoutPeerUrls } from '../../../connection/reach-member.js'
import type { MemberExamination } from '../../../data/examination/examine-member.js'
import type { MembershipFacts } from '../../../data/examination/membership.js'
import type { DatabaseInfo, WalInfo } from '../../../data/snapshot/checks/examine.js'
import { formatCount } from '../../../platform/plural.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import { splitVersion } from '../../../protocol/etcd/version-numbers.js'
import type { MemberRecord } from '../../../storage/schema.js'
import type { V2Data } from '../../../storage/snap-file.js'
import { isMemberRequest } from '../../../storage/v2-request.js'
import { escapeControlCharacters } from '../../output/text/display-text.js'
import { quoteForLocalShell } from '../../runtime/suggested/suggested-command.js'
import { type FileFinding, okFileFinding, unmeasuredFileFinding } from './finding.js'
import { membershipFixRelease, oldRequestsFixRelease } from './next-version.js'

/** Formats the command that replaces the member with this ID. */
type FormatReplace = (id: bigint) => string

export function* checkMemberUpgrade(
  { database, wal, membership }: MemberExamination,
  formatReplace: FormatReplace,
): Iterable<FileFinding> {
  if (database === undefined) return
  const log = wal === undefined || 'problem' in wal ? undefined : wal
  const v2Findings = log === undefined ? [] : [...checkV2Clients(log, database)]
  yield checkVersion(database, { endsWith35: v2Findings.length > 0 })
  if (log === undefined || membership === undefined) return
  yield* checkMemberList(membership)
  yield* checkRemovalMarks(membership, database, formatReplace)
  yield* v2Findings
  // The advice on etcd 3.7 leads through 3.6, so it waits until no v2 client prevents that step.
  // Every monitored member of etcd 3.4 has v2 reads, and its next version accepts them.
  const isOld = minorVersion(database.clusterVersion) < 5
  if (v2Findings.some(({ problem }) => problem !== 'v2Reads' || !isOld)) return
  const finding = checkMemberRequests(log, database)
  if (finding.result !== 'ok' || v2Findings.length === 0) yield finding
}

const minorVersion = (version = ''): number => splitVersion(version).minor

/** The newest minor version of etcd that this build was tested with. */
const newestMinor = 8

function checkVersion(
  { storageVersion, clusterVersion }: DatabaseInfo,
  { endsWith35 }: { endsWith35: boolean },
): FileFinding {
  const minor = Math.max(minorVersion(storageVersion), minorVersion(clusterVersion))
  const origin = minor === 0 ? 'no version is recorded' : `written by etcd 3.${minor}`
  if (endsWith35)
    return okFileFinding('version', `${origin}; etcd 3.6 and later cannot open it yet`)
  const seen = `${origin}; etcd 3.${minor || 4} and later can open it`
  if (minor > newestMinor) {
    const caveat = 'this tsctl does not know what else that version requires'
    return unmeasuredFileFinding('version', `${seen}, and ${caveat}`)
  }
  const upgradeNote = minor === 0 ? '' : ' (upgrade a cluster one minor version at a time)'
  return okFileFinding('version', seen + upgradeNote)
}

const membershipRemedy = `before 3.6, run ${membershipFixRelease} on every member to repair this`

function* checkMemberList(membership: MembershipFacts): Iterable<FileFinding> {
  const { members, removal, returning, promoted } = membership
  if (returning.length > 0) {
    yield {
      step: 'members',
      result: 'failure',
      problem: 'returningMembers',
      seen:
        `the database still has removed members: ${returning.map(formatMember).join(', ')}; ` +
        'etcd 3.6 treats them as members again and counts them for the quorum',
      remedy: membershipRemedy,
    }
  }
  if (promoted.length > 0) {
    yield {
      step: 'members',
      result: 'failure',
      problem: 'forgottenPromotion',
      seen:
        'the database still lists promoted members as learners: ' +
        `${promoted.map(formatMember).join(', ')}; on etcd 3.6 they cannot vote, ` +
        'and if there are two or more, no member starts',
      remedy: membershipRemedy,
    }
  }
  if (returning.length > 0 || promoted.length > 0 || removal !== undefined) return
  const learnerCount = members.filter(({ isLearner }) => isLearner).length
  const voters = formatCount(members.length - learnerCount, 'voter')
  const caveat = members.length > 1 ? '; later changes of the cluster are not in these files' : ''
  yield okFileFinding('members', `${voters}, ${formatCount(learnerCount, 'learner')}${caveat}`)
}

/** Reports the current members that the database marks as removed, or will on etcd 3.5. */
function* checkRemovalMarks(
  { markedRemoved, storedEarly }: MembershipFacts,
  { clusterVersion }: DatabaseInfo,
  formatReplace: FormatReplace,
): Iterable<FileFinding> {
  const effect = 'on etcd 3.6 they exit with "the member has been permanently removed"'
  if (markedRemoved.length > 0) {
    const names = markedRemoved.map(formatMember).join(', ')
    const commands = markedRemoved.map(({ id }) => formatReplace(id))
    yield {
      step: 'upgrade',
      result: 'failure',
      problem: 'markedRemoved',
      seen: `the database marks current members as removed: ${names}; ${effect}`,
      remedy:
        // etcd 3.6 copies the mark to its Raft snapshot, and that member then rejects the removal.
        'if a member has already run on 3.6, stop it, start the others, and replace it first, ' +
        'on 3.5\non 3.5, replace the marked members one at a time: stop the member, run this on ' +
        `its machine, and start and promote it as printed:${formatCommandLines(commands)}`,
    }
  }
  if (storedEarly.length === 0 || minorVersion(clusterVersion) >= 5) return
  const added = storedEarly.map(formatMember).join(', ')
  yield {
    step: 'upgrade',
    result: 'warning',
    problem: 'recentMembers',
    seen:
      `no key was written since these members were added: ${added}; ` +
      `${membershipFixRelease} can then mark them as removed, and ${effect}`,
    remedy: 'before you upgrade to 3.5, start this member once with --snapshot-count=1',
  }
}

/** A Raft snapshot makes the member skip the entries before it. */
const snapshotRemedy = 'start it once without --enable-v2 and with --snapshot-count=1'

/** Reports what clients of the v2 API have left in the files, which etcd 3.6 refuses. */
function* checkV2Clients(log: WalInfo, { members }: DatabaseInfo): Iterable<FileFinding> {
  const v2Data = log.snapFile?.tree.v2Data
  if (v2Data !== undefined) {
    const { clientUrls = [], peerUrls = [] } = members.find(({ id }) => id === log.memberId) ?? {}
    const [clientUrl = 'CLIENT-URL'] = withoutPeerUrls(clientUrls, peerUrls)
    yield describeV2Data(v2Data, clientUrl)
  }
  const requests = log.v2Requests.filter((request) => !isMemberRequest(request))
  if (requests.length === 0) return
  const effect = 'etcd 3.6 panics on such requests with "detected disallowed v2 WAL"'
  const write = requests.find(({ Method }) => Method !== 'QGET' && Method !== 'SYNC')
  if (write === undefined) {
    yield {
      step: 'upgrade',
      result: 'warning',
      problem: 'v2Reads',
      seen:
        `the WAL has ${formatCount(requests.length, 'read')} of the v2 API, ` +
        `which /health makes in etcd 3.4 or with --enable-v2; ${effect}`,
      remedy: `before you upgrade to 3.6, run each member on 3.5, and ${snapshotRemedy}`,
    }
    return
  }
  const key = escapeControlCharacters(write.Path.replace(/^\/1/, ''))
  yield {
    step: 'upgrade',
    result: 'warning',
    problem: 'v2Writes',
    seen:
      `the WAL has ${formatCount(requests.length, 'request')} of v2 clients, ` +
      `including a write of the key ${key}; ${effect}`,
    remedy:
      `before you upgrade to 3.6, stop the v2 clients; then, for each member, ${snapshotRemedy}, ` +
      'and check it again for the keys that they have written',
  }
}

/** Further top-level v2 keys are named by the next check. */
const v2NamesMax = 10

function describeV2Data({ names, hasAccounts }: V2Data, clientUrl: string): FileFinding {
  const keys = names.slice(0, v2NamesMax).map((name) => `/${escapeControlCharacters(name)}`)
  const more = names.length > keys.length ? ` and ${names.length - keys.length} more` : ''
  const contents = [
    keys.length > 0 && `keys (${keys.join(', ')}${more})`,
    hasAccounts && 'users or roles',
  ]
  // Without --no-sync, etcdctl also uses the other members, which may not serve the v2 API.
  const etcdctl = `ETCDCTL_API=2 etcdctl --no-sync --endpoints ${quoteForLocalShell(clientUrl)}`
  const remedy = [
    'before you upgrade to 3.6, move the v2 clients and the data that they need to the v3 API',
    'then start this member with --enable-v2, and delete the v2 data with etcdctl 3.4 or 3.5:',
    hasAccounts && `  ${etcdctl} --username root auth disable`,
    hasAccounts && '  (only if v2 authentication is enabled)',
    ...keys.map((key) => `  ${etcdctl} rm --recursive ${quoteForLocalShell(key)}`),
    hasAccounts && '  and its `user remove` and `role remove` commands for every user and role',
    clientUrl.startsWith('https:') &&
      'for TLS, add the v2 flags --ca-file, --cert-file and --key-file after `etcdctl`',
    `then, for each member, ${snapshotRemedy}`,
    more !== '' && 'check the member again, and repeat these steps until no v2 key is left',
  ]
  return {
    step: 'upgrade',
    result: 'warning',
    problem: 'v2Keys',
    seen:
      `the member has ${contents.filter(Boolean).join(' and ')} of the v2 API, ` +
      'with which etcd 3.6 refuses to start; neither a snapshot nor a salvage keeps them',
    remedy: remedy.filter(Boolean).join('\n'),
  }
}

/**
 * Reports the v2 requests with which members up to 3.5 publish their names and the version. Such a
 * member writes new ones at every start, so they are a warning only when 3.7 is the next step.
 */
function checkMemberRequests(
  { v2Requests }: WalInfo,
  { clusterVersion }: DatabaseInfo,
): FileFinding {
  const count = v2Requests.filter(isMemberRequest).length
  if (count === 0)
    return okFileFinding('upgrade', 'later versions of etcd support all requests in the WAL')
  const seen =
    `the WAL has ${formatCount(count, 'v2 API request')} of the members themselves, ` +
    'on which etcd 3.7.0 to 3.7.3 panic'
  if (minorVersion(clusterVersion) !== 6)
    return okFileFinding('upgrade', `${seen}; ${oldRequestsFixRelease} does not`)
  return {
    step: 'upgrade',
    result: 'warning',
    problem: 'oldRequests',
    seen,
    remedy:
      'start this member once with --snapshot-count=1, or ignore this warning and upgrade to ' +
      oldRequestsFixRelease,
  }
}

/** Reports on the version and the members of a snapshot, which has no log to compare them with. */
export function* checkSnapshotUpgrade(database: DatabaseInfo): Iterable<FileFinding> {
  const { storageVersion, members } = database
  yield checkVersion(database, { endsWith35: false })
  const learners = members.filter(({ isLearner }) => isLearner)
  yield okFileFinding('members', `${members.map(formatMember).join(', ')}; a restore replaces them`)
  if (minorVersion(storageVersion) >= 6) return
  const remedy = `check a stopped member's data directory, or install ${membershipFixRelease} first`
  if (learners.length === 0) {
    // This is true of every snapshot of these versions, so no remedy could end a warning.
    const seen = `a snapshot does not show whether etcd 3.6 brings back removed members; ${remedy}`
    yield unmeasuredFileFinding('upgrade', seen)
    return
  }
  yield {
    step: 'upgrade',
    result: 'warning',
    problem: 'membersUnknown',
    seen:
      `the snapshot lists ${formatCount(learners.length, 'learner')}; ` +
      'if one was already promoted, etcd 3.6 will treat it as a learner again',
    remedy,
  }
}

const formatMember = ({ id, name, peerUrls }: MemberRecord): string =>
  `${name || hexId(id)} (${peerUrls.join(', ')})`
