// undo.ts: what is said after a command has changed many keys: the command that undoes it. The old
// values are kept on this machine, because the cluster forgets them at its next compaction.
import path from 'node:path'
import type { Written } from '../../data/keyspace/apply.js'
import { type PastFolder, type PastKey, PastWriter } from '../../data/keyspace/saved-past.js'
import type { OtherCluster } from '../../data/keyspace/source-word.js'
import { hexId } from '../output/numbers.js'
import type { CommandContext, Environment } from './context.js'
import { messageOf } from './endpoints.js'
import { endpointsAt } from './other-cluster.js'
import { printedCommand } from './printed-command.js'
import { ValueError } from './values.js'

export interface Undo {
  /** False: the old values are not kept, which tell() says. */
  add(keys: readonly PastKey[], where: Written): Promise<boolean>
  /** The old values of a revision are not to be had. */
  fail(where: Written, error: unknown): void
  /** Prints the command, if anything was changed. */
  tell(place?: OtherCluster): Promise<void>
}

/** Undefined where there is no home directory, nor another place. */
function stateFolder({ XDG_STATE_HOME: own, HOME, USERPROFILE }: Environment): string | undefined {
  const home = HOME || USERPROFILE
  // A relative one is no place: it would be another in every folder.
  if (own !== undefined && path.isAbsolute(own)) return path.join(own, 'tsctl')
  return home && path.join(home, '.local', 'state', 'tsctl')
}

export function pastFolder({ env, files, clock }: CommandContext): PastFolder | undefined {
  const folder = stateFolder(env)
  return folder === undefined ? undefined : { files, folder, wallMs: clock.wall() }
}

export function newUndo(ctx: CommandContext): Undo {
  const place = pastFolder(ctx)
  const writer = place && new PastWriter(place, ctx.random.below(2 ** 32))
  const revisions = new Set<number>()
  let level: KeyLevel | undefined
  let clusterId = '0'
  let problem = writer === undefined ? 'there is no home directory' : undefined

  function fail(where: Written, error: unknown): void {
    revisions.add(where.revision)
    problem ??= messageOf(error)
  }

  async function keep(other: OtherCluster | undefined): Promise<void> {
    const sorted = [...revisions].sort((one, other) => one - other)
    const [first = 0, last = first] = [sorted[0], sorted.at(-1)]
    if (problem === undefined) {
      const endpoints = await endpointsAt(ctx, other)
      const about = { clusterId: hexId(clusterId), endpoints }
      await writer?.finish(about, { first, last }).catch((error) => {
        problem = messageOf(error)
      })
    }
    if (problem !== undefined) await writer?.abandon()
  }

  return {
    async add(keys, where) {
      revisions.add(where.revision)
      clusterId = where.clusterId
      for (const { key } of keys) level = widened(level, key)
      if (problem === undefined) {
        await writer?.add(keys, where.revision).catch((error) => fail(where, error))
      }
      return problem === undefined
    },
    fail,
    async tell(other) {
      if (revisions.size === 0) return writer?.abandon()
      await keep(other)
      if (problem !== undefined) {
        const end = 'the undo works only until the next compaction of the cluster'
        ctx.warn(`the old values could not be saved here (${problem}): ${end}\n`)
      }
      // Without the old values not every key may have been seen.
      const within = problem === undefined && level !== undefined ? levelWord(level) : ''
      const words = ['rollback', ...(within === '' ? [] : [within]), '--changes']
      const undo = [...words, revisionRanges([...revisions])]
      ctx.warn(`undo: ${printedCommand(undo, ctx, other)}\n`)
    },
  }
}

/** What all keys begin with, so that the undo looks at no others. */
interface KeyLevel {
  readonly start: Buffer
  readonly isOneKey: boolean
}

function widened(level: KeyLevel | undefined, key: Buffer): KeyLevel {
  if (level === undefined) return { start: Buffer.from(key), isOneKey: true }
  const { start } = level
  const end = start.findIndex((byte, at) => byte !== key[at])
  if (end < 0) return start.length === key.length ? level : { start, isOneKey: false }
  return { start: start.subarray(0, end), isOneKey: false }
}

/** Empty where a shell or a person could not read it. */
function levelWord({ start, isOneKey }: KeyLevel): string {
  const bytes = isOneKey ? start : start.subarray(0, start.lastIndexOf('/') + 1)
  const text = bytes.toString()
  return text.startsWith('-') || /[\p{C}\ufffd]/u.test(text) ? '' : text
}

/** Others may have written between the revisions of a change, and their work is not undone. */
export interface RevisionRange {
  readonly first: number
  readonly last: number
}

/** As `rollback --changes` takes them: `1835-1841,1850`. */
export function revisionRanges(revisions: readonly number[]): string {
  const ranges: { first: number; last: number }[] = []
  for (const revision of revisions.toSorted((a, b) => a - b)) {
    const open = ranges.at(-1)
    if (open !== undefined && revision <= open.last + 1) open.last = revision
    else ranges.push({ first: revision, last: revision })
  }
  return ranges.map(({ first, last }) => (first === last ? first : `${first}-${last}`)).join(',')
}

/** Newest first, the order in which changes are taken back. */
export function parseRevisionRanges(text: string): RevisionRange[] {
  const ranges = text.split(',').map((part) => {
    const [, from = '', to = from] = /^(\d+)(?:-(\d+))?$/.exec(part.trim()) ?? []
    const range = { first: Number(from), last: Number(to) }
    const isRange = range.first >= 2 && range.last >= range.first
    if (isRange && Number.isSafeInteger(range.last)) return range
    throw new ValueError(`"${part}" is not a range of revisions, such as 1835-1841`)
  })
  return ranges.sort((a, b) => b.first - a.first)
}
