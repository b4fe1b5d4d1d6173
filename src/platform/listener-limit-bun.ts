// Replaces listener-limit.ts in the single executable. Bun does not limit the listeners of an
// AbortSignal, and loading `node:events` would take a tenth of the time of a short command.

export const allowManyListeners = (_signal: AbortSignal): void => undefined
