// This module refuses an `import --prune` that would probably delete keys by mistake.

import { prefixRange } from '../../../connection/key-range.js'
import { displayText } from '../../../protocol/etcd/quote.js'
import { InputError } from '../../documents/file-text.js'
import { childPrefix, directoryRanges } from '../key-directory.js'
import { isSkipped, type PlanItem } from '../plans/plan.js'
import { requireNonEmptySource } from '../plans/plan-checks.js'
import { lookUpKeys } from '../sources/key-lookup.js'
import type { Source } from '../sources/source.js'
import { keyBelow } from './destination.js'
import { errorFieldsMax, isErrorMessage } from './error-message.js'
import { matchKeys } from './key-set.js'
import type { ImportInput } from './open-input.js'
import type { ImportTarget } from './plan-import.js'

/** Throws if the input alone shows a mistake. This check needs no connection. */
export async function requirePrunableInput(
  { source, kind }: ImportInput,
  prefix: Buffer,
): Promise<void> {
  const { name, directory, keyCount } = source
  if (prefix.length === 0) {
    const reason = 'the input names no prefix to prune and may be incomplete'
    throw new InputError(`${name}: --prune needs --to-prefix, because ${reason}`)
  }
  await requireNonEmptySource({ name, countKeys: async () => [keyCount] }, directory)
  if (kind === 'keyList') {
    // With --to-prefix app, the key app/a becomes app/app/a, and the original would be deleted.
    const [doubledCount] = await source.countKeys([prefixRange(keyBelow(directory, prefix))])
    if (doubledCount === 0) return
    const problem =
      `its keys already start with ${displayText(prefix)}, ` +
      'so --to-prefix would add that prefix twice'
    throw new InputError(
      `${name}: ${problem}; remove it from the keys, or import a file written by \`tsctl export\``,
    )
  }
  if (kind === 'export' || keyCount > errorFieldsMax) return
  const settings: { name: string; value: Buffer }[] = []
  for await (const kvs of source.keyValues(prefixRange(prefix), { detail: 'values' })) {
    for (const { key, value } of kvs)
      settings.push({ name: `${key.subarray(prefix.length)}`, value })
  }
  if (isErrorMessage(settings, `${directory.separator}`))
    throw new InputError(
      `${name} holds only an error message; the command that wrote it may have failed`,
    )
}

interface PrunePlan {
  readonly current: Source
  readonly input: ImportInput
  readonly target: ImportTarget
  /** The value of --to-prefix. */
  readonly toPrefix: Buffer | undefined
  changes(): AsyncIterable<readonly PlanItem[]>
}

/**
 * Throws if the plan deletes keys under a prefix that was probably not meant. Such a prefix is
 * accepted once a key of the file exists there, which an import without --prune brings about.
 */
export async function requirePrunablePrefix(plan: PrunePlan): Promise<void> {
  const suspicions = [
    await suspectDoubledPrefix(plan),
    suspectUnsetVariable(plan) ?? suspectUnsetLastVariable(plan),
  ].filter((suspicion) => suspicion !== undefined)
  if (suspicions.length === 0) return
  const counts = await plan.current.countKeys(directoryRanges(plan.target.directory))
  if (counts.every((count) => count === 0) || (await hasAnyKeyOfFile(plan))) return
  for (const { cause, findKeyAtRisk } of suspicions) {
    const key = await findKeyAtRisk()
    if (key === undefined) continue
    const problem = `nothing written: --prune would delete ${displayText(key)}`
    const advice = 'if the prefix is right, import once without --prune, and then again with it'
    throw new InputError(`${problem}, but the prefix looks wrong: ${cause}; ${advice}`)
  }
}

interface Suspicion {
  readonly cause: string
  /** Returns a key whose deletion by the plan confirms the suspicion. */
  findKeyAtRisk(): Promise<Buffer | undefined>
}

/** `/$APP` and `/$STAGE/$APP` consist only of separators if the variables are not set. */
function suspectUnsetVariable(plan: PrunePlan): Suspicion | undefined {
  const { input, target, toPrefix } = plan
  if (
    toPrefix === undefined ||
    `${toPrefix}`.replaceAll(`${target.directory.separator}`, '') !== ''
  )
    return undefined
  if (input.kind === 'export' && input.source.directory.prefix.equals(toPrefix)) return undefined
  const cause = `--to-prefix is only ${displayText(toPrefix)} (is a shell variable unset?)`
  return { cause, findKeyAtRisk: () => findDeletedKey(plan, () => true) }
}

/**
 * `/prod/$APP` ends with the separator if the variable is not set. The other applications are then
 * subdirectories that the file does not name.
 */
function suspectUnsetLastVariable(plan: PrunePlan): Suspicion | undefined {
  const { input, target, toPrefix } = plan
  const { separator } = target.directory
  const prefix = childPrefix(target.directory)
  if (!toPrefix?.equals(prefix)) return undefined
  if (input.kind === 'export' && childPrefix(input.source.directory).equals(prefix))
    return undefined
  const segmentEnd = (key: Buffer): number => key.indexOf(separator, prefix.length)
  const firstSegment = (key: Buffer): string =>
    key.toString('latin1', prefix.length, segmentEnd(key) < 0 ? key.length : segmentEnd(key))
  async function findKeyAtRisk(): Promise<Buffer | undefined> {
    const named = new Set(input.untouchedKeys?.map(firstSegment))
    for await (const kvs of target.desired.keyValues(prefixRange(prefix))) {
      for (const { key } of kvs) named.add(firstSegment(key))
    }
    return findDeletedKey(plan, (key) => segmentEnd(key) >= 0 && !named.has(firstSegment(key)))
  }
  const cause = `--to-prefix ends with ${displayText(separator)} (is a shell variable unset?)`
  return { cause, findKeyAtRisk }
}

/**
 * With --to-prefix /shop, a file whose only section is `shop` may hold whole keys, or a section
 * that has the name of the prefix by chance. It holds whole keys if the plan moves one of them.
 */
async function suspectDoubledPrefix(plan: PrunePlan): Promise<Suspicion | undefined> {
  const { input, target } = plan
  if (input.kind !== 'settings') return undefined
  const { source } = input
  const { prefix } = target.directory
  const doubledPrefix = keyBelow(target.directory, prefix)
  const originalKeys: Buffer[] = []
  for await (const kvs of source.keyValues(prefixRange(doubledPrefix))) {
    for (const { key } of kvs)
      originalKeys.push(Buffer.concat([prefix, key.subarray(doubledPrefix.length)]))
  }
  if (originalKeys.length < source.keyCount) return undefined
  const cause =
    `the keys in the file already start with ${displayText(prefix)}, ` +
    'so --to-prefix would add that prefix twice'
  return { cause, findKeyAtRisk: () => findDeletedKey(plan, matchKeys(originalKeys)) }
}

async function hasAnyKeyOfFile({ current, target }: PrunePlan): Promise<boolean> {
  for (const range of directoryRanges(target.directory)) {
    for await (const kvs of target.desired.keyValues(range)) {
      const keys = kvs.map(({ key }) => key)
      for await (const found of lookUpKeys(current, keys, { keysOnly: true })) {
        if (found.some((kv) => kv !== undefined)) return true
      }
    }
  }
  return false
}

async function findDeletedKey(
  plan: PrunePlan,
  isWanted: (key: Buffer) => boolean,
): Promise<Buffer | undefined> {
  for await (const batch of plan.changes()) {
    for (const item of batch) {
      if (!isSkipped(item) && item.value === undefined && isWanted(item.key)) return item.key
    }
  }
  return undefined
}
