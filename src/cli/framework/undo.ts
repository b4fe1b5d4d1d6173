// undo.ts: what is said after a command has changed many keys: the command that undoes it. The old
// values are kept on this machine, because the cluster forgets them at its next compaction.
import path from 'node:path'
import type { CommitInfo } from '../../data/keyspace/apply.js'
import type { OtherCluster } from '../../data/keyspace/source-spec.js'
import { type UndoEntry, type UndoFolder, UndoWriter } from '../../data/keyspace/undo-log.js'
import { hexId } from '../output/numbers.js'
import type { CommandContext, Environment } from './command.js'
import { errorMessage } from './endpoints.js'
import { ValueError } from './flag-values.js'
import { clusterEndpoints } from './other-cluster.js'
import { formatSuggestedCommand } from './suggested-command.js'

export interface UndoRecorder {
  /** False: the old values are not kept, which tell() says. */
  add(keys: readonly UndoEntry[], commit: CommitInfo): Promise<boolean>
  /** The old values of a revision are not to be had. */
  fail(commit: CommitInfo, error: unknown): void
  /** Prints the command, if anything was changed. */
  finish(otherCluster?: OtherCluster): Promise<void>
}

/** Undefined where there is no home directory, nor another place. */
function stateDirectory({
  XDG_STATE_HOME: stateHome,
  HOME,
  USERPROFILE,
}: Environment): string | undefined {
  const home = HOME || USERPROFILE
  // A relative one is no place: it would be another in every folder.
  if (stateHome !== undefined && path.isAbsolute(stateHome)) return path.join(stateHome, 'tsctl')
  return home && path.join(home, '.local', 'state', 'tsctl')
}

export function undoLocation({ env, files, clock }: CommandContext): UndoFolder | undefined {
  const folder = stateDirectory(env)
  return folder === undefined ? undefined : { files, folder, wallMs: clock.wall() }
}

export function createUndoRecorder(ctx: CommandContext): UndoRecorder {
  const location = undoLocation(ctx)
  const writer = location && new UndoWriter(location, ctx.random.below(2 ** 32))
  const revisions = new Set<number>()
  let commonPrefix: CommonPrefix | undefined
  let clusterId = '0'
  let failureReason = writer === undefined ? 'there is no home directory' : undefined

  function fail(commit: CommitInfo, error: unknown): void {
    revisions.add(commit.revision)
    failureReason ??= errorMessage(error)
  }

  async function save(otherCluster: OtherCluster | undefined): Promise<void> {
    const sorted = [...revisions].sort((a, b) => a - b)
    const [first = 0, last = first] = [sorted[0], sorted.at(-1)]
    if (failureReason === undefined) {
      const endpoints = await clusterEndpoints(ctx, otherCluster)
      const clusterInfo = { clusterId: hexId(clusterId), endpoints }
      await writer?.finish(clusterInfo, { first, last }).catch((error) => {
        failureReason = errorMessage(error)
      })
    }
    if (failureReason !== undefined) await writer?.abandon()
  }

  return {
    async add(keys, commit) {
      revisions.add(commit.revision)
      clusterId = commit.clusterId
      for (const { key } of keys) commonPrefix = widenPrefix(commonPrefix, key)
      if (failureReason === undefined) {
        await writer?.add(keys, commit.revision).catch((error) => fail(commit, error))
      }
      return failureReason === undefined
    },
    fail,
    async finish(otherCluster) {
      if (revisions.size === 0) return writer?.abandon()
      await save(otherCluster)
      if (failureReason !== undefined) {
        const consequence = 'the undo works only until the next compaction of the cluster'
        ctx.warn(`the old values could not be saved here (${failureReason}): ${consequence}\n`)
      }
      // Without the old values not every key may have been seen.
      const prefixArg =
        failureReason === undefined && commonPrefix !== undefined
          ? formatPrefixArg(commonPrefix)
          : ''
      const args = ['rollback', ...(prefixArg === '' ? [] : [prefixArg]), '--changes']
      const undoArgs = [...args, formatRevisionRanges([...revisions])]
      ctx.warn(`undo: ${formatSuggestedCommand(undoArgs, ctx, otherCluster)}\n`)
    },
  }
}

/** What all keys begin with, so that the undo looks at no others. */
interface CommonPrefix {
  readonly prefix: Buffer
  readonly isOneKey: boolean
}

function widenPrefix(commonPrefix: CommonPrefix | undefined, key: Buffer): CommonPrefix {
  if (commonPrefix === undefined) return { prefix: Buffer.from(key), isOneKey: true }
  const { prefix } = commonPrefix
  const end = prefix.findIndex((byte, index) => byte !== key[index])
  if (end < 0) return prefix.length === key.length ? commonPrefix : { prefix, isOneKey: false }
  return { prefix: prefix.subarray(0, end), isOneKey: false }
}

/** Empty where a shell or a person could not read it. */
function formatPrefixArg({ prefix, isOneKey }: CommonPrefix): string {
  const bytes = isOneKey ? prefix : prefix.subarray(0, prefix.lastIndexOf('/') + 1)
  const text = bytes.toString()
  return text.startsWith('-') || /[\p{C}\ufffd]/u.test(text) ? '' : text
}

/** Others may have written between the revisions of a change, and their work is not undone. */
export interface RevisionRange {
  readonly first: number
  readonly last: number
}

/** As `rollback --changes` takes them: `1835-1841,1850`. */
export function formatRevisionRanges(revisions: readonly number[]): string {
  const ranges: { first: number; last: number }[] = []
  for (const revision of revisions.toSorted((a, b) => a - b)) {
    const lastRange = ranges.at(-1)
    if (lastRange !== undefined && revision <= lastRange.last + 1) lastRange.last = revision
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
