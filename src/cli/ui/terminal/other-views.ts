// This module renders the views of the terminal UI other than the keys view: space usage, cluster
// health, access control, and the list of sources.

import { wrapText } from '../../output/text-width.js'
import { formatCount, formatDuration, formatNumber, formatSize } from '../model/format.js'
import type {
  AccessOverview,
  ClusterHealth,
  HealthSample,
  MemberHealth,
  SpaceUsage,
} from '../model/protocol.js'
import { escapeToOneLine, fitToWidth, type StyledLine } from './spans.js'
import { cachedResult, type State } from './state.js'

export function renderOtherView(state: State): readonly StyledLine[] {
  const { prefix, at, size: terminalSize } = state
  switch (state.view) {
    case 'space':
      return renderResult(cachedResult(state, 'space', { prefix, at }), (space) =>
        renderSpaceUsage(space, prefix, terminalSize.columns),
      )
    case 'cluster': {
      const lines = renderResult(cachedResult(state, 'cluster', {}), renderClusterHealth)
      return [...lines, ...renderBackup(state), ...renderFindings(state)]
    }
    case 'access':
      return renderResult(cachedResult(state, 'access', {}), renderAccessOverview)
    default:
      return []
  }
}

/**
 * Renders the clusters of the user's contexts and their backups, with the cursor on
 * `selectedIndex`.
 */
export function renderSourceList(state: State, selectedIndex: number): readonly StyledLine[] {
  return renderResult(
    cachedResult(state, 'sources', {}),
    ({ initialSource, clusters, backups, problem }) => {
      const names: (readonly [name: string, what: string])[] = [
        ...(initialSource === undefined
          ? []
          : [[initialSource, 'where this screen began'] as const]),
        ...clusters.map(({ name, endpoints, isReadOnly }) => {
          return [name, `${endpoints.join(', ')}${isReadOnly ? '  READ ONLY' : ''}`] as const
        }),
        ...backups.map(
          ({ folder, of: contextName }) => [folder, `the backup of ${contextName}`] as const,
        ),
      ]
      const columns = Math.min(48, Math.max(...names.map(([name]) => name.length)))
      const lines = names.map(([name, description], index): StyledLine => {
        const cursorMark = index === selectedIndex ? '▸' : ' '
        const line = `${cursorMark} ${fitToWidth(name, columns)}  ${description}`
        return [index === selectedIndex ? ['chosen', line] : line]
      })
      return problem === undefined ? lines : [...lines, [' ', ['bad', problem]]]
    },
  )
}

export function renderResult<Result>(
  { result, problem }: { readonly result?: Result; readonly problem?: string },
  render: (result: Result) => StyledLine[],
): StyledLine[] {
  if (problem !== undefined) return [[' ', ['bad', problem]]]
  return result === undefined ? [[' ', ['faint', 'Reading…']]] : render(result)
}

const barColumns = 20

function renderSpaceUsage(
  { entries, total, rest: { keyCount: remainingKeys } }: SpaceUsage,
  prefix: string,
  columns: number,
): StyledLine[] {
  const largest = Math.max(1, ...entries.map(({ bytes }) => bytes))
  const width = Math.max(12, columns - barColumns - 32)
  const lines = entries.map(({ name, keyCount, bytes }): StyledLine => {
    const bar = '█'.repeat(Math.round((bytes / largest) * barColumns))
    const size = formatSize(bytes).padStart(8)
    const metrics = `${size} ${formatCount(keyCount, 'key').padStart(16)}  `
    return [` ${fitToWidth(name.slice(prefix.length), width)}`, metrics, ['changed', bar]]
  })
  const rest =
    remainingKeys === 0 ? [] : [[` and ${formatCount(remainingKeys, 'key')} in smaller names`]]
  const totals = `${formatSize(total.bytes)}  ${formatCount(total.keyCount, 'key')}`
  const heading = `${prefix || 'All keys'}  ${totals}`
  return [[' ', ['heading', heading]], [], ...lines, ...rest]
}

function renderClusterHealth({ verdict, state, members, samples }: ClusterHealth): StyledLine[] {
  const style = ({ good: 'good', worse: 'changed', bad: 'bad' } as const)[state]
  return [
    [' ', [style, verdict]],
    [],
    ...members.map(renderMember),
    [],
    ...renderSparklines(samples),
    [],
  ]
}

function renderBackup(state: State): StyledLine[] {
  const { result } = cachedResult(state, 'backup', {})
  if (result === undefined) return []
  const style = result.warning === undefined ? 'good' : 'bad'
  const lines = wrapText(escapeToOneLine(result.summary), state.size.columns - 1)
  return [
    ...lines.map((line): StyledLine => [' ', [style, line]]),
    ...renderBackupLosses(state),
    [],
  ]
}

/** Lists the ranges of revisions that the backup cannot restore. */
export const renderBackupLosses = (state: State): StyledLine[] =>
  (cachedResult(state, 'timeline', {}).result?.backupLosses ?? []).map(({ description }) => [
    ' ',
    ['bad', description],
  ])

function renderMember(member: MemberHealth): StyledLine {
  const { name, address, role = '', problem, warnings } = member
  const identity = ` ${fitToWidth(name, 16)} ${fitToWidth(address, 22)} ${fitToWidth(role, 9)}`
  if (problem !== undefined) return [identity, ['bad', problem]]
  const { version = '', size: bytes = 0, raftLag = 0, roundTripMs } = member
  const time = roundTripMs === undefined ? 'late' : `${roundTripMs.toFixed(1)} ms`
  const metrics = `${version}  ${formatSize(bytes)}  ${time}  Raft lag ${formatNumber(raftLag)}`
  return [identity, metrics, ['bad', warnings.map((warning) => `  ${warning}`).join('')]]
}

const sparklineSamples = 60

/** Renders sparklines of the writes per second and of the slowest member's response time. */
function renderSparklines(samples: readonly HealthSample[]): StyledLine[] {
  const recentSamples = samples.slice(-sparklineSamples - 1)
  const writes = recentSamples.slice(1).map(({ revision, time }, index) => {
    const before = recentSamples[index]
    if (revision === null || before?.revision === null || before === undefined) return undefined
    return ((revision - before.revision) * 1000) / Math.max(1, time - before.time)
  })
  const slowest = recentSamples.slice(1).map(({ members }) => {
    const times = Object.values(members).flatMap((value) =>
      value === null ? [] : [value.roundTripMs],
    )
    return times.length === 0 ? undefined : Math.max(...times)
  })
  return [
    [
      ` ${fitToWidth('Writes a second', 20)}`,
      ...renderSparkline(writes, (value) => formatNumber(Math.round(value))),
    ],
    [
      ` ${fitToWidth('Slowest round trip', 20)}`,
      ...renderSparkline(slowest, (value) => `${value.toFixed(1)} ms`),
    ],
  ]
}

const blocks = '▁▂▃▄▅▆▇█'

function renderSparkline(
  values: readonly (number | undefined)[],
  format: (value: number) => string,
): StyledLine {
  const last = values.at(-1)
  if (last === undefined) return [['faint', 'not known yet']]
  const largest = Math.max(...values.map((value) => value ?? 0))
  const bars = values.map((value) => {
    // A missing sample leaves a gap instead of being drawn as zero.
    if (value === undefined) return ' '
    return blocks[Math.round((value / Math.max(largest, 1e-9)) * (blocks.length - 1))]
  })
  return [
    ['changed', bars.join('')],
    `  ${format(last)}`,
    ['faint', `  at most ${format(largest)}`],
  ]
}

const findingSymbols = {
  ok: ['good', '✓'],
  warning: ['changed', '!'],
  failure: ['bad', '✗'],
} as const

function renderFindings(state: State): StyledLine[] {
  const { result: report } = cachedResult(state, 'findings', {})
  return (report?.findings ?? []).flatMap(({ step, result, seen, remedy }): StyledLine[] => [
    [' ', findingSymbols[result], ` ${step}: ${seen}`],
    ...(remedy === undefined ? [] : [[`   ${remedy}`]]),
  ])
}

function renderAccessOverview({
  isEnabled,
  problem,
  users,
  roles,
  leases,
}: AccessOverview): StyledLine[] {
  const authStatus = isEnabled === undefined ? 'not known' : isEnabled ? 'on' : 'off'
  const grantText = (grant: AccessOverview['roles'][number]['grants'][number]): string => {
    const permission = grant.canRead ? (grant.canWrite ? 'read and write' : 'read') : 'write'
    return `${permission} ${grant.range === '' ? 'everything' : grant.range}`
  }
  return [
    [' ', ['heading', `Authentication is ${authStatus}`]],
    ...(problem === undefined ? [] : [[' ', ['bad', problem]] as const]),
    [],
    [' ', ['heading', formatCount(users.length, 'user')]],
    ...users.map(({ name, roles: userRoles }) => [
      ` ${fitToWidth(name, 24)} ${userRoles.join(', ')}`,
    ]),
    [],
    [' ', ['heading', formatCount(roles.length, 'role')]],
    ...roles.map(({ name, grants }) => [
      ` ${fitToWidth(name, 24)} ${grants.map(grantText).join('; ')}`,
    ]),
    [],
    [' ', ['heading', formatCount(leases.length, 'lease')]],
    ...leases.map(({ id, secondsLeft, keys }) => [
      ` ${fitToWidth(id, 24)} ${fitToWidth(formatDuration(secondsLeft), 12)} ${keys.join(', ')}`,
    ]),
  ]
}
