// This module renders the views of the terminal UI other than the keys view: space usage, cluster
// health, access control, and the list of sources.

import { formatCount, formatNumber } from '../../../platform/plural.js'
import { formatDuration } from '../../../platform/time/durations.js'
import { fitColumns } from '../../output/tables/fitting.js'
import type { TextStyle } from '../../output/text/colors.js'
import { humanSize } from '../../output/text/numbers.js'
import { formatListedCount } from '../model/cluster/listed-count.js'
import { formatUsage } from '../model/cluster/space-summary.js'
import { writesPerSecond } from '../model/cluster/write-rate.js'
import { formatTime } from '../model/format.js'
import type {
  AccessOverview,
  ClusterHealth,
  HealthSample,
  LeaseList,
  MemberHealth,
  Methods,
  PermissionTable,
  SpaceUsage,
  Unknown,
} from '../model/protocol.js'
import { fitKeys, fitToWidth, type StyledLine, widestText, wrapWords } from './spans.js'
import { cachedResult, type State } from './state.js'

export function renderOtherView(state: State): readonly StyledLine[] {
  const { prefix, at } = state
  switch (state.view) {
    case 'space':
      return renderResult(cachedResult(state, 'space', { prefix, at }), (space) =>
        renderSpaceUsage(state, space),
      )
    case 'cluster': {
      const lines = renderResult(cachedResult(state, 'cluster', {}), (health) =>
        renderClusterHealth(state, health),
      )
      const findings = renderResult(cachedResult(state, 'findings', {}), (report) =>
        renderFindings(state, report),
      )
      return [...lines, ...renderBackup(state), ...findings]
    }
    case 'access':
      return renderResult(cachedResult(state, 'access', {}), (access) =>
        renderAccessOverview(state, access),
      )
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
        ...(initialSource === undefined ? [] : [[initialSource, 'opened at startup'] as const]),
        ...clusters.map(({ name, endpoints, isReadOnly }) => {
          return [name, `${endpoints.join(', ')}${isReadOnly ? '  READ ONLY' : ''}`] as const
        }),
        ...backups.map(
          ({ folder, of: contextName }) => [folder, `the backup of ${contextName}`] as const,
        ),
      ]
      const labels = names.map(([name]) => name)
      const fitted = fitKeys(labels, Math.min(48, widestText(labels)))
      const lines = names.map(([, description], index): StyledLine => {
        const cursorMark = index === selectedIndex ? '▸' : ' '
        const line = `${cursorMark} ${fitted[index]}  ${description}`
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

/** Renders a message on as many lines as it needs, because its end often names the remedy. */
export const renderParagraph = (state: State, text: string, style: TextStyle): StyledLine[] =>
  wrapWords(text, state.size.columns - 1).map((line) => [' ', [style, line]])

const barColumns = 20

function renderSpaceUsage(
  state: State,
  { entries, total, revision, rest: { keyCount: remainingKeys } }: SpaceUsage,
): StyledLine[] {
  const largest = Math.max(1, ...entries.map(({ bytes }) => bytes))
  const names = entries.map(({ label }) => label)
  const demands = [
    { name: 'name', width: Math.max(12, widestText(names)), minWidth: 12 },
    { name: 'size', width: 8 },
    { name: 'keys', width: 15 },
    { name: 'bar', width: barColumns },
  ]
  const { shown } = fitColumns(demands, {
    width: state.size.columns - 1,
    gap: 2,
    minorNames: ['bar', 'keys'],
  })
  const labels = fitKeys(names, shown[0]?.width ?? 0)
  const lines = entries.map(({ keyCount, bytes }, row): StyledLine => {
    const cells: StyledLine = [
      ` ${labels[row]}`,
      humanSize(bytes).padStart(10),
      formatCount(keyCount, 'key').padStart(17),
      ['changed', `  ${'█'.repeat(Math.round((bytes / largest) * barColumns))}`],
    ]
    return cells.slice(0, shown.length)
  })
  const rest =
    remainingKeys === 0
      ? []
      : [[` and ${formatCount(remainingKeys, 'key')} under smaller prefixes`]]
  const isOutdated = state.at === undefined && revision < state.revision
  const note = isOutdated ? `As of revision ${revision}. Press 2 to measure again.` : ''
  return [
    ...renderParagraph(state, formatUsage(total), 'heading'),
    ...renderParagraph(state, note, 'changed'),
    [],
    ...lines,
    ...rest,
  ]
}

export const healthStyles = { good: 'good', worse: 'changed', bad: 'bad' } as const

function renderClusterHealth(state: State, health: ClusterHealth): StyledLine[] {
  const { verdict, members, samples } = health
  return [
    ...renderParagraph(state, verdict, healthStyles[health.state]),
    [],
    ...renderMembers(state, members),
    [],
    ...renderSparklines(samples, state.size.columns),
    [],
  ]
}

function renderBackup(state: State): StyledLine[] {
  const { result, problem } = cachedResult(state, 'backup', {})
  if (problem !== undefined)
    return [...renderParagraph(state, `The state of the backup is unknown: ${problem}`, 'bad'), []]
  if (result === undefined) return []
  const style = result.warning === undefined ? 'good' : 'bad'
  return [...renderParagraph(state, result.summary, style), ...renderBackupLosses(state), []]
}

/** Lists the ranges of revisions that the backup cannot restore. */
export const renderBackupLosses = (state: State): StyledLine[] =>
  (cachedResult(state, 'timeline', {}).result?.backupLosses ?? []).flatMap(({ description }) =>
    renderParagraph(state, description, 'bad'),
  )

const memberCells: Readonly<Record<string, (member: MemberHealth) => string | undefined>> = {
  Member: ({ name }) => name,
  Address: ({ address }) => address,
  Role: ({ role }) => role,
  Version: ({ version }) => version,
  'DB size': ({ size }) => (size === undefined ? undefined : humanSize(size)),
  'Round trip': ({ roundTripMs, problem }) =>
    roundTripMs === undefined ? (problem ? undefined : 'slow') : `${roundTripMs.toFixed(1)} ms`,
  'Raft lag': ({ raftLag }) => (raftLag === undefined ? undefined : formatNumber(raftLag)),
}

/** Renders a table of the members, and their problems below it. */
function renderMembers(state: State, members: readonly MemberHealth[]): StyledLine[] {
  const demands = Object.entries(memberCells).map(([name, cellOf], position) => {
    const cells = members.map((member) => cellOf(member) || '-')
    const minWidth = position === 0 ? 12 : undefined
    return { name, cells, width: widestText([name, ...cells]), minWidth }
  })
  const minorNames = ['Version', 'Address', 'Round trip']
  const { shown } = fitColumns(demands, { width: state.size.columns - 1, gap: 2, minorNames })
  const fitted = shown.map(({ name, cells, width }) => [
    fitToWidth(name, width),
    ...fitKeys(cells, width),
  ])
  const format = (line: number): string => ` ${fitted.map((cells) => cells[line]).join('  ')}`
  return [
    [['faint', format(0)]],
    ...members.map((_, row) => [format(row + 1)]),
    ...members.flatMap(({ name, problem, warnings }) =>
      (problem === undefined ? warnings : [problem]).flatMap((text) =>
        renderParagraph(state, `${name}: ${text}`, 'bad'),
      ),
    ),
  ]
}

const sparklineSamples = 60

/** The width of the label before a sparkline and of the figures after it. */
const sparklineTextWidth = 48

/** Renders sparklines of the writes per second and of the slowest member's response time. */
function renderSparklines(samples: readonly HealthSample[], columns: number): StyledLine[] {
  const barCount = Math.max(1, Math.min(sparklineSamples, columns - sparklineTextWidth))
  const recentSamples = samples.slice(-barCount - 1)
  const writes = recentSamples
    .slice(1)
    .map((sample, index) => writesPerSecond(recentSamples[index], sample) ?? undefined)
  const slowest = recentSamples.slice(1).map(({ members }) => {
    const times = Object.values(members).flatMap((value) =>
      value === null ? [] : [value.roundTripMs],
    )
    return times.length === 0 ? undefined : Math.max(...times)
  })
  return [
    [
      ` ${fitToWidth('Writes per second', 20)}`,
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
  if (last === undefined) return [['faint', 'not measured yet']]
  const largest = Math.max(...values.map((value) => value ?? 0))
  const bars = values.map((value) => {
    // A missing sample leaves a gap instead of being drawn as zero.
    if (value === undefined) return ' '
    return blocks[Math.round((value / Math.max(largest, 1e-9)) * (blocks.length - 1))]
  })
  return [['changed', bars.join('')], `  ${format(last)}`, ['faint', `  peak ${format(largest)}`]]
}

const findingSymbols = {
  ok: ['good', '✓'],
  warning: ['changed', '!'],
  failure: ['bad', '✗'],
} as const

function renderFindings(
  state: State,
  { findings, checkedAt }: Methods['findings']['result'],
): StyledLine[] {
  const wrap = (text = ''): string[] => wrapWords(text, state.size.columns - 3)
  const lines = findings.flatMap(({ step, result, seen, remedy }) =>
    [...wrap(`${step}: ${seen}`), ...(remedy ?? '').split('\n').flatMap(wrap)].map(
      (line, index): StyledLine => [' ', index === 0 ? findingSymbols[result] : ' ', ` ${line}`],
    ),
  )
  const note = `Checked at ${formatTime(checkedAt, state.now)}. Press 3 to check again.`
  return [...renderParagraph(state, note, 'faint'), ...lines]
}

const renderAccessOverview = (
  state: State,
  { permissions, leases }: AccessOverview,
): StyledLine[] => [
  ...('problem' in permissions
    ? renderUnknown(state, 'Users and roles are unknown', permissions)
    : renderPermissions(state, permissions)),
  [],
  ...('problem' in leases
    ? renderUnknown(state, 'Leases are unknown', leases)
    : renderLeases(state, leases)),
]

const renderUnknown = (state: State, heading: string, { problem }: Unknown): StyledLine[] => [
  [' ', ['heading', heading]],
  ...renderParagraph(state, problem, 'bad'),
]

const renderPermissions = (
  state: State,
  { isEnabled, users, userCount, roles }: PermissionTable,
): StyledLine[] => [
  [' ', ['heading', `Authentication is ${isEnabled ? 'on' : 'off'}`]],
  [],
  [' ', ['heading', formatCount(userCount, 'user')]],
  ...renderParagraph(state, formatListedCount(users, userCount, 'user'), 'changed'),
  ...renderNamedLists(
    state,
    users.map(({ name, roles: held }) => [name, held.join(', ')]),
  ),
  [],
  [' ', ['heading', formatCount(roles.length, 'role')]],
  ...renderNamedLists(
    state,
    roles.map(({ name, grants }) => [name, grants.join('; ')]),
  ),
]

const renderLeases = (state: State, { listed, count }: LeaseList): StyledLine[] => [
  [' ', ['heading', formatCount(count, 'lease')]],
  ...renderParagraph(state, formatListedCount(listed, count, 'lease'), 'changed'),
  ...renderNamedLists(
    state,
    listed.map(({ id, secondsLeft, keys, keyCount }) => {
      const rest = keyCount > keys.length ? ` and ${formatNumber(keyCount - keys.length)} more` : ''
      return [id, `${formatDuration(secondsLeft)}  ${keys.join(', ')}${rest}`]
    }),
  ),
]

const nameColumns = 24

/** Renders names beside lists, such as the permissions of each role. Long lists are wrapped. */
function renderNamedLists(
  { size }: State,
  rows: readonly (readonly [name: string, list: string])[],
): StyledLine[] {
  const names = fitKeys(
    rows.map(([name]) => name),
    nameColumns,
  )
  return rows.flatMap(([, list], row) => {
    const [first = '', ...rest] = wrapWords(list, Math.max(12, size.columns - nameColumns - 2))
    return [[` ${names[row]} ${first}`], ...rest.map((line) => [' '.repeat(nameColumns + 2), line])]
  })
}
