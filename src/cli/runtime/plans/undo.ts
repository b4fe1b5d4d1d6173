// This module records what a bulk change overwrote and prints the `rollback` command that undoes
// it. The old values are saved on this machine, because the cluster discards them at its next
// compaction.

import type { RevisionSpan } from '../../../data/keyspace/history/touched-keys.js'
import { KeySample } from '../../../data/keyspace/key-sample.js'
import { addHash, formatFingerprint, hashChange } from '../../../data/keyspace/plans/fingerprint.js'
import type { CommitInfo } from '../../../data/keyspace/plans/lost-commit.js'
import { involvesLease } from '../../../data/keyspace/plans/plan.js'
import type { Move } from '../../../data/keyspace/plans/plan-move.js'
import {
  type UndoEntry,
  type UndoFolder,
  UndoWriter,
} from '../../../data/keyspace/plans/undo-log.js'
import { errorMessage } from '../../../platform/error-message.js'
import { hexId } from '../../../protocol/etcd/ids.js'
import type { CommandContext } from '../../command.js'
import { bytesToArg } from '../../command-line/arguments/argument.js'
import { ValueError } from '../../command-line/arguments/flag-values.js'
import { stateDirectory } from '../../command-line/flags/contexts-location.js'
import { displayText } from '../../output/text/display-text.js'
import { commandArgs } from '../suggested/command-args.js'
import { formatSuggestedCommand } from '../suggested/suggested-command.js'

/** Collects the old values of the keys that a command changes. */
export interface UndoRecorder {
  /**
   * Records the previous state of keys that one revision changed. If the old values cannot be
   * saved, `finish()` prints a warning.
   */
  add(keys: readonly ChangedKey[], commit: CommitInfo): Promise<void>
  /** Records that the old values of a revision could not be read or saved. */
  recordFailure(commit: CommitInfo, error: unknown): void
  /** Records keys that may have been changed at an unknown revision, which no undo can name. */
  addUnconfirmed(keys: readonly { key: Buffer }[]): void
  /** Saves the record and prints the undo command, if anything was changed. */
  finish(): Promise<void>
}

/** Returns where old values are saved, or undefined if there is no state directory. */
export function undoLocation({ env, files, clock }: CommandContext): UndoFolder | undefined {
  const folder = stateDirectory(env)
  return folder === undefined ? undefined : { files, folder, wallMs: clock.wall() }
}

interface UndoOptions {
  /** Receives the command that undoes the changes. By default, it is printed. */
  report?(command: string): void
  /** Set if the changes are a move. */
  readonly move?: Move | undefined
}

/** Creates the recorder for one command. */
export function createUndoRecorder(
  ctx: CommandContext,
  { report = (command) => ctx.writeStderr(`undo: ${command}\n`), move }: UndoOptions = {},
): UndoRecorder {
  const location = undoLocation(ctx)
  const writer = location && new UndoWriter(location, ctx.random.below(2 ** 32))
  const revisions = new Set<number>()
  const unconfirmedKeys = new KeySample()
  let commonPrefix: CommonPrefix | undefined
  let clusterId = '0'
  let mayHaveLeases = false
  /** The sum of the hashes of all changes, or undefined if some old values are unknown. */
  let hashSum: number | undefined = 0
  let failureReason = writer === undefined ? 'there is no home directory' : undefined

  function fail(commit: CommitInfo, error: unknown): void {
    revisions.add(commit.revision)
    failureReason ??= errorMessage(error)
  }

  async function save(): Promise<void> {
    const sorted = [...revisions].sort((a, b) => a - b)
    const [first = 0, last = first] = [sorted[0], sorted.at(-1)]
    if (failureReason === undefined) {
      const clusterInfo = { clusterId: hexId(clusterId), endpoints: await ctx.endpoints() }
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
      mayHaveLeases ||= keys.some((key) => involvesLease({ before: key.before, after: key }))
      for (const { key } of keys) commonPrefix = widenPrefix(commonPrefix, key)
      const hashes = keys.map(({ key, before, value }) =>
        hashChange(key, { before: before?.value, after: value }),
      )
      if (hashSum !== undefined) hashSum = hashes.reduce(addHash, hashSum)
      if (failureReason === undefined) {
        await writer?.add(keys, commit.revision, hashes).catch((error) => fail(commit, error))
      }
    },
    recordFailure(commit, error) {
      mayHaveLeases = true
      hashSum = undefined
      fail(commit, error)
    },
    addUnconfirmed(keys) {
      for (const { key } of keys) unconfirmedKeys.add(key)
    },
    async finish() {
      if (unconfirmedKeys.count > 0) ctx.warning(formatUnconfirmedWarning(unconfirmedKeys))
      if (revisions.size === 0) return writer?.abandon()
      await save()
      if (failureReason !== undefined) {
        const consequence = 'the undo works only until the next compaction of the cluster'
        ctx.warning(`the old values could not be saved locally (${failureReason}): ${consequence}`)
      }
      // After a failure, some changed keys may not have been recorded, so the prefix is unreliable.
      const prefixArg =
        failureReason === undefined && commonPrefix !== undefined
          ? formatPrefixArg(commonPrefix)
          : ''
      const flags = ['--changes', formatRevisionRanges([...revisions])]
      if (hashSum !== undefined) flags.push('--fingerprint', formatFingerprint(hashSum))
      if (mayHaveLeases) flags.push(...keepLeasesArgs)
      const args =
        move === undefined
          ? [...(prefixArg === '' ? [] : [prefixArg]), ...flags]
          : moveBackArgs(move, flags)
      report(formatSuggestedCommand(['rollback', ...args], ctx))
    },
  }
}

function moveBackArgs({ from, to }: Move, flags: readonly string[]): readonly string[] {
  const prefix = bytesToArg(to.prefix)
  const separator = bytesToArg(to.separator)
  const allFlags = [
    ...['--moved-from', bytesToArg(from.prefix)],
    ...(separator === '/' ? [] : ['--separator', separator]),
    ...flags,
  ]
  return commandArgs([], [prefix], allFlags)
}

/** The arguments with which an undo includes leased keys, and puts them back on their leases. */
export const keepLeasesArgs = ['--leases', 'keep'] as const

/** A key that a command has changed. `lease` is the lease that it wrote the key with, if any. */
type ChangedKey = UndoEntry & { readonly lease?: bigint }

function formatUnconfirmedWarning(keys: KeySample): string {
  const count = keys.count === 1 ? '1 key' : `${keys.count} keys`
  return (
    `a response was lost, so ${count} may have been changed, and the undo command would not ` +
    `revert that; check by hand: ${keys.format(displayText)}`
  )
}

/** The common prefix of all changed keys, which limits the keys that the rollback has to read. */
interface CommonPrefix {
  readonly prefix: Buffer
  readonly isOneKey: boolean
}

/** Shortens the common prefix as far as is necessary for it to cover `key` too. */
function widenPrefix(commonPrefix: CommonPrefix | undefined, key: Buffer): CommonPrefix {
  if (commonPrefix === undefined) return { prefix: Buffer.from(key), isOneKey: true }
  const { prefix } = commonPrefix
  const end = prefix.findIndex((byte, index) => byte !== key[index])
  if (end < 0) return prefix.length === key.length ? commonPrefix : { prefix, isOneKey: false }
  return { prefix: prefix.subarray(0, end), isOneKey: false }
}

/**
 * Matches what cannot be printed, looks like a flag or a wildcard, or needs other quoting in
 * PowerShell than in sh. Outside Windows, we cannot tell into which the command will be pasted.
 */
const unportablePattern = /^[-@,\u00a0\u2010-\u2212\u3000\uff0d]|\*$|[\p{C}\ufffd'\\\u2018-\u201b]/u

/**
 * Returns the key or prefix argument for `rollback`. A prefix is cut after its last slash, or
 * earlier if it is not portable. As much as possible is kept, because the user may have no
 * permission to read other keys.
 */
function formatPrefixArg({ prefix, isOneKey }: CommonPrefix): string {
  const text = prefix.toString()
  const [portable = ''] = text.split(unportablePattern, 1)
  return isOneKey && portable === text ? text : portable.slice(0, portable.lastIndexOf('/') + 1)
}

/**
 * Formats revisions as `rollback --changes` accepts them: `1835-1841,1850`. The gaps are revisions
 * of other clients, which must not be undone.
 */
export function formatRevisionRanges(revisions: readonly number[]): string {
  const ranges: { first: number; last: number }[] = []
  for (const revision of revisions.toSorted((a, b) => a - b)) {
    const lastRange = ranges.at(-1)
    if (lastRange !== undefined && revision <= lastRange.last + 1) lastRange.last = revision
    else ranges.push({ first: revision, last: revision })
  }
  return ranges.map(({ first, last }) => (first === last ? first : `${first}-${last}`)).join(',')
}

/**
 * Parses the value of `rollback --changes`. The ranges are sorted newest first, the order in which
 * they are undone.
 */
export function parseRevisionRanges(text: string): RevisionSpan[] {
  const ranges = text.split(',').map((part) => {
    const [, from = '', to = from] = /^(\d+)(?:-(\d+))?$/.exec(part.trim()) ?? []
    const range = { first: Number(from), last: Number(to) }
    const isRange = range.first >= 2 && range.last >= range.first
    if (isRange && Number.isSafeInteger(range.last)) return range
    throw new ValueError(`"${part}" is not a range of revisions, such as 1835-1841`)
  })
  return ranges.sort((a, b) => b.first - a.first)
}
