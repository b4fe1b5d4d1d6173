// This module implements the hidden subcommand `completion offers`, which prints the candidates for
// a completion script. `completion-scripts.ts` describes the output.

import type { CommandContext } from '../../command.js'
import type { CommandEntry } from '../../command-line/resolve-command.js'
import {
  type Candidate,
  type Completions,
  canOffer,
  findCompletions,
} from '../../help/completion/completion-candidates.js'
import { createReplacer, type ShellName, splitTypedLine } from '../../help/completion/typed-line.js'

type Registry = readonly CommandEntry[]

interface ScriptRequest {
  readonly shell: ShellName
  readonly replacedText: string
}

export async function printCandidates(
  ctx: CommandContext,
  registry: Registry,
  request: ScriptRequest,
): Promise<void> {
  try {
    const lines = await formatForScript(ctx, registry, request)
    await ctx.out.write(lines.map((line) => `${line}\n`).join(''))
  } catch {
    // Completion must never print errors.
  }
}

async function formatForScript(
  ctx: CommandContext,
  registry: Registry,
  { shell, replacedText }: ScriptRequest,
): Promise<string[]> {
  const line = ctx.env.COMP_LINE ?? ''
  const { args, isRedirected } = splitTypedLine(line, shell, ctx.env)
  if (isRedirected) return ['files']
  const { matches, allowsFiles, mayContinue } = await findMatches(ctx, registry, args.slice(1))
  const replace = createReplacer(shell, { line, replacedText })
  const options = [allowsFiles && 'files', mayContinue && 'nospace'].filter(Boolean)
  return [options.join(' '), ...matches.map((it) => formatCandidate(it, replace))]
}

/** Returns the candidates that begin with the last of `args`, each as a whole argument. */
async function findMatches(
  ctx: CommandContext,
  registry: Registry,
  args: readonly string[],
): Promise<Completions & { matches: readonly Candidate[] }> {
  const completions = await findCompletions(args, registry, ctx.program)
  const { flagPrefix, candidates, resolved } = completions
  const partial = (args.at(-1) ?? '').slice(flagPrefix.length)
  const all =
    typeof candidates === 'string'
      ? await import('./lookup.js')
          .then(({ lookUpCandidates }) => lookUpCandidates(ctx, candidates, { partial, resolved }))
          .catch(() => [])
      : candidates
  const matches = all
    .filter(({ value }) => value.startsWith(partial) && canOffer(value))
    .map((candidate) => ({ ...candidate, value: flagPrefix + candidate.value }))
  return { ...completions, matches }
}

const formatCandidate = ({ value, description }: Candidate, replace: (value: string) => string) =>
  description === undefined ? replace(value) : `${replace(value)}\t${description}`
