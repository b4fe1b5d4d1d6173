// This module tests whether a key is one of a few others, which a `Set` of buffers cannot do.

export function matchKeys(keys: readonly Buffer[] = []): (key: Buffer) => boolean {
  const names = new Set(keys.map((key) => key.toString('latin1')))
  return (key) => names.size > 0 && names.has(key.toString('latin1'))
}
