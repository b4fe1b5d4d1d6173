// Removes Node's limit on the listeners of an AbortSignal, above which it prints a warning. The
// single executable uses listener-limit-bun.ts instead of this file.
import { setMaxListeners } from 'node:events'

export const allowManyListeners = (signal: AbortSignal): void => setMaxListeners(0, signal)
