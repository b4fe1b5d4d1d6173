// This module explains a `get` that found no keys or unreadable values, or that has failed.
import { errorMessage } from '../../../platform/error-message.js'
import { hasErrorCode } from '../../../platform/operating-error.js'
import { type CommandContext, CommandError } from '../../framework/command.js'
import type { KeyArgs } from '../../framework/flags/range-flags.js'
import { showsHints } from '../../framework/hints/shows-hints.js'
import { hasKeys, type Inspect, type ReadOptions } from './read.js'

export interface HintOptions extends ReadOptions {
  keyArgs: KeyArgs
  hasRevisionFilter: boolean
  decode: boolean
  exitCode: boolean
  raw: boolean
}

/**
 * Runs `get`, which passes its responses to `inspect` and returns whether a key has matched, and
 * then prints the hints for them.
 */
export async function withHints(
  ctx: CommandContext,
  options: HintOptions,
  get: (inspect: Inspect) => Promise<boolean>,
): Promise<boolean> {
  const { request } = options
  const isForPeople = !options.raw && /^(simple|table)$/.test(ctx.outputFormat) && showsHints(ctx)
  const values =
    isForPeople && printsEncodedValues(ctx, options)
      ? await import('../../framework/hints/kubernetes-value.js')
      : undefined
  let isEmpty = !options.hasRevisionFilter && options.snapshot === undefined
  let needsDecoding = false
  const hasMatch = await get((response, sent) => {
    isEmpty &&= !hasKeys(response, sent)
    needsDecoding ||= values?.hasKubernetesValue(response) === true
  }).catch((error: unknown) => Promise.reject(withBackupHint(ctx, options, error)))
  if (needsDecoding) ctx.hint('add --decode to print Kubernetes objects in a readable form')
  // With --exit-code, an empty range is an expected result, but a prefix without --prefix is not.
  const isExplained = options.exitCode
    ? ctx.isStrict && options.keyArgs.end === undefined
    : ctx.isStrict || isForPeople
  if (isEmpty && !hasMatch && isExplained) {
    const { explainNoKeys } = await import('../../framework/hints/no-keys.js')
    const revision = Number(request.revision)
    const from = options.from ?? (revision > 0 ? { kind: 'cluster', revision } : undefined)
    await explainNoKeys(ctx, {
      ...options.keyArgs,
      command: 'get',
      from,
      expectsAbsence: options.exitCode,
    })
  }
  return hasMatch
}

const printsEncodedValues = (ctx: CommandContext, { request, decode }: HintOptions): boolean =>
  (ctx.outputFormat === 'simple' || ctx.globals.columns.length === 0) &&
  !(decode || ctx.globals.hex || request.keys_only || request.count_only)

/** Adds a hint to the error for a compacted --rev, if the context has a backup. */
function withBackupHint(ctx: CommandContext, { request }: ReadOptions, error: unknown): unknown {
  if (!hasErrorCode(error, 'compacted') || request.revision === '0') return error
  if (ctx.settings.context?.backupLocation === undefined) return error
  const hint = `to read the context's backup, replace --rev with --from ${request.revision}`
  return new CommandError(errorMessage(error), { cause: error, hint })
}
