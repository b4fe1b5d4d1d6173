// This module explains a `get` that found no keys or unreadable values.
import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import type { CommandContext } from '../../command.js'
import { needsExplanation } from '../../command-line/checks/key-checks.js'
import type { KeyArgs } from '../../command-line/flags/range-flags.js'
import { hasKeys, type Inspect, type ReadOptions } from './read.js'

export interface HintOptions extends ReadOptions {
  keyArgs: KeyArgs
  hasRevisionFilter: boolean
  decode: boolean
  expectedCount: number | undefined
}

/**
 * Runs `get`, which passes its responses to `inspect` and returns the number of matching keys, and
 * then prints the hints for them.
 */
export async function withHints(
  ctx: CommandContext,
  options: HintOptions,
  get: (inspect: Inspect) => Promise<number>,
): Promise<number> {
  const values =
    ctx.audience.gets('hint') && printsEncodedValues(ctx, options)
      ? await import('../../advice/kubernetes-value.js')
      : undefined
  let isEmpty = true
  let needsDecoding = false
  const count = await get((response, sent) => {
    isEmpty &&= !hasKeys(response, sent)
    needsDecoding ||= values?.hasKubernetesValue(response) === true
  })
  if (needsDecoding) ctx.hint('add --decode to print Kubernetes objects in a readable form')
  if (isEmpty && count === 0) await explainEmptyResult(ctx, options)
  return count
}

async function explainEmptyResult(
  ctx: CommandContext,
  { request, keyArgs, from, snapshot, hasRevisionFilter, expectedCount }: HintOptions,
): Promise<void> {
  const isDecisive = expectedCount === 0
  if (!needsExplanation(ctx, { ...keyArgs, isDecisive })) return
  const { explainNoKeys } = await import('../../runtime/guards/no-keys.js')
  const moment = request.revision === '0' ? undefined : { revision: Number(request.revision) }
  const source: SourceSpec | undefined =
    snapshot === undefined
      ? (from ?? (moment && { kind: 'cluster', ...moment }))
      : { kind: 'path', path: snapshot, ...moment }
  async function explainOtherwise(): Promise<void> {
    // A file would be read again, and a linearizable lookup would wait for a quorum.
    const isLookupCheap = (source?.kind ?? 'cluster') === 'cluster' && !request.serializable
    if (!isLookupCheap || hasRevisionFilter || !ctx.audience.gets('screenDetail')) return
    const { explainMissingKey } = await import('./missing-key.js')
    await explainMissingKey(ctx, { keyArgs, request, from: source, revision: moment?.revision })
  }
  const lookup = { from: source, isUnchecked: hasRevisionFilter, explainOtherwise }
  await explainNoKeys(ctx, { ...keyArgs, ...lookup, command: 'get', isDecisive })
}

const printsEncodedValues = (ctx: CommandContext, { request, decode }: HintOptions): boolean =>
  ctx.out.plan.columns.length === 0 &&
  !(decode || ctx.globals.hex || request.keys_only || request.count_only)
