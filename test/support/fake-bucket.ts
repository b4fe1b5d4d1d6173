// fake-bucket.ts: a bucket in memory, whose users can be killed at any request. What a killed one
// had asked for last is done or not, and nothing after it.
import type { Bucket } from '../../src/data/s3/bucket.js'
import { BucketError } from '../../src/data/s3/errors.js'
import { Upload } from '../../src/data/s3/upload.js'
import { PowerFailure } from './fake-files.js'

export class FakeBucket {
  readonly objects = new Map<string, Buffer>()
  readonly #random: (limit: number) => number
  #changesLeft = Number.POSITIVE_INFINITY
  #boot = 0

  constructor({ random }: { random: (limit: number) => number }) {
    this.#random = random
  }

  /** Lets that many more changes happen; the next one happens or not, and then all fail. */
  powerFailsAfter(changes: number): void {
    this.#changesLeft = changes
  }

  /** Whoever has used it before never reaches it again. */
  kill(): void {
    this.#boot++
  }

  crash(): void {
    this.kill()
    this.#changesLeft = Number.POSITIVE_INFINITY
  }

  /** For one process. */
  user(): Bucket {
    const boot = this.#boot
    const { objects } = this
    const ask = async (): Promise<void> => {
      await new Promise(setImmediate)
      if (boot !== this.#boot || this.#changesLeft < 0) throw new PowerFailure('no power')
    }
    const change = async (work: () => void): Promise<void> => {
      await ask()
      const isLast = --this.#changesLeft < 0
      if (!isLast || this.#random(2) === 0) work()
      if (isLast) throw new PowerFailure('no power')
    }
    const fail = (code: string, name: string): never => {
      throw new BucketError(`s3://fake/${name}: ${code}`, { code })
    }
    const bucket: Bucket = {
      name: 's3://fake',
      async list(prefix) {
        await ask()
        return [...objects]
          .filter(([name]) => name.startsWith(prefix) && !name.slice(prefix.length).includes('/'))
          .map(([name, { length: size }]) => ({ name, size }))
          .sort((a, b) => (a.name < b.name ? -1 : 1))
      },
      async stat(name) {
        await ask()
        const size = objects.get(name)?.length
        return size === undefined ? undefined : { name, size }
      },
      async read(name, from, to) {
        await ask()
        return objects.get(name)?.subarray(from, to) ?? fail('ENOENT', name)
      },
      write: (name, content, { ifAbsent = false } = {}) =>
        change(() => {
          if (ifAbsent && objects.has(name)) fail('EEXIST', name)
          objects.set(name, Buffer.from(content))
        }),
      upload: (name) => {
        const target = { ...bucket, hasMarker: async () => false }
        return new Upload(target, { name, marker: '' }, async () => fail('EFBIG', name))
      },
      async remove(names) {
        for (const name of names) await change(() => objects.delete(name))
      },
      abortUploads: ask,
    }
    return bucket
  }
}

/** For what reads files of this machine alone. */
export const noBucket = async (name: string): Promise<never> => {
  throw new Error(`${name} is not there`)
}
