// This module decides whether a command may ask a question that a script would not get. Jobs get
// terminals too, from `ssh -t` and `docker run -t`, and nobody types into those.
import type { CommandContext } from '../../command.js'

interface YesFlag {
  /** The value of --yes. It is undefined if the command lacks that flag. */
  readonly yes?: boolean
}

/** A job must be able to skip the question with --yes, which a script for etcdctl never passes. */
export const mayAsk = (ctx: CommandContext, { yes }: YesFlag): boolean =>
  yes === false && ctx.program === 'tsctl' && ctx.isInteractive
