// This module provides `allowManyListeners` for tsctl's standalone executable, which runs on Bun.
// The function does nothing, because Bun, unlike Node, does not limit the listeners of an
// AbortSignal. Loading `node:events` would also take a tenth of the time of a short command such as
// `tsctl get`.

export const allowManyListeners = (_signal: AbortSignal): void => undefined
