// `put KEY --set PATH=TEXT` and `--unset PATH` change fields of a JSON value. The new value is
// written only if the key still has the revision that was read, so no other client's change is
// lost.

import { startsLikeJson } from '../../../data/values/json-syntax.js'
import { JsonText } from '../../../data/values/json-text.js'
import { ifModRevision } from '../../../protocol/etcd/comparisons.js'
import type { KeyValue } from '../../../protocol/etcd/gen/kv.js'
import type { PutResponse } from '../../../protocol/etcd/gen/rpc.js'
import { revisionTooLargeError } from '../../../protocol/etcd/revision-number.js'
import { bytesToArg, type CommandContext, CommandError, goQuote } from '../../command.js'
import type { TypedFlag } from '../../command-line/arguments/parse.js'
import { requireEditable } from '../edit/editable.js'
import { applyFieldChange } from './apply-field-change.js'
import {
  type ConditionalPutOptions,
  conditionError,
  describeMismatch,
  type PendingPut,
  putIf,
  withOwnLease,
} from './conditional.js'
import { parseFieldChange } from './field-change.js'

export interface PutFieldsOptions extends ConditionalPutOptions {
  /** The flags --set and --unset, in their order. */
  readonly fieldFlags: readonly TypedFlag[]
  /** Whether the line has no flag that decides the lease. */
  readonly keepsLease: boolean
}

interface CompletedPut {
  readonly before: KeyValue
  readonly request: PendingPut['request']
  readonly response: PutResponse
}

/** `request` lacks its value. */
export async function putFields(
  ctx: CommandContext,
  request: PendingPut['request'],
  options: PutFieldsOptions,
): Promise<void> {
  const changes = options.fieldFlags.map(parseFieldChange)
  let mistakes: string[] = []
  async function changeValue(current: KeyValue): Promise<Buffer> {
    mistakes = []
    let text = await readJson(ctx, current)
    for (const change of changes) text = applyFieldChange(text, change, (it) => mistakes.push(it))
    if (ctx.isStrict && mistakes.length > 0) throw new CommandError('nothing written')
    return Buffer.from(text)
  }
  const completed = await withOwnLease(ctx, { request, ...options }, (put) =>
    compareAndSwap(put, options, changeValue),
  ).finally(() => {
    // Under --strict, `mistake()` aborts the connection, so the lease must be revoked before it.
    for (const mistake of mistakes) ctx.mistake(mistake)
  })
  await ctx.out.print({ kind: 'put', response: completed.response })
  if (ctx.isInteractive) await printUndo(ctx, completed)
}

/** A conflict is retried at once, because the value that came with it would age in a backoff. */
async function compareAndSwap(
  put: PendingPut,
  options: PutFieldsOptions,
  changeValue: (current: KeyValue) => Promise<Buffer>,
): Promise<CompletedPut> {
  const { key } = put.request
  let [before] = (await put.kv.range({ key }, put.budget())).kvs
  do {
    // The user's condition still holds at the write, because the revision is then the same.
    if (before === undefined || describeMismatch(options.condition, before) !== undefined)
      throw conditionError(options, before)
    // kine refuses `ignore_lease`, which a key without a lease does not need.
    const lease = options.keepsLease && { ignore_lease: before.lease !== '0' }
    const request = { ...put.request, ...lease, value: await changeValue(before) }
    const compare = [ifModRevision(key, before.mod_revision)]
    const { written, current } = await putIf({ ...put, request }, compare)
    if (written !== undefined) return { before, request, response: written }
    before = current
  } while (put.budget().deadlineMs > 0)
  const problem = `other clients kept changing ${goQuote(options.key)}`
  throw new CommandError(`nothing written: ${problem}; try again, or raise --command-timeout`)
}

/** Returns the text of a value that is a JSON object or list, and refuses any other value. */
async function readJson(ctx: CommandContext, stored: KeyValue): Promise<string> {
  requireEditable(stored)
  const text = stored.value.toString()
  if (JsonText.parse(text) !== undefined) return text
  const { detectSyntax } = await import('../edit/value-syntax.js')
  const { commandArgs } = await import('../../runtime/suggested/command-args.js')
  const { formatSuggestedCommand } = await import('../../runtime/suggested/suggested-command.js')
  // Damaged JSON is often valid YAML.
  const isYaml = !startsLikeJson(text.trimStart()) && (await detectSyntax(stored.value))
  const key = bytesToArg(stored.key)
  const kind = isYaml ? 'YAML, and not JSON' : 'not a JSON object or list'
  const problem = `the value of ${goQuote(key)} is ${kind}`
  const command = formatSuggestedCommand(commandArgs(['edit'], [key]), ctx)
  throw new CommandError(`nothing written: ${problem}; change it with \`${command}\``)
}

async function printUndo(ctx: CommandContext, { before, request, response }: CompletedPut) {
  const { cluster_id: clusterId = '0', revision = '0' } = response.header ?? {}
  if (!Number.isSafeInteger(Number(revision)))
    return ctx.warning(`there is no undo: ${revisionTooLargeError(revision).message}`)
  const undo = (await import('../../runtime/plans/undo.js')).createUndoRecorder(ctx)
  const change = {
    key: request.key,
    before: { value: before.value, lease: BigInt(before.lease) },
    value: request.value,
    lease: BigInt(request.ignore_lease ? before.lease : (request.lease ?? 0)),
  }
  await undo.add([change], { clusterId, revision: Number(revision) })
  await undo.finish()
}
