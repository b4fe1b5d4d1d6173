// This module declares the choices of etcdctl's own flags. etcdctl checks them after its parser, in
// an order and with messages that depend on the command.
import { ownValue } from '../../../platform/own-value.js'
import { UsageError } from '../../errors.js'
import { emptyMeans, textOf } from '../arguments/flag-values.js'

/** Returns a parser for any text. Its `resolve` returns the value of a choice, or throws. */
export function etcdctlChoice<const Value>(spec: {
  flag: string
  values: Readonly<Record<string, Value>>
  /** Converts another accepted spelling to a key of `values`. */
  normalize?(text: string): string
  describeError(text: string): string
  /** Replaces the plain list of the choices above the error. */
  hint?: string
}) {
  const names = Object.keys(spec.values).filter((name) => name !== '')
  function resolve(text: string): Value {
    const value = ownValue(spec.values, spec.normalize?.(text) ?? text)
    if (value !== undefined) return value
    const hint = spec.hint ?? `${spec.flag} is one of ${names.join(', ')}`
    throw new UsageError(spec.describeError(text), 'unsupportedValue', hint)
  }
  const parse = '' in spec.values ? emptyMeans('not given', textOf(names)) : textOf(names)
  return Object.assign(parse, { resolve })
}

export const consistency = etcdctlChoice({
  flag: '--consistency',
  values: { l: { linearizable: true }, s: { linearizable: false } },
  hint: '--consistency is l (linearizable) or s (serializable)',
  describeError: (text) => `unknown consistency flag "${text}"`,
})
