// `mirror reset <prefix> [new-prefix]` makes the copy equal to the source, with the preview, the
// confirmation and the undo of `copy --prune`, so that an agent can follow again.

import { MirrorError } from '../../../data/mirror/mirror.js'
import { requireNoOverlap } from '../../../data/mirror/overlap.js'
import { readPosition } from '../../../data/mirror/position-store.js'
import { planReset } from '../../../data/mirror/reset.js'
import { defineCommand } from '../../framework/command.js'
import {
  confirmAction,
  executePlan,
  type Plan,
  planFormats,
} from '../../framework/plans/execute-plan.js'
import { declareMirrorArgs, parseMirrorLeases, parseMirrorOptions } from './arguments.js'
import { connectToTarget, explainDenial, formatMirrorCommand, openMirror } from './clusters.js'

export const resetCommand = defineCommand({
  declareArgs: (command) =>
    declareMirrorArgs(command)
      .option(
        '--leases <rule>',
        'for leased keys: skip or drop (default: as before, or skip)',
        parseMirrorLeases,
      )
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
  async run(ctx, options) {
    const target = await connectToTarget(ctx, options)
    const previous = await readPosition(target)
    const recorded = previous?.position
    if (recorded && !options.hasNewPrefix && recorded.sourcePrefix !== options.sourcePrefix) {
      const problem = `the mirror has the source prefix "${recorded.sourcePrefix}"`
      throw new MirrorError(`nothing written: ${problem}; give both prefixes`)
    }
    const settings = { ...options, leases: options.leases ?? recorded?.leases ?? 'skip' }
    const { mirror } = await openMirror(ctx, target, settings)
    await requireNoOverlap(mirror)
    const reset = await planReset(mirror, previous).catch((error) => {
      throw explainDenial(error, mirror)
    })
    if (recorded?.state === 'promoted' && !options.dryRun && !options.yes) {
      await confirmAction(ctx, {
        action: 'discard what was written to the destination since `mirror promote`',
        targetName: target.name,
      })
    }
    const plan: Plan = {
      destination: target.destination,
      overwrites: 'confirm',
      changes: reset.changes,
      beforeWrite: reset.begin,
      fetchLeaseTtl: undefined,
    }
    await executePlan(ctx, plan, settings)
    if (options.dryRun) return
    await reset.finish()
    await ctx.write(`The copy is at source revision ${reset.sourceRevision}.\n`)
    if (!ctx.isInteractive) return
    ctx.hint('to start the agent', formatMirrorCommand(ctx, 'follow', { target, settings }))
  },
})
