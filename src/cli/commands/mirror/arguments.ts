// This module declares and validates the arguments that the `mirror` commands share.

import { isUtf8 } from 'node:buffer'
import { destinationPrefix, startsWith } from '../../../data/keyspace/key-directory.js'
import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import type { MirrorRequest } from '../../../data/mirror/lookup.js'
import { positionDirectory } from '../../../data/mirror/mirror.js'
import { argToBytes, UsageError } from '../../command.js'
import type { ArgsDeclaration } from '../../command-line/arguments/declaration.js'
import { parseChoice } from '../../command-line/arguments/flag-values.js'
import { parseClusterFlag } from '../../command-line/flags/source-flag.js'
import { parseSeparator } from '../../runtime/sources/sources.js'

interface DestinationFlags {
  to?: SourceSpec | undefined
  positionKey?: string | undefined
}

export interface MirrorOptions extends MirrorRequest {
  readonly to: SourceSpec
  /** Whether the command line has both prefixes. */
  readonly hasNewPrefix: boolean
}

export const declareDestinationFlags = <Flags>(command: ArgsDeclaration<Flags>) =>
  command
    .option('--to <cluster>', 'the destination cluster (URL or context)', parseClusterFlag)
    .option(
      '--position-key <key>',
      'key that stores the position (default /.tsctl/mirror/ + destination prefix)',
    )

export const declareMirrorArgs = <Flags>(command: ArgsDeclaration<Flags>) =>
  command
    .argument('<prefix>', 'prefix')
    .argument('[new-prefix]', 'prefix')
    .add(declareDestinationFlags)
    .option(
      '--separator <string>',
      'separator between key path segments (default: the stored setting, or /)',
    )

export const declareLeasesFlag = <Flags>(command: ArgsDeclaration<Flags>) =>
  command.option(
    '--leases <rule>',
    'for leased keys: skip, or drop their lease (default: the stored setting, or skip)',
    parseChoice(
      ['skip', 'drop'],
      'must be skip (leave out leased keys) or drop (copy them without a lease)',
    ),
  )

export function parseDestinationOptions({
  to,
  positionKey,
}: DestinationFlags): Pick<MirrorOptions, 'to' | 'positionKey'> {
  if (to === undefined) {
    throw new UsageError('--to is required: give the URL or the context of the destination cluster')
  }
  if (positionKey === '') throw new UsageError('--position-key must not be empty')
  return { to, positionKey: positionKey ? argToBytes(positionKey) : undefined }
}

export function parseMirrorOptions(
  flags: DestinationFlags & { separator?: string | undefined },
  args: readonly string[],
): MirrorOptions {
  const [sourcePrefix, newPrefix = sourcePrefix, ...rest] = args
  if (sourcePrefix === undefined || newPrefix === undefined || rest.length > 0) {
    throw new UsageError('expected a prefix, and optionally another prefix for the destination')
  }
  const separator = parseSeparator(flags.separator ?? '/')
  const from = argToBytes(sourcePrefix)
  const to = destinationPrefix(from, argToBytes(newPrefix), separator)
  if (![from, to, separator].every((bytes) => isUtf8(bytes))) {
    throw new UsageError('the prefixes and the separator of a mirror must be valid UTF-8')
  }
  if ([from, to].some((prefix) => startsWith(prefix, positionDirectory))) {
    throw new UsageError(`${positionDirectory} is reserved: mirrors record their progress there`)
  }
  const isDirectory = (prefix: string): boolean => prefix === '' || prefix.endsWith(`${separator}`)
  if (isDirectory(to.toString()) && !isDirectory(sourcePrefix)) {
    const advice = `to mirror only the keys under it, use "${sourcePrefix}${separator}"`
    const problem =
      `the source prefix "${sourcePrefix}" includes the key "${sourcePrefix}" itself, ` +
      `which would have an empty name under "${to}"`
    throw new UsageError(`${problem}; ${advice}`)
  }
  return {
    ...parseDestinationOptions(flags),
    sourcePrefix,
    destinationPrefix: newPrefix,
    separator: flags.separator,
    hasNewPrefix: args.length === 2,
  }
}
