// import <file>: writes the keys of a file or folder: what `export` wrote, or what people have
// anyway (see import/entries.ts). `-` stands for standard input.

import type { KeyRange } from '../../connection/key-range.js'
import { type Exported, exported, sideOf } from '../../data/keyspace/exported.js'
import { newBasis, rangesOf } from '../../data/keyspace/level.js'
import { exportIn, openExport } from '../../data/keyspace/open-export.js'
import { batchMax, newPair, pairsOf } from '../../data/keyspace/pairs.js'
import {
  changesTowards,
  type Planned,
  type PlanRules,
  planned,
  relocated,
  type Wanted,
} from '../../data/keyspace/plan.js'
import type { Source } from '../../data/keyspace/source.js'
import { rangeOf } from '../../protocol/etcd/pair.js'
import { bytes, type CommandContext, defineCommand, UsageError } from '../framework/context.js'
import { fileText } from '../framework/file-text.js'
import { carryOut, type PlanFlags, planWords, refuseEmpty, settle } from '../framework/plans.js'
import { separatorOf, withSource } from '../framework/sources.js'
import type { Entry } from './import/written.js'

export interface ImportOptions extends PlanFlags {
  file: string
  toPrefix: string | undefined
  onlyNew: boolean
  prune: boolean
  /** Exports name their own. */
  separator: string
}

export const importCommand = defineCommand({
  words: (command) =>
    planWords(
      command
        .argument('<file>')
        .option('--to-prefix <prefix>', 'write the keys below this prefix instead of their own')
        .option('--if-absent', 'skip keys that already exist', false)
        .option('--prune', 'delete keys below the prefix that the file does not have', false)
        .option('--separator <string>', 'what to put between nested names', '/'),
    ),
  options(flags, args): ImportOptions {
    const [file, ...rest] = args
    if (file === undefined || rest.length > 0) throw new UsageError('import needs one file, or -')
    const { ifAbsent: onlyNew, ...kept } = flags
    return { ...kept, file, onlyNew }
  },
  async run(ctx, options) {
    const wanted = await read(ctx, options)
    try {
      await importFrom(ctx, wanted, options)
    } finally {
      await wanted.close()
    }
  },
})

async function importFrom(ctx: CommandContext, wanted: Exported, options: ImportOptions) {
  const { prune, onlyNew, leases, toPrefix } = options
  const { level, count } = wanted
  const { prefix: from, separator } = level
  const to = toPrefix === undefined ? from : newBasis(from, bytes(toPrefix), separator)
  if (prune && to.length === 0) {
    throw new UsageError('--prune needs a prefix: without one it could delete every key')
  }
  if (prune) await refuseEmpty({ name: wanted.name, counts: async () => [count] }, level)
  const connection = await ctx.connect({ isSpread: true })
  await withSource(ctx, undefined, async (now) => {
    const moved = to.equals(from) ? wanted : relocated(wanted, { from, to })
    const ranges = rangesOf({ prefix: to, separator })
    // One key of the file is enough: below the prefix there may be millions of others.
    await settle(now, prune ? ranges : await firstKey(moved, ranges))
    const rules = { prune, onlyNew, leases }
    const sides = { now, wanted: moved }
    const changes = (): AsyncIterable<readonly Planned[]> =>
      prune ? changesTowards(sides, ranges, rules) : changesOver({ ...sides, count }, ranges, rules)
    const ttlOf = (lease: bigint) => wanted.ttlOf(lease)
    await carryOut(ctx, { target: now.name, connection, changes, ttlOf }, options)
  })
}

async function firstKey(wanted: Wanted, ranges: readonly KeyRange[]): Promise<KeyRange[]> {
  for (const range of ranges) {
    for await (const [pair] of wanted.pairs(range)) {
      if (pair !== undefined) return [{ key: pair.key, range_end: Buffer.alloc(0) }]
    }
  }
  return []
}

/** What a file says, whatever its form. */
async function read(ctx: CommandContext, options: ImportOptions): Promise<Exported> {
  const { file, prune } = options
  const separator = separatorOf(options.separator)
  const name = file === '-' ? 'standard input' : file
  const piped = await pipedContent(ctx, file)
  // With --prune only an export will do, which says that it is whole.
  const others = prune ? undefined : (await import('./import/key-lines.js')).keyLines
  const whole =
    piped === undefined
      ? await openExport(file, { files: ctx.files, mayLackFiles: !prune, others })
      : await exportIn(name, piped, others)
  if (whole !== undefined) return whole
  // Other forms are read as a whole.
  const text = fileText(piped ?? (await ctx.files.readFile(file)), name)
  if (piped !== undefined && text.trim() === '') {
    throw new UsageError(`${name}: it is empty; did the command in front of it fail?`, 1)
  }
  if (prune) {
    // Of other files nobody can tell whether they are whole, or the error of some command.
    const problem = '--prune needs a file of `tsctl export`, which says that it is complete'
    throw new UsageError(`${name}: ${problem}`, 1)
  }
  const { entriesOf } = await import('./import/entries.js')
  const entries = await entriesOf(text, { file: name, separator: options.separator })
  return memory(name, entries, separator)
}

/** Of what can be read only once: standard input, or the pipe of `<(command)`. */
async function pipedContent(ctx: CommandContext, file: string): Promise<Buffer | undefined> {
  if (file === '-') return ctx.readStdin()
  const found = await ctx.files.stat(file)
  const isPipe = found !== undefined && !found.isFile && !found.isDirectory
  return isPipe ? ctx.files.readFile(file) : undefined
}

/** What a file has is kept as bytes: objects would take ten times as much. */
function memory(name: string, entries: Entry[], separator: Buffer): Exported {
  const messages = packed(entries, name)
  return exported({
    ...{ name, level: { prefix: Buffer.alloc(0), separator }, revision: 0 },
    ...{ count: entries.length, ttls: new Map(), close: async () => undefined },
    async *pairs(range) {
      for (const message of messages) yield* pairsOf(message, ({ key }) => sideOf(key, range) === 0)
    },
  })
}

/** In key order. */
function packed(entries: Entry[], name: string): Buffer[] {
  entries.sort((a, b) => a.key.compare(b.key) || a.line - b.line)
  const twice = entries.find(({ key }, at) => entries[at - 1]?.key.equals(key))
  if (twice !== undefined) {
    throw new UsageError(`${name}, line ${twice.line}: ${twice.key} is there twice`, 1)
  }
  const messages: Buffer[] = []
  for (let at = 0; at < entries.length; at += batchMax) {
    messages.push(rangeOf(entries.slice(at, at + batchMax).map(newPair)))
  }
  return messages
}

/** From so many keys on it is worth a question whether there are any at all to look for. */
const manyKeys = 100_000

/**
 * What has to be written, in the order of the file, which may be any. Of the cluster only the keys
 * are looked at that the file names: a store may have millions of others.
 */
async function* changesOver(
  { now, wanted, count }: { now: Pick<Source, 'get' | 'counts'>; wanted: Wanted; count: number },
  ranges: readonly KeyRange[],
  rules: PlanRules,
): AsyncGenerator<readonly Planned[], void, undefined> {
  const isNew = count >= manyKeys && (await now.counts(ranges)).every((there) => there === 0)
  for (const range of ranges) {
    for await (const pairs of wanted.pairs(range, { detail: 'values' })) {
      for (let at = 0; at < pairs.length; at += batchMax) {
        const portion = pairs.slice(at, at + batchMax)
        const found = isNew ? [] : await now.get(portion.map(({ key }) => key))
        const changes: Planned[] = []
        for (const [one, after] of portion.entries()) {
          const before = found[one]
          if (before?.value.equals(after.value)) continue
          changes.push(planned({ key: after.key, before, after }, rules))
        }
        yield changes
      }
    }
  }
}
