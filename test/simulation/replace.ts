// This module overrides methods, either on a class for the duration of a simulation or on a single
// object.

/**
 * Replaces a method on a prototype.
 * @returns a function that restores the original
 */
export function patchMethod<T extends object, Name extends keyof T>(
  prototype: T,
  name: Name,
  make: (original: T[Name]) => T[Name],
): () => void {
  const original = prototype[name]
  prototype[name] = make(original)
  return () => {
    prototype[name] = original
  }
}

/** Returns a proxy that behaves like `object` except for the methods in `overrides`. */
export function withOverrides<T extends object>(object: T, overrides: Partial<T>): T {
  return new Proxy(object, {
    get(target, name) {
      const value: unknown = Reflect.get(name in overrides ? overrides : target, name)
      // Bind the object's own methods to it, because they may access private fields.
      return typeof value === 'function' && !(name in overrides) ? value.bind(target) : value
    },
  })
}
