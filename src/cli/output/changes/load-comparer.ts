// This module loads the code that compares values, which includes the diff library.
import type { Decode } from '../columns/value.js'
import type { ValueComparer } from './value-change.js'

/** With `decode`, JSON and Kubernetes objects are compared by field in a diff too. */
export const loadValueComparer = async (decode?: Decode): Promise<ValueComparer> =>
  (await import('./value-comparer.js')).createValueComparer(decode)
