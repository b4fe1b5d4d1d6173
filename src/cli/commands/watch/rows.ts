// This module declares the rows of `watch`, and applies --where to its events.
import type { Event } from '../../../protocol/etcd/gen/kv.js'
import type { CommandContext } from '../../command.js'
import type { DeclaredRows } from '../../command-line/flags/row-flags.js'
import { toEventRow, watchColumns } from '../../output/columns/key-value-columns.js'

interface RowFlags {
  readonly prevKv: boolean
  readonly diff: boolean
  readonly interactive: boolean
  readonly time: boolean | undefined
}

export function declareRows({ prevKv, diff, interactive, time }: RowFlags): DeclaredRows {
  const withPrevious = prevKv || diff || interactive
  const columns = watchColumns({ withPrevious, withTime: time && !interactive })
  // --columns may name the others too, which switches on their flags.
  const others = watchColumns({ withPrevious: true, withTime: !interactive })
    .filter(({ name }) => !columns.some((it) => it.name === name))
    .map((column) => ({ ...column, isNamedOnly: true }))
  return {
    columns: [...columns, ...others],
    comparable: watchColumns({ withPrevious }),
    followsChanges: true,
  }
}

/** The predicate of --where. Other events are not printed or counted, and run no command. */
export type EventFilter = (event: Event) => boolean

/**
 * A watch may never end, so it judges its conditions by its first events. --count tests each event
 * twice, so five events are then enough.
 */
const testsBeforeWarnings = 10

/** An event that cannot be compared is reported after this time, with those that have followed. */
const unjudgedDelayMs = 1000

export async function loadEventFilter(ctx: CommandContext): Promise<EventFilter> {
  const decode = (await ctx.out.loadDecoder())?.decode
  const { matches } = await ctx.out.selectRows(watchColumns({ decode, withTime: true }))
  let testCount = 0
  let isReportScheduled = false
  function reportUnjudged(): void {
    isReportScheduled = false
    ctx.out.reportUnjudgedRows()
  }
  // A warning must count an event once, even if it is tested twice.
  const results = new WeakMap<Event, boolean>()
  return (event) => {
    const isMatch = results.get(event) ?? matches(toEventRow(event))
    results.set(event, isMatch)
    if (++testCount === testsBeforeWarnings) ctx.out.reportOnRows({ awaitsRows: true })
    if (!isMatch && !isReportScheduled) {
      isReportScheduled = true
      ctx.clock.after(unjudgedDelayMs, reportUnjudged)
    }
    return isMatch
  }
}
