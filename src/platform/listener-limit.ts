// `allowManyListeners` removes Node's limit on the listeners of an AbortSignal, above which Node
// prints a warning. tsctl's standalone executable runs on Bun and is built with a replacement for
// this module.
import { setMaxListeners } from 'node:events'

export const allowManyListeners = (signal: AbortSignal): void => setMaxListeners(0, signal)
