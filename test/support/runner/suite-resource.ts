// This module ties the life of a server, a client or another resource to a suite of tests.
import { afterAll, beforeAll } from 'vitest'

/**
 * Opens a resource before the tests of the enclosing file or `describe` block, and disposes of it
 * after them. Resources are opened in the order of their declarations and closed in reverse order,
 * so declare a client below its server, and both above the hooks that use them.
 *
 * The result forwards to the resource, which does not exist yet while vitest collects the tests.
 * Read its members only in a hook or a test.
 */
export function suiteResource<T extends AsyncDisposable | Disposable>(
  open: () => T | Promise<T>,
): T {
  let resource: T | undefined
  beforeAll(async () => {
    resource = await open()
  })
  afterAll(async () => {
    await using _disposed = resource
  })
  const opened = (): T => {
    if (resource === undefined) throw new Error('a suite resource was used before its beforeAll')
    return resource
  }
  return new Proxy({} as T, {
    get(_target, name) {
      const value: unknown = Reflect.get(opened(), name)
      // A method needs the resource itself as `this` to reach private fields.
      const isMethod = typeof value === 'function' && !Object.hasOwn(opened(), name)
      return isMethod ? value.bind(opened()) : value
    },
    set: (_target, name, value) => Reflect.set(opened(), name, value),
    has: (_target, name) => Reflect.has(opened(), name),
  })
}
