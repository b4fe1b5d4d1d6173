// `mirror reset <prefix> [new-prefix]` makes the copy equal to the source, with the preview, the
// confirmation and the undo of `copy --prune`, so that an agent can follow again.

import { MirrorError } from '../../../data/mirror/mirror.js'
import { requireNoOverlap } from '../../../data/mirror/overlap.js'
import { planReset } from '../../../data/mirror/reset.js'
import { MirrorStateError } from '../../../data/mirror/state.js'
import { defineCommand } from '../../command.js'
import { executePlan, type Plan, planFormats, planRows } from '../../runtime/plans/execute-plan.js'
import { markOutcomeReported } from '../../runtime/plans/unknown-outcome.js'
import { openDestination } from '../../runtime/sources/destination.js'
import { explainDenial, explainFailure } from './advice.js'
import { declareLeasesFlag, declareMirrorArgs, parseMirrorOptions } from './arguments.js'
import { findTarget, openMirror } from './clusters.js'
import { formatMirrorCommand } from './command-lines.js'

export const resetCommand = defineCommand({
  declareArgs: (command) =>
    declareMirrorArgs(command)
      .add(declareLeasesFlag)
      .option('--dry-run', 'print the changes without applying them', false)
      .option('--diff', 'with --dry-run: also print a diff of each value', false)
      .option('--yes', 'do not ask for confirmation', false),
  options: ({ leases, dryRun, diff, yes, ...flags }, args) => ({
    ...parseMirrorOptions(flags, args),
    leases,
    dryRun,
    diff,
    yes,
  }),
  formats: planFormats,
  outcome: planRows,
  async run(ctx, options) {
    const destination = await openDestination(ctx, options.to)
    const target = await findTarget(ctx, destination, options).catch(explainDenial(options))
    const { settings, stored } = target
    const position = stored?.position
    if (position && !options.hasNewPrefix && position.sourcePrefix !== settings.sourcePrefix) {
      const problem = `the mirror has the source prefix "${position.sourcePrefix}"`
      throw new MirrorError(`nothing written: ${problem}; give both prefixes`)
    }
    const { mirror } = await openMirror(ctx, target)
    await requireNoOverlap(mirror)
    const explain = async (error: unknown): Promise<never> => {
      throw await explainFailure(ctx, error, { action: 'reset', target, position })
    }
    const reset = await planReset(mirror, stored).catch(explain)
    const { obstacle, assessment } = reset
    if (obstacle !== undefined) {
      if (!options.dryRun) await explain(new MirrorStateError(obstacle))
      ctx.mistake(`without --dry-run, this would fail, because ${obstacle.problem}`)
    }
    let mayHaveWritten = false
    const plan: Plan = {
      destination,
      overwrites: 'confirmAlways',
      changes: reset.changes,
      sideEffect: assessment.confirmation,
      beforeWrite: reset.begin,
      onPossibleWrite() {
        mayHaveWritten = true
      },
      fetchLeaseTtl: undefined,
      lacksTtls: true,
      movesKubernetes: true,
    }
    try {
      await executePlan(ctx, plan, { ...options, leases: settings.leases })
      if (options.dryRun) return await reset.checkSize()
      await reset.finish()
    } catch (error) {
      if (options.dryRun) markOutcomeReported(error)
      const isStopped = await reset.abandon({ mayHaveWritten }).catch(() => undefined)
      if (isStopped !== false) {
        const state = `the mirror ${isStopped ? 'is now' : 'may now be'} stopped`
        ctx.warning(`${state}, and its copy counts as incomplete until \`mirror reset\` succeeds`)
      }
      throw error
    }
    await ctx.out.write(`The copy is at source revision ${reset.sourceRevision}.\n`)
    if (!ctx.isInteractive) return
    const follow = formatMirrorCommand(['follow'], { ...target, from: ctx, to: destination.name })
    ctx.hint('to start the agent', follow)
  },
})
