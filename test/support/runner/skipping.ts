// This module skips a test or a suite together with its reason, which the summary of a run prints.
// Inside a test, `skip(condition, reason)` of its context does the same.

declare module 'vitest' {
  interface TaskMeta {
    skipReason?: string
  }
}

/** The options to pass to `test()` or `describe()` after the name. */
export interface SkipOptions {
  readonly skip?: true
  readonly meta?: { readonly skipReason: string }
}

export function skipWhen(condition: boolean, reason: string): SkipOptions {
  return condition ? { skip: true, meta: { skipReason: reason } } : {}
}

/** Skips for lack of a program. With INTEROP=required, the tests run instead, and fail. */
export function needsInstalled(isInstalled: boolean, name: string): SkipOptions {
  return skipWhen(!isInstalled && process.env.INTEROP !== 'required', `${name} is not installed`)
}

export const needsLinux = skipWhen(process.platform !== 'linux', 'this system is not Linux')

export const needsRoot = skipWhen(process.geteuid?.() !== 0, 'this user is not root')
