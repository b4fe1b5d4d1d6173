// This module refuses an `import --prune` that would probably delete keys by mistake.
import { prefixRange } from '../../../connection/key-range.js'
import { keyBelow } from '../../../data/keyspace/import/destination.js'
import { matchKeys } from '../../../data/keyspace/import/key-set.js'
import type { ImportInput } from '../../../data/keyspace/import/open-input.js'
import type { ImportTarget } from '../../../data/keyspace/import/plan-import.js'
import { directoryRanges } from '../../../data/keyspace/key-directory.js'
import { lookUpKeys } from '../../../data/keyspace/key-lookup.js'
import type { PlanItem } from '../../../data/keyspace/plan.js'
import type { Source } from '../../../data/keyspace/source.js'
import { UsageError } from '../../framework/command.js'
import { requireNonEmptySource } from '../../framework/execute-plan.js'
import { displayText } from '../../output/display-text.js'

/** Throws if the input alone shows a mistake. This check needs no connection. */
export async function requirePrunableInput(
  { source, kind }: ImportInput,
  prefix: Buffer,
): Promise<void> {
  const { name, directory, keyCount } = source
  if (prefix.length === 0) {
    if (kind === 'export')
      throw new UsageError('--prune needs a prefix: without one it could delete every key')
    const reason = 'only an export can show that it is complete'
    throw new UsageError(`${name}: --prune needs --to-prefix, because ${reason}`, 1)
  }
  await requireNonEmptySource({ name, countKeys: async () => [keyCount] }, directory)
  if (kind === 'keyList') {
    // With --to-prefix app, the key app/a becomes app/app/a, and the original would be deleted.
    const [doubledCount] = await source.countKeys([prefixRange(keyBelow(directory, prefix))])
    if (doubledCount === 0) return
    const problem = `its keys already start with ${displayText(prefix)}, which would be added again`
    throw new UsageError(`${name}: ${problem}; use the output of \`tsctl export\``, 1)
  }
  if (kind === 'export' || keyCount > 1) return
  for await (const kvs of source.keyValues(prefixRange(prefix))) {
    if (!kvs.some(({ key }) => isErrorMessageName(`${key.subarray(prefix.length)}`))) continue
    throw new UsageError(`${name} holds only an error message, and may be incomplete`, 1)
  }
}

/** The output of a failed command, such as `Error: no leader`, is often valid YAML or JSON. */
export const isErrorMessageName = (name: string): boolean => /^(error|fatal)$/i.test(name)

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
  const suspicion = suspectUnsetVariable(plan) ?? (await suspectDoubledPrefix(plan))
  if (suspicion === undefined || (await hasAnyKeyOfFile(plan))) return
  const key = await findDeletedKey(plan, suspicion.isAtRisk)
  if (key === undefined) return
  const problem = `--prune would delete ${displayText(key)}, and no key of the file exists yet`
  const advice = 'if the prefix is right, import once without --prune'
  throw new UsageError(`${plan.input.source.name}: ${problem}; ${suspicion.cause}; ${advice}`, 1)
}

interface Suspicion {
  readonly cause: string
  /** Returns whether the deletion of `key` confirms the suspicion. */
  isAtRisk(key: Buffer): boolean
}

/** `/$APP` and `/$STAGE/$APP` consist only of separators if the variables are not set. */
function suspectUnsetVariable({ input, target, toPrefix }: PrunePlan): Suspicion | undefined {
  if (
    toPrefix === undefined ||
    `${toPrefix}`.replaceAll(`${target.directory.separator}`, '') !== ''
  )
    return undefined
  if (input.kind === 'export' && input.source.directory.prefix.equals(toPrefix)) return undefined
  const cause = `--to-prefix is only ${displayText(toPrefix)}, as if a variable in it were not set`
  return { cause, isAtRisk: () => true }
}

/**
 * With --to-prefix /shop, a file whose only section is `shop` may hold whole keys, or a section
 * that has the name of the prefix by chance. It holds whole keys if the plan moves one of them.
 */
async function suspectDoubledPrefix({ input, target }: PrunePlan): Promise<Suspicion | undefined> {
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
  const cause = `its names already start with ${displayText(prefix)}, which would be added again`
  return { cause, isAtRisk: matchKeys(originalKeys) }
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
      if (typeof item !== 'string' && item.value === undefined && isWanted(item.key))
        return item.key
    }
  }
  return undefined
}
