// This module collects the steps of a plan in memory, within the limits of the UIs.
import type { PlannedChange } from '../../../../data/keyspace/plans/plan.js'
import { formatKeyCount, type PluralForms } from '../../../runtime/plans/plan-notices.js'
import { ScreenError } from '../screen-error.js'

/** The maximum number of steps in a plan. Larger changes must be made on the command line. */
const maxSteps = 20_000
/** The maximum total size of the keys, old values and new values in a plan. */
const maxPlanBytes = 64 * 1024 * 1024

/**
 * Copies the buffers of a change, because those from a source are valid only until its next batch.
 */
export const copyChange = ({ key, value, before, ...change }: PlannedChange): PlannedChange => ({
  ...change,
  key: Buffer.from(key),
  before: before && { value: Buffer.from(before.value), lease: before.lease },
  value: value && Buffer.from(value),
})

/** Collects the changes of a plan, and throws once they exceed the size limits. */
export class StepCollector {
  readonly steps: PlannedChange[] = []
  #sizeBytes = 0

  add(step: PlannedChange): void {
    const { key, value, before } = step
    this.steps.push(step)
    this.#sizeBytes += key.length + (value?.length ?? 0) + (before?.value.length ?? 0)
    if (this.steps.length <= maxSteps && this.#sizeBytes <= maxPlanBytes) return
    throw new ScreenError(
      `this change exceeds the UI's limit of ${maxSteps} keys or 64 MB; use the command line`,
    )
  }
}

/** Returns a note about `count` keys, in the singular or plural, or no note if `count` is 0. */
export const keyCountNote = (count: number, forms: PluralForms): string[] =>
  count === 0 ? [] : [formatKeyCount(count, forms)]
