// This module refuses a command line, or a request in `txn` or `watch -i`, that would give a wrong
// result. No check reads a key, so the verdict on a line does not depend on today's data. A message
// never repeats a value, which may be a secret.

import type { SourceSpec } from '../../../data/keyspace/sources/source-spec.js'
import { namesFile } from '../../../platform/files/names-file.js'
import { UsageError } from '../../errors.js'
import { describeEmpty } from '../arguments/declaration.js'
import { fileKeys } from '../flags/global-flags.js'
import { endsWithChildCommand } from '../resolve-command.js'
import {
  argsBeforeSeparator,
  childIndex,
  type DeclaredLine,
  type LineContext,
} from './declared-line.js'
import { findExtraArgs } from './extra-arguments.js'
import { findEmptyGrant, findMisreadKey, reportDoubtfulGrant } from './key-checks.js'
import { isPlainTextCommand } from './plain-text.js'

export function checkLine(ctx: LineContext, line: DeclaredLine): void {
  if (ctx.isDropIn) return
  const problem =
    findPastedFlag(line) ??
    findExtraArgs(line, ctx) ??
    findFlagAfterChild(line) ??
    findUnusedCertificate(line, ctx) ??
    findWrongSubject(line, ctx)
  if (problem !== undefined) throw new UsageError(problem)
  if (line.command.effect === 'grant') reportDoubtfulGrant(ctx, line)
  const isStoredWhile = line.command.effect === 'store' && endsWithChildCommand(line, line)
  const input = isStoredWhile ? findNamedInput(line) : undefined
  if (input !== undefined) ctx.mistake(`${input}; "$(cat FILE)" passes the contents of a file`)
}

/** Checks the key, name or value that the command acts on. */
function findWrongSubject(line: DeclaredLine, { isStrict }: LineContext): string | undefined {
  switch (line.command.effect) {
    case 'acquire':
      return line.positionals[0] === '' ? describeEmpty('the name') : undefined
    case 'store': {
      // With --while, `--` begins the command, so nothing could say that the text is meant.
      const input = endsWithChildCommand(line, line) ? undefined : findNamedInput(line)
      const advice = 'use `put KEY < FILE` for a file or a pipe, or put `--` before the text'
      return input && `${input}; ${advice}`
    }
    case 'grant':
      // The role root may do everything, whatever it is granted.
      if (line.positionals[0] === 'root' && !isStrict) return undefined
      return findEmptyGrant(line) ?? findMisreadKey(line)
    case 'revoke':
      // A permission that was granted by mistake must be revocable with the same arguments.
      return undefined
    default:
      return findMisreadKey(line)
  }
}

/**
 * Matches a flag whose hyphens, or the space before which, a word processor, a web page or an input
 * method has replaced.
 */
const pastedFlagPattern = /^([\u2010-\u2015\u2212\uff0d]|[\u00a0\u3000]-)[^=]*/
const dashPattern = /[\u2010-\u2015\u2212\uff0d]/g

function findPastedFlag(line: DeclaredLine): string | undefined {
  const child = childIndex(line)
  for (const arg of argsBeforeSeparator(line).slice(0, child < 0 ? undefined : child)) {
    const typed = pastedFlagPattern.exec(arg)?.[0]
    if (typed === undefined) continue
    const name = typed.trimStart().replace(dashPattern, '-').replace(/^-+/, '')
    const flag = line.flags.find((it) => it.name === name || it.short === name)
    if (flag === undefined) continue
    const problem = `${typed} begins with a typographic dash or space, so it is no flag`
    return `${problem}; type --${flag.name}, or put \`--\` before such an argument`
  }
  return undefined
}

export function findFlagAfterChild(line: DeclaredLine): string | undefined {
  const { typedFlags, positionalsBeforeSeparator = 0 } = line
  const lastFlag = typedFlags.at(-1)
  const index = childIndex(line)
  if (index < 0) return undefined
  const advice = "write tsctl's flags, then `--`, and then the command"
  if (lastFlag !== undefined && lastFlag.positionalsBefore > index)
    return `--${lastFlag.name} follows the command, but would be read as a flag of tsctl; ${advice}`
  // In `lock job ls -- -l`, the `--` is meant for tsctl. In `npm test -- --ci`, it is the child's.
  if (positionalsBeforeSeparator > index + 1)
    return `the \`--\` among the command's arguments would not be passed to it; ${advice}`
  return undefined
}

/** A variable or a context is no evidence, because it may also serve other clusters. */
function findUnusedCertificate(line: DeclaredLine, ctx: LineContext): string | undefined {
  const { path, values } = line
  const flag = fileKeys.find((key) => values[key])
  // The cast is safe, because `parseSourceFlag` parses the flag.
  const from = values.from as SourceSpec | undefined
  const readsElsewhere = values.snapshot || from?.kind === 'path' || from?.endpoints
  if (flag === undefined || readsElsewhere) return undefined
  if (!isPlainTextCommand(path[0], ctx.settings.options)) return undefined
  const problem = `--${flag} has no effect, because every endpoint begins with http://`
  return `${problem}; write https:// for TLS, or remove the flag to send plain text`
}

/** Other tools read standard input for the value `-`, and a file for `@FILE`. */
function findNamedInput(line: DeclaredLine): string | undefined {
  const [, value = ''] = argsBeforeSeparator(line)
  const isStdin = /^@?-$/.test(value)
  if (!isStdin && !(value.startsWith('@') && namesFile(value.slice(1)))) return undefined
  return `the value is stored as text, although it names ${isStdin ? 'standard input' : 'a file'}`
}
