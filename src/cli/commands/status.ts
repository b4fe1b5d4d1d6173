// `tsctl status` summarizes the whole cluster from any one endpoint: the leader, each member's
// database size and Raft lag, a line with the overall health, and the state of its backup.

import type { BackupHealth } from '../../data/keyspace/backups/backup-health.js'
import { assessCluster, type ClusterHealth } from '../../health/cluster-health.js'
import {
  describeLimits,
  describeRouteRemedy,
  summarizeCluster,
} from '../../health/health-summary.js'
import { nameOrId } from '../../health/member-status.js'
import { pause } from '../../platform/time/pause.js'
import type { Member } from '../../protocol/etcd/gen/rpc.js'
import { type CommandContext, CommandError, defineCommand, UsageError } from '../command.js'
import { parseShortDurationMs, parseWholeNumber } from '../command-line/arguments/flag-values.js'
import {
  cellText,
  defaultColumns,
  type TextColumn,
  toTextColumn,
} from '../output/columns/column.js'
import { formatBorderlessTable } from '../output/tables/borderless-table.js'
import { createTableCellRenderer } from '../output/tables/table-cells.js'
import { loadTerminal, type Terminal } from '../output/terminal.js'
import type { TextStyle } from '../output/text/colors.js'
import { escapeControlCharacters } from '../output/text/display-text.js'
import { readQuotas } from '../runtime/cluster/member-quotas.js'
import { surveyHealth } from '../runtime/cluster/member-survey.js'
import {
  type MemberTimeout,
  memberTimeoutMs,
  timeoutFromFlag,
} from '../runtime/cluster/member-timeout.js'
import { readContextBackupHealth } from '../runtime/sources/context-backup.js'
import {
  completeSurvey,
  describeTooFew,
  describeUnmetState,
  hasState,
  requireCountable,
  type StatusGoal,
  type Survey,
} from './status/goal.js'
import { buildStatusRows, type StatusRow, statusColumns } from './status/rows.js'
import type { HealthWait } from './status/wait.js'

export const statusCommand = defineCommand({
  declareArgs: (command) =>
    command
      .option('--watch', 'refresh every 2 seconds until interrupted', false)
      .conflicts('watch', ['wait', 'exit-code', 'expect-count', 'require', 'count-only', 'count'])
      .option(
        '--quorum',
        'accept members that are down, if a voter serves a read and no alarm is active',
        false,
      )
      .conflicts('quorum', ['watch'])
      .option(
        '--count <int>',
        'require at least this many members that match --where; exit with code 7 otherwise',
        parseWholeNumber,
      )
      .conflicts('count', ['expect-count', 'require', 'limit'])
      .option(
        '--wait <duration>',
        'wait until the cluster is healthy; exit with code 7 after this time',
        parseShortDurationMs,
      )
      .addOption<{ timeout: number }>(
        command
          .createOption(
            '--timeout <duration>',
            'time to wait for each member to respond; the default grows on a slow link',
          )
          .default(defaultTimeoutMs, '800ms')
          .argParser(parseShortDurationMs),
      ),
  options({ watch: isWatch, wait: waitMs, quorum, count, timeout: timeoutMs }, _args, line) {
    if (waitMs !== undefined && waitMs < 0) throw new UsageError('--wait must not be negative')
    if (count !== undefined && count < 1) throw new UsageError('--count must be at least 1')
    const waitsForRow = waitMs !== undefined && line.values.exitCode === true
    const rowCountMin = count ?? (waitsForRow ? 1 : 0)
    const { expectCount = count } = line.values
    const name = count === undefined ? '--expect-count' : '--count'
    const countFlag = typeof expectCount === 'number' ? { name, value: expectCount } : undefined
    const goal: StatusGoal = {
      state: quorum ? 'available' : 'healthy',
      count,
      countFlag,
      rowCountMin,
      hasConditions: line.explicitFlags.has('where'),
    }
    return { isWatch, waitMs, goal, timeout: timeoutFromFlag(timeoutMs, line) }
  },
  formats: 'rows',
  rows: ({ count }) => ({ columns: statusColumns, isCheck: count !== undefined }),
  isCheck: ({ isWatch }) => !isWatch,
  async run(ctx, { isWatch, waitMs, goal, timeout }) {
    if (isWatch) return watchStatus(ctx, timeout)
    const { health: surveyed, isCutOff } = await readSurvey(ctx, { timeout, waitMs, goal })
    requireCountable(surveyed, goal)
    const health = await withQuotas(ctx, surveyed, timeout)
    const rowCount = await printStatus(ctx, health)
    await printBackupHealth(ctx, await readBackup(ctx, health, timeout))
    if (hasState({ health, isCutOff }, goal)) {
      if (rowCount >= goal.rowCountMin) return
      const suffix = waitMs === undefined ? '' : ` after ${waitMs / 1000}s`
      throw new CommandError(describeTooFew(rowCount, goal) + suffix, { code: 'conditionNotMet' })
    }
    const hint = describeRouteRemedy(health)
    if (hint !== undefined) ctx.hint(hint)
    if (!health.hasQuorum && health.members.every(({ isTimedOut }) => isTimedOut))
      ctx.hint('on a slow link, allow more time with --timeout=5s')
    const problems = describeUnmetState({ health, isCutOff })
    if (waitMs !== undefined) {
      const problem = `the cluster is not ${goal.state} after ${waitMs / 1000}s`
      throw new CommandError(`${problem}: ${problems}`, { code: 'conditionNotMet' })
    }
    const showsSummary = ctx.out.isTerminal && ctx.out.format.isForPeople
    throw new CommandError(showsSummary && goal.state === 'healthy' ? '' : problems)
  },
})

/** The default timeout for each member of a cluster that is near. */
const defaultTimeoutMs = 800

/** The interval between refreshes with --watch. */
const refreshIntervalMs = 2000

/** Reading a backup costs more than polling the members, so --watch does it less often. */
const refreshesPerBackupRead = 15

async function readSurvey(
  ctx: CommandContext,
  { waitMs, ...options }: Omit<HealthWait, 'waitMs'> & { waitMs: number | undefined },
): Promise<Survey> {
  if (waitMs === undefined) {
    const health = await surveyHealth(ctx, { ...options.timeout, acceptsPlaceholders: true })
    return completeSurvey(ctx, health, options.goal)
  }
  const { waitForHealth } = await import('./status/wait.js')
  return waitForHealth(ctx, { waitMs, ...options })
}

async function watchStatus(ctx: CommandContext, timeout: MemberTimeout): Promise<void> {
  ctx.catchInterrupts()
  let knownMembers: readonly Member[] | undefined
  let backup: BackupHealth | undefined
  for (let refresh = 0; !ctx.signal.aborted; refresh++) {
    const survey = await surveyHealth(ctx, {
      ...timeout,
      fallbackMembers: knownMembers,
      acceptsPlaceholders: true,
    })
    const health = await withQuotas(ctx, survey, timeout)
    if (ctx.signal.aborted) return
    if (ctx.isInteractive) await ctx.out.write(clearScreen)
    else if (knownMembers !== undefined && ctx.out.format.isForPeople) await ctx.out.write('\n')
    await printStatus(ctx, health)
    if (refresh % refreshesPerBackupRead === 0) backup = await readBackup(ctx, health, timeout)
    await printBackupHealth(ctx, backup)
    knownMembers = health.members.map(({ member }) => member)
    await pause(ctx, refreshIntervalMs, { signal: ctx.signal }).catch(() => {})
  }
}

async function withQuotas(ctx: CommandContext, survey: ClusterHealth, timeout: MemberTimeout) {
  const quotas = await readQuotas(ctx, survey.members, memberTimeoutMs(ctx, timeout))
  return assessCluster({ ...survey.reports, quotas })
}

const readBackup = (ctx: CommandContext, { members }: ClusterHealth, timeout: MemberTimeout) =>
  readContextBackupHealth(ctx, {
    isClusterUp: members.some(({ isLeader }) => isLeader),
    timeoutMs: memberTimeoutMs(ctx, timeout),
  })

/** A problem is a warning. A current backup is part of the report on a terminal. */
async function printBackupHealth(ctx: CommandContext, health: BackupHealth | undefined) {
  if (health === undefined) return
  if (health.state !== 'current') ctx.warning(`warning: ${health.summary}`)
  else if (ctx.out.terminalWidth !== undefined && ctx.out.format.isForPeople) {
    await ctx.out.write(`${escapeControlCharacters(health.summary)}\n`)
  }
}

const clearScreen = '\x1b[H\x1b[2J'

/** Returns the number of members that match --where. */
async function printStatus(ctx: CommandContext, health: ClusterHealth): Promise<number> {
  const rows = await ctx.out.filterRows(statusColumns, buildStatusRows(health))
  if (ctx.out.format.isText) {
    const terminal = await loadTerminal(ctx.out.tableWidth, {
      isOnScreen: ctx.audience.gets('screenDetail'),
    })
    const { text, notice } = formatStatusTable(rows, terminal)
    await ctx.out.writeStyled(text)
    if (notice !== undefined) ctx.hint(notice.text)
  } else await ctx.out.printRows(statusColumns, [rows], undefined, { isFiltered: true })
  if (ctx.out.format.isForPeople) await printSummary(ctx, health)
  return rows.length
}

async function printSummary(ctx: CommandContext, health: ClusterHealth): Promise<void> {
  const { isForTerminal } = ctx.out.format
  const isHealthy = health.verdict === 'healthy'
  const text = summarizeCluster(health) + (isHealthy ? describeLimits(health) : '')
  await ctx.out.writeStyled([isForTerminal ? [isHealthy ? 'good' : 'bad', text] : text, '\n'])
}

const cellFormatter = createTableCellRenderer({ hex: false })

/**
 * Formats the table of the simple format. Optional columns without any value are omitted. If the
 * table does not fit the terminal, the problems move to lines below it.
 */
function formatStatusTable(rows: readonly StatusRow[], terminal: Terminal | undefined) {
  const columns = defaultColumns(statusColumns)
    .filter(({ name }) => name !== 'id')
    .filter(({ isOptional, value }) => !isOptional || rows.some((row) => value(row) !== undefined))
    .map((column) =>
      toTextColumn(
        column,
        rows.map((row) => cellText(column, row, cellFormatter) || '-'),
      ),
    )
  const whole = formatBorderlessTable(columns, { terminal, styleOf: healthStyle })
  const lineCount = whole.text.filter((span) => span === '\n').length
  if (!terminal || (whole.notice === undefined && lineCount === rows.length + 1)) return whole
  const others = columns.filter(({ name }) => name !== 'problem')
  const { text, notice } = formatBorderlessTable(others, { terminal, styleOf: healthStyle })
  const problems = rows.flatMap((row) => problemLines(row, terminal))
  return { text: [...text, ...problems.map((line) => `${line}\n`)], notice }
}

const healthStyle = ({ name }: TextColumn, cell: string): TextStyle | undefined =>
  name !== 'health' ? undefined : cell === 'healthy' ? 'good' : 'bad'

function problemLines({ member, problem }: StatusRow, { wrapAtSpaces, width }: Terminal): string[] {
  if (problem === undefined) return []
  return wrapAtSpaces(cellFormatter.text(`${nameOrId(member)}: ${problem}`), width)
}
