// This module refuses a line that breaks the rules which its flags and arguments declare.

import { UsageError } from '../../errors.js'
import { camelCase, describeEmpty, emptyValueError, kindOf } from '../arguments/declaration.js'
import type { ValueKind } from '../arguments/flag-values.js'
import type { DeclaredLine } from './declared-line.js'

/** Returns whether the line gives a flag a value that has an effect. */
export function isFlagSet({ flags, values }: DeclaredLine, name: string): boolean {
  const value = values[camelCase(name)] ?? false
  if (value !== '') return value !== false
  return flags.find((it) => it.name === name)?.parse.emptyMeaning !== 'not given'
}

/** Throws if two flags conflict, or if one lacks another that it needs. */
export function checkFlagRules(line: DeclaredLine): void {
  const given = line.declaredFlags.filter(({ name }) => isFlagSet(line, name))
  for (const { name, option } of given) {
    const other = option.conflictsWith?.find((it) => isFlagSet(line, it))
    if (other === undefined) continue
    const reason = option.conflictReason === undefined ? '' : ` ${option.conflictReason}, so it`
    throw new UsageError(`--${name}${reason} cannot be used with --${other}`)
  }
  for (const { name, option } of given) {
    if (option.neededFlag !== undefined && !isFlagSet(line, option.neededFlag))
      throw new UsageError(`--${name} needs --${option.neededFlag}`)
  }
}

/** The kinds whose values say which data a command reads or changes. */
const selectingKinds: readonly unknown[] = ['path', 'source', 'urls', 'name'] satisfies ValueKind[]

/** Throws for an empty value that would select the default data in place of what was meant. */
export function checkEmptyValues(line: DeclaredLine): void {
  const { command, declaredFlags, declaredArgs, values, positionals } = line
  // The server follows etcd, where an empty value switches a setting off.
  for (const { name, key, parse } of command.isServer ? [] : declaredFlags) {
    const isEmpty = [values[key]].flat().includes('')
    if (isEmpty && selectingKinds.includes(parse.kind) && parse.emptyMeaning === undefined)
      throw emptyValueError(name)
  }
  for (const [index, argument] of declaredArgs.entries()) {
    const kind = kindOf(argument)
    // The commands of etcdctl report an empty path in their own words.
    const hasOwnMessage = kind === 'path' && command.origin !== undefined
    if (positionals[index] === '' && selectingKinds.includes(kind) && !hasOwnMessage)
      throw new UsageError(describeEmpty(`the argument <${argument.name()}>`))
  }
}
