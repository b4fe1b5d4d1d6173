// `RecordMap` holds users or roles by name, and keeps the sum of their estimated memory.
import type { Role, User } from '../../protocol/etcd/gen/auth.js'

/** The estimated V8 heap cost of a user or role, and of its item in a checkpoint. */
const recordHeapBytes = 800
/** The estimated V8 heap cost of a permission, with its two buffers and its cached ranges. */
const permissionHeapBytes = 600
/** The estimated V8 heap cost of a role in a user's list, excluding its name. */
const grantHeapBytes = 40

/**
 * Returns the estimated memory of a record. Each byte of its contents counts twice as heap, because
 * it is held in a buffer or a string, and is copied by a checkpoint.
 */
function estimateBytes(record: User | Role): number {
  let bytes = recordHeapBytes + 2 * record.name.length
  if ('roles' in record) {
    bytes += 2 * record.password.length
    for (const role of record.roles) bytes += grantHeapBytes + 2 * role.length
  } else {
    for (const { key, range_end } of record.keyPermission)
      bytes += permissionHeapBytes + 2 * (key.length + range_end.length)
  }
  return bytes
}

export class RecordMap<T extends User | Role> extends Map<string, T> {
  #estimatedBytes = 0

  get estimatedBytes(): number {
    return this.#estimatedBytes
  }

  override set(name: string, record: T): this {
    this.#estimatedBytes += estimateBytes(record) - this.#bytesOf(name)
    return super.set(name, record)
  }

  override delete(name: string): boolean {
    this.#estimatedBytes -= this.#bytesOf(name)
    return super.delete(name)
  }

  override clear(): void {
    this.#estimatedBytes = 0
    super.clear()
  }

  #bytesOf(name: string): number {
    const record = this.get(name)
    return record === undefined ? 0 : estimateBytes(record)
  }
}
