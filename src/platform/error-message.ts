// This module reads the message of a caught value.

/**
 * Returns the message of an error, or any other value as text. It does not use `instanceof`, which
 * fails for Node's own errors inside a `vm` context, where jest runs the library.
 */
export const errorMessage = (error: unknown): string =>
  String(typeof error === 'object' && error !== null && 'message' in error ? error.message : error)
