// `find [prefix]` prints the keys at and under a prefix that match all conditions. Values are read
// only if they are needed. With --deleted, it searches the keys that no longer exist instead.

import {
  createMatcher,
  requiredDetail,
  type Search,
} from '../../data/keyspace/search/search-filter.js'
import { formatCount } from '../../platform/plural.js'
import { argToBytes, defineCommand, parseLeaseId, UsageError } from '../command.js'
import { parseWholeNumber, textOf } from '../command-line/arguments/flag-values.js'
import { decodeFlags } from '../command-line/flags/decode-flags.js'
import { parseSizeBytes } from '../command-line/flags/size-flag.js'
import { sortByFlag } from '../command-line/flags/sort-flags.js'
import { separatorFlag } from '../command-line/flags/source-flag.js'
import type { KeyValueRow } from '../output/columns/key-value-columns.js'
import { findWord } from '../output/plan.js'
import type { SimpleRowWriter } from '../output/row-list.js'
import { checkDeletedFlags, sinceFlag } from '../runtime/sources/deleted-flags.js'
import { anyPrefixFlag, toKeysWithPrefix } from '../runtime/sources/folder-flags.js'
import { RemainingTtls } from '../runtime/sources/remaining-ttls.js'
import { currentClusterOf, fromFlag, withSource } from '../runtime/sources/sources.js'
import { printKeys } from './find/existing.js'
import { foundColumns, sortWords } from './find/listing.js'
import { parseGlob, parseRegex, parseSubstring, toKeySearch } from './find/patterns.js'
import { observeWildcards } from './find/wildcard-text.js'

export const findCommand = defineCommand({
  isPaged: true,
  declareArgs: (command) =>
    command
      .argument('[prefix]', 'prefix')
      .option(
        '--name <glob>',
        'match the last path segment, or the whole key if the glob contains a /',
        parseGlob,
      )
      .option('--regex <re>', 'match the key against a regular expression', parseRegex)
      .option('--value <text>', 'match values that contain this text', parseSubstring)
      .option('--value-regex <re>', 'match the value against a regular expression', parseRegex)
      .option('--text <text>', 'match keys or values that contain this text', parseSubstring)
      .option('--newer-than <rev>', 'match keys modified after this revision', parseWholeNumber)
      .option(
        '--larger <size>',
        'match values larger than this (e.g. 500, 10k, 1M)',
        parseSizeBytes,
      )
      .option(
        '--lease <id>',
        'match keys with this lease (hexadecimal; 0 means none)',
        textOf('lease'),
      )
      .option('--deleted', 'search the keys that no longer exist, with their last values', false)
      .option(...sinceFlag)
      .option('--include-leased', 'with --deleted: also list keys that had a lease', false)
      .option('-l, --long', 'also print the size of the value and the last revision')
      .option(
        ...sortByFlag(
          'sort by size (largest first), revision (newest first), version (most writes first) ' +
            'or a field; reads all keys before it prints',
        ),
      )
      .option('-0, --null', 'end each key with a NUL byte, for xargs -0', false)
      .add(decodeFlags('print decoded values, and search them with --value'))
      .option(...fromFlag)
      .option(...anyPrefixFlag)
      .option(...separatorFlag),
  options(flags, args, { explicitFlags, values }) {
    const [prefix = ''] = args
    const { value, newerThan, larger: largerThan, lease, from } = flags
    const search: Search = {
      newerThan,
      largerThan,
      ...toKeySearch(flags),
      valueRegex: flags.valueRegex,
      valueSubstring: value === undefined ? undefined : argToBytes(value),
      keyOrValueSubstring: flags.text === undefined ? undefined : argToBytes(flags.text),
      lease: lease === undefined ? undefined : parseLeaseId(lease),
    }
    const folder = { prefix: argToBytes(prefix), separator: search.separator }
    const directory = flags.prefix ? toKeysWithPrefix(folder) : folder
    const { null: endsWithNul, long: isLong } = flags
    const sortWord = explicitFlags.has('count-by') ? undefined : findWord(sortWords, flags.sortBy)
    checkDeletedFlags(flags)
    if (flags.includeLeased && !flags.deleted) {
      throw new UsageError('--include-leased needs --deleted')
    }
    const includesLeased = flags.includeLeased || lease !== undefined
    const deleted = flags.deleted ? { since: flags.since, includesLeased } : undefined
    const isLiteral = values.literal === true
    return { directory, search, from, deleted, endsWithNul, isLong, sortWord, isLiteral }
  },
  formats: 'rows',
  async rows({ deleted }) {
    const columns = foundColumns({ isLong: false, decoder: undefined })
    if (!deleted) return { columns: [...columns, new RemainingTtls().column] }
    return { columns: (await import('./find/deleted.js')).deletedColumns(columns, false) }
  },
  sorting: { words: sortWords, defaultField: 'key', ownFlags: ['sort-by'] },
  countBy: { conflicts: ['null', 'long'] },
  async run(ctx, options) {
    const { directory, endsWithNul, sortWord } = options
    const isForReading = ctx.out.isTerminal && ctx.out.format.isForTerminal
    const isLong = options.isLong ?? (sortWord === 'size' && isForReading && !endsWithNul)
    if (endsWithNul && ctx.out.format.replacesText) {
      throw new UsageError(
        '-0 prints only keys, so it cannot be used with --columns or --count-only',
      )
    }
    const decoding = await ctx.out.loadDecoder()
    let unreadableCount = 0
    const onUnreadable = (): number => unreadableCount++
    const read: Search['decodeValue'] =
      decoding && ((value, key) => decoding.searchableText(value, key, onUnreadable))
    const search = { ...options.search, decodeValue: read }
    const columns = foundColumns({ isLong, decoder: decoding, separator: search.separator })
    const detail =
      decoding === undefined ? requiredDetail(search, isLong || sortWord === 'size') : 'values'
    const wildcards = options.isLiteral ? undefined : observeWildcards(search)
    const matches = wildcards?.matches ?? createMatcher(search)
    const writeKey: SimpleRowWriter<KeyValueRow> = (out, kv) => {
      if (endsWithNul) out.bytes(kv.key).text('\0')
      else out.keyLine(kv)
      if (decoding !== undefined && !endsWithNul) out.valueLine(kv)
    }
    const listing = { directory, matches, sortWord, isLong, columns, writeKey }
    await withSource(ctx, options.from, async (source) => {
      if (source.directory !== undefined && search.newerThan !== undefined) {
        throw new UsageError(
          `${source.name} is an export: it has no revisions for --newer-than`,
          'failure',
        )
      }
      if (source.directory !== undefined && sortWord === 'version') {
        throw new UsageError(
          `${source.name} is an export: it has no versions to sort by`,
          'failure',
        )
      }
      if (sortWord === 'version') {
        const call = ctx.commandTimeout()
        await source.liveCluster?.connection.abilities.require('keyVersions', call)
      }
      if (options.deleted === undefined) {
        const currentCluster = currentClusterOf(source, options.from)
        const keepsValues = decoding !== undefined
        return printKeys(ctx, source, { ...listing, detail, keepsValues, currentCluster })
      }
      const { printDeletedKeys } = await import('./find/deleted.js')
      const withValues = detail === 'values'
      await printDeletedKeys(ctx, source, { ...listing, ...options.deleted, withValues })
    })
    wildcards?.report(ctx)
    if (unreadableCount > 0) {
      const values = formatCount(unreadableCount, 'value is', 'values are')
      ctx.mistake(`${values} encrypted or corrupt and could not be searched`)
    }
  },
})
