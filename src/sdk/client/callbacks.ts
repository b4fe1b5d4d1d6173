// This module calls the application's callbacks from the client's background work, where an error
// would be an unhandled rejection that ends the process.

export const emitWarning = (error: unknown): void => {
  try {
    process.emitWarning(error instanceof Error ? error : String(error))
  } catch {
    // Node refuses an error from another realm, such as the sandbox of a jest test.
    process.emitWarning(String(error))
  }
}

/** Wraps a callback so that an error that it throws or rejects with becomes a process warning. */
export const warnOnError =
  <T>(callback: (argument: T) => unknown) =>
  (argument: T): void => {
    try {
      const result = callback(argument)
      if (result instanceof Promise) result.catch(emitWarning)
    } catch (error) {
      emitWarning(error)
    }
  }
