// This module provides `allowManyListeners` in the single executable, where it does nothing. Unlike
// Node, Bun does not limit the listeners of an AbortSignal, and loading `node:events` would take a
// tenth of the time of a short command such as `get`.

export const allowManyListeners = (_signal: AbortSignal): void => undefined
