// This module calls a function at most once, or at most once for each argument.

/** Returns a function that calls `compute` on first use and caches the result. */
export function once<T>(compute: () => T): () => T {
  let cached: { value: T } | undefined
  return () => {
    cached ??= { value: compute() }
    return cached.value
  }
}

/** Like `once`, for each distinct argument. Arguments are compared as JSON. */
export function onceForEach<Arg, T>(compute: (arg: Arg) => T): (arg: Arg) => T {
  const results = new Map<string, () => T>()
  return (arg) => {
    const key = JSON.stringify(arg)
    const result = results.get(key) ?? once(() => compute(arg))
    results.set(key, result)
    return result()
  }
}
