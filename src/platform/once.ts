// This module calls a function at most once, or at most once for each argument.

/** Returns a function that calls `compute` on first use and caches the result until `forget()`. */
export function once<T>(compute: () => T): (() => T) & { forget(): void } {
  let cached: { value: T } | undefined
  const get = (): T => {
    cached ??= { value: compute() }
    return cached.value
  }
  get.forget = (): void => {
    cached = undefined
  }
  return get
}

/** Like `once`, for each distinct argument. Arguments are compared as JSON. */
export function onceForEach<Arg, T>(
  compute: (arg: Arg) => T,
): ((arg: Arg) => T) & { forget(arg: Arg): void } {
  const results = new Map<string, () => T>()
  const get = (arg: Arg): T => {
    const key = JSON.stringify(arg)
    const result = results.get(key) ?? once(() => compute(arg))
    results.set(key, result)
    return result()
  }
  get.forget = (arg: Arg): void => void results.delete(JSON.stringify(arg))
  return get
}
