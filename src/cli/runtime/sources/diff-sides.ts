// This module opens one side of `diff`, which may be any source or any input of `import`.

import path from 'node:path'
import { isDatabaseFile } from '../../../data/documents/file-text.js'
import type { ImportInput, InputOptions } from '../../../data/keyspace/import/open-input.js'
import type { KeyDirectory, Source } from '../../../data/keyspace/sources/source.js'
import { formatMoment, type SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import type { Files } from '../../../platform/files/files.js'
import { type CommandContext, UsageError } from '../../command.js'
import { resolveLocation } from './location.js'
import { reportInputMistakes, withSource } from './sources.js'

export interface Side
  extends Pick<InputOptions, 'toPrefix' | 'acceptsPlainFolder' | 'format' | 'lists' | 'force'> {
  spec: SourceSpec | undefined
  /** The compared prefix, under which a file of settings is placed unless `toPrefix` is set. */
  directory: KeyDirectory
}

/** The keys that an input of `import` names without giving them a value. */
export type NamedKeys = Pick<ImportInput, 'untouchedKeys' | 'isIgnoredKey'>

/** Opens a side, calls `action` with it, and closes it. */
export async function withSide(
  ctx: CommandContext,
  side: Side,
  action: (source: Source, namedKeys: NamedKeys) => Promise<void>,
): Promise<void> {
  const { directory, toPrefix, acceptsPlainFolder, format, lists, force } = side
  const location = await resolveLocation(ctx, side.spec)
  const file = location.kind === 'path' && !formatMoment(location) ? location.path : undefined
  if (file === undefined || !(await isImportInput(ctx.files, file, side)))
    return withSource(ctx, location, (source) => action(source, {}))
  const { openInput } = await import('../../../data/keyspace/import/open-input.js')
  const { source, kind, ...namedKeys } = await openInput(ctx, {
    file,
    toPrefix,
    settingsPrefix: directory.prefix,
    separator: directory.separator,
    acceptsPlainFolder,
    format,
    lists,
    isWholeState: true,
    force,
  })
  try {
    if (kind === 'export' && toPrefix !== undefined) {
      const problem = `--file-prefix does not apply to ${source.name}, which is an export`
      throw new UsageError(`${problem}; pass the prefix of each side as an argument instead`)
    }
    reportInputMistakes(ctx, source, side)
    await action(source, namedKeys)
  } finally {
    await source.close()
  }
}

/** Returns false for a snapshot, a data directory, a backup and a path that does not exist. */
async function isImportInput(files: Files, file: string, side: Side): Promise<boolean> {
  if (file === '-') return true
  const stats = await files.stat(file)
  if (stats === undefined) return false
  if (stats.isFile) return !(await isDatabaseFile(files, file))
  if (!stats.isDirectory) return true
  if (!side.acceptsPlainFolder) return false
  const { isBackup } = await import('../../../data/keyspace/backups/backup-source.js')
  return !(await isBackup(file, files)) && !(await files.exists(path.join(file, 'member/snap')))
}
