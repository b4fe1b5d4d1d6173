// This module reads the argument of a command that works on a folder. Users of etcdctl add --prefix
// to every folder, so these commands accept that flag wherever it selects the same keys.
import { withoutWildcards } from '../../../data/access/pattern-syntax.js'
import { childPrefix, type KeyDirectory } from '../../../data/keyspace/key-directory.js'
import { argToBytes } from '../../command-line/arguments/argument.js'
import { UsageError } from '../../errors.js'
import { displayText } from '../../output/text/display-text.js'
import { parseSeparator } from './sources.js'

/** The --prefix of a command that calls `parseFolder()`. */
export const folderPrefixFlag = [
  '--prefix',
  'has no effect, and needs a prefix that ends with the separator',
  false,
] as const

/** The --prefix of a command that calls `toKeysWithPrefix()`. */
export const anyPrefixFlag = [
  '--prefix',
  'select all keys that begin with the argument, as in get',
  false,
] as const

/** Throws if --prefix asks for more keys than the folder has. */
export function parseFolder(
  text: string,
  flags: { readonly prefix?: boolean; readonly separator: string },
): KeyDirectory {
  const folder = { prefix: argToBytes(text), separator: parseSeparator(flags.separator) }
  if (!flags.prefix || childPrefix(folder).equals(folder.prefix)) return folder
  const meant = displayText(childPrefix({ ...folder, prefix: argToBytes(withoutWildcards(text)) }))
  const problem = `--prefix would also select keys such as ${displayText(folder.prefix)}2`
  throw new UsageError(`${problem}, but this command works on a folder; write ${meant || "''"}`)
}

/** Returns the directory of all keys with the prefix, which is then its own separator. */
export const toKeysWithPrefix = (folder: KeyDirectory): KeyDirectory =>
  childPrefix(folder).equals(folder.prefix) ? folder : { ...folder, separator: folder.prefix }
