// This module implements the hidden subcommand `completion offers`, which prints the candidates for
// a completion script. `completion-scripts.ts` describes the output.

import type { CommandEntry } from '../../framework/arguments/resolve-command.js'
import type { CommandContext } from '../../framework/command.js'
import {
  type Candidate,
  type Completions,
  findCompletions,
} from '../../framework/completion/completion-candidates.js'
import {
  createReplacer,
  type ShellName,
  splitTypedLine,
} from '../../framework/completion/typed-line.js'

type Registry = readonly CommandEntry[]

interface ScriptRequest {
  readonly shell: ShellName
  readonly replacedText: string
}

export async function printCandidates(
  ctx: CommandContext,
  registry: Registry,
  request: ScriptRequest | { readonly typedArgs: readonly string[] },
): Promise<void> {
  try {
    const lines = await ('shell' in request
      ? formatForScript(ctx, registry, request)
      : formatForOldScript(ctx, registry, request.typedArgs))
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
  // A line cannot hold a control character or invalid UTF-8.
  const canOffer = (value: string): boolean => !/[\p{Cc}\p{Cs}]/u.test(value)
  const { matches, allowsFiles, mayContinue } = await findMatches(ctx, registry, {
    args: args.slice(1),
    canOffer,
  })
  const replace = createReplacer(shell, { line, replacedText })
  const options = [allowsFiles && 'files', mayContinue && 'nospace'].filter(Boolean)
  return [options.join(' '), ...matches.map((it) => formatCandidate(it, replace))]
}

/**
 * Serves the scripts that earlier versions have installed. They pass the arguments with their
 * quotes, append `*` to the last one, and insert a candidate without quoting it. A line with only
 * `*` makes them add files.
 */
async function formatForOldScript(
  ctx: CommandContext,
  registry: Registry,
  typed: readonly string[],
) {
  const joined = rejoinArgs(typed)
  const args = joined.map((arg) => arg.replace(/['"]/g, ''))
  const last = (args.pop() ?? '').replace(/\*$/, '')
  const { matches, allowsFiles, candidates } = await findMatches(ctx, registry, {
    args: [...args, last],
    canOffer: (value) => /^(--[\w-]+=)?[\p{L}\p{M}\p{N}_./:@%+,-]+$/u.test(value),
  })
  // If bash has split the argument at a colon, it replaces only the part after that.
  const keptLength = joined.at(-1) === typed.at(-1) ? 0 : last.lastIndexOf(':') + 1
  const lines = matches.map((it) => formatCandidate(it, (value) => value.slice(keptLength)))
  return allowsFiles && candidates === 'contexts' ? [...lines, '*'] : lines
}

/** Rejoins arguments that bash has split at `=` and `:`, such as the three parts of `--color=a`. */
function rejoinArgs(args: readonly string[]): string[] {
  const joinedArgs: string[] = []
  for (const [index, arg] of args.entries()) {
    const isContinuation = /^[=:]+$/.test(arg) || /^[=:]+$/.test(args[index - 1] ?? '')
    joinedArgs.push(isContinuation ? `${joinedArgs.pop() ?? ''}${arg}` : arg)
  }
  return joinedArgs
}

/** Returns the candidates that begin with the last of `args`, each as a whole argument. */
async function findMatches(
  ctx: CommandContext,
  registry: Registry,
  { args, canOffer }: { args: readonly string[]; canOffer(value: string): boolean },
): Promise<Completions & { matches: readonly Candidate[] }> {
  const completions = await findCompletions(args, registry, ctx.program)
  const { flagPrefix, candidates, resolved } = completions
  const partial = (args.at(-1) ?? '').slice(flagPrefix.length)
  const request = { partial, resolved, canOffer: (value: string) => canOffer(flagPrefix + value) }
  const all =
    typeof candidates === 'string'
      ? await import('./lookup.js')
          .then(({ lookUpCandidates }) => lookUpCandidates(ctx, candidates, request))
          .catch(() => [])
      : candidates
  const matches = all
    .filter(({ value }) => value.startsWith(partial) && request.canOffer(value))
    .map((candidate) => ({ ...candidate, value: flagPrefix + candidate.value }))
  return { ...completions, matches }
}

const formatCandidate = ({ value, description }: Candidate, replace: (value: string) => string) =>
  description === undefined ? replace(value) : `${replace(value)}\t${description}`
