// The `useChangeSteps` hook moves the web UI to the previous or the next change below the current
// prefix. Each step needs a request, so the steps of quick key presses are queued.
import { useLayoutEffect, useRef } from 'preact/hooks'
import { callMethod } from './api-client.js'
import { useApp } from './hooks.js'

/** Further presses are ignored, so that the page stops soon after a held key is released. */
const maxQueuedSteps = 5

/** `selectRevision` returns the moment that it has selected. */
export function useChangeSteps(
  selectRevision: (revision: number) => string | undefined,
): (step: 1 | -1) => void {
  const { route, showToast } = useApp()
  const select = useRef(selectRevision)
  select.current = selectRevision
  const queue = useRef({ prefix: route.in, at: route.at, steps: [] as (1 | -1)[] })
  // Any other navigation drops the queued steps.
  if (queue.current.prefix !== route.in || queue.current.at !== route.at)
    queue.current = { prefix: route.in, at: route.at, steps: [] }
  useLayoutEffect(() => () => void queue.current.steps.splice(0), [])
  const runSteps = async (own: typeof queue.current): Promise<void> => {
    const { prefix, steps } = own
    for (let step = steps[0]; step !== undefined; step = steps[0]) {
      const next = await callMethod('adjacentChange', { prefix, at: own.at, step })
      if (queue.current !== own || steps.shift() === undefined) return
      own.at = select.current(next.revision)
      if (next.isLimitReached)
        showToast(`No change found as far as revision ${next.revision}; press the key again`)
    }
  }
  return (step) => {
    const own = queue.current
    if (own.steps.length >= maxQueuedSteps || own.steps.push(step) > 1) return
    runSteps(own).catch((error: Error) => {
      own.steps.splice(0)
      showToast(error.message)
    })
  }
}
