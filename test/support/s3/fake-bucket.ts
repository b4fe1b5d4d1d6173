// `FakeBucket` is an in-memory bucket whose clients can be killed at any request. The last request
// of a killed client may or may not take effect, and no later one does.
import type { Bucket } from '../../../src/data/s3/bucket.js'
import { BucketError } from '../../../src/data/s3/errors.js'
import { Upload } from '../../../src/data/s3/upload.js'
import { PowerFailure } from '../disks/fake-files.js'

export class FakeBucket {
  readonly objects = new Map<string, Buffer>()
  readonly #random: (limit: number) => number
  #changesLeft = Number.POSITIVE_INFINITY
  #generation = 0

  constructor({ random }: { random: (limit: number) => number }) {
    this.#random = random
  }

  /**
   * Allows this many more changes. The next change may or may not take effect, and all later
   * requests fail.
   */
  powerFailsAfter(changes: number): void {
    this.#changesLeft = changes
  }

  /** Permanently disconnects all existing clients. */
  kill(): void {
    this.#generation++
  }

  crash(): void {
    this.kill()
    this.#changesLeft = Number.POSITIVE_INFINITY
  }

  /** Returns a client of the bucket for one simulated process. */
  newClient(): Bucket {
    const generation = this.#generation
    const { objects } = this
    const roundTrip = async (): Promise<void> => {
      await new Promise(setImmediate)
      if (generation !== this.#generation || this.#changesLeft < 0)
        throw new PowerFailure('no power')
    }
    const change = async (work: () => void): Promise<void> => {
      await roundTrip()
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
        await roundTrip()
        return [...objects]
          .filter(([name]) => name.startsWith(prefix) && !name.slice(prefix.length).includes('/'))
          .map(([name, { length: size }]) => ({ name, size }))
          .sort((a, b) => (a.name < b.name ? -1 : 1))
      },
      async stat(name) {
        await roundTrip()
        const size = objects.get(name)?.length
        return size === undefined ? undefined : { name, size }
      },
      async read(name, from, to) {
        await roundTrip()
        return objects.get(name)?.subarray(from, to) ?? fail('ENOENT', name)
      },
      write: (name, content, { ifAbsent = false } = {}) =>
        change(() => {
          if (ifAbsent && objects.has(name)) fail('EEXIST', name)
          objects.set(name, Buffer.from(content))
        }),
      createUpload: (name) =>
        new Upload({
          write: (content) => bucket.write(name, content),
          startMultipart: async () => fail('EFBIG', name),
        }),
      async remove(names) {
        for (const name of names) await change(() => objects.delete(name))
      },
      abortUploads: roundTrip,
    }
    return bucket
  }
}

/** A bucket opener that always fails, for tests that read only local files. */
export const noBucket = async (name: string): Promise<never> => {
  throw new Error(`${name} is not there`)
}
