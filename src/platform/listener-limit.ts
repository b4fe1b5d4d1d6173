// `allowManyListeners` removes Node's limit on the listeners of an AbortSignal, above which Node
// prints a warning. The build of the single executable replaces this module with a version for Bun.
import { setMaxListeners } from 'node:events'

export const allowManyListeners = (signal: AbortSignal): void => setMaxListeners(0, signal)
