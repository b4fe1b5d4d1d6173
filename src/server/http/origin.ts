// This module normalizes web origins, so that the values of `--cors` and of the `Origin` header can
// be compared as text.

const originPattern = /^https?:\/\/[\w.:[\]-]+\/?$/i

/**
 * Returns an origin as browsers send it: in lowercase, and without a default port. Returns
 * undefined for any other text, such as the origin `null` of a local file.
 */
export function normalizeOrigin(text: string): string | undefined {
  try {
    return originPattern.test(text) ? new URL(text).origin : undefined
  } catch {
    return undefined
  }
}
