// followers.ts: tells the changes of a copy to those who follow it, each at his own pace. What
// waits for a slow one is limited by the number of keys: of each there is the newest change alone.

/** A change of the copy. The values are `undefined` where there is no key. */
export interface CacheChange<T = string> {
  readonly key: string
  readonly value: T | undefined
  readonly previous: T | undefined
}

type Result<T> = IteratorResult<CacheChange<T>, void>

export class Followers<T> {
  readonly #all = new Set<Follower<T>>()

  /** Whether a change has to be told at all. */
  get isAny(): boolean {
    return this.#all.size > 0
  }

  /** From now on, whenever the first change is asked for. */
  follow(signal: AbortSignal | undefined): AsyncIterableIterator<CacheChange<T>, void, undefined> {
    const follower = new Follower<T>()
    const end = (): void => {
      this.#all.delete(follower)
      signal?.removeEventListener('abort', end)
      follower.end()
    }
    this.#all.add(follower)
    signal?.addEventListener('abort', end)
    if (signal?.aborted) end()
    return {
      next: () => follower.next(),
      async return() {
        end()
        return { done: true, value: undefined }
      },
      [Symbol.asyncIterator]() {
        return this
      },
    }
  }

  tell(change: CacheChange<T>): void {
    for (const follower of this.#all) follower.add(change)
  }

  end(): void {
    for (const follower of this.#all) follower.end()
    this.#all.clear()
  }
}

class Follower<T> {
  readonly #changes = new Map<string, CacheChange<T>>()
  readonly #waiting: ((result: Result<T>) => void)[] = []
  #isOver = false

  next(): Promise<Result<T>> {
    const [first] = this.#changes.values()
    if (first !== undefined) {
      this.#changes.delete(first.key)
      return Promise.resolve({ done: false, value: first })
    }
    if (this.#isOver) return Promise.resolve({ done: true, value: undefined })
    return new Promise((resolve) => {
      this.#waiting.push(resolve)
    })
  }

  add(change: CacheChange<T>): void {
    const reader = this.#waiting.shift()
    if (reader !== undefined) {
      reader({ done: false, value: change })
      return
    }
    const earlier = this.#changes.get(change.key)
    this.#changes.set(change.key, earlier ? { ...change, previous: earlier.previous } : change)
  }

  end(): void {
    this.#isOver = true
    for (const resolve of this.#waiting.splice(0)) resolve({ done: true, value: undefined })
  }
}
