// registration.ts: a key that is there for as long as the program lives, for programs.
import { register } from '../../connection/concurrency/registration.js'
import { type Duration, ttlSeconds } from './duration.js'
import { bytesOf, type Data } from './entry.js'
import type { CallSettings, ClientLink, GiveBack } from './link.js'

/** How to register. */
export interface RegisterSettings extends CallSettings {
  /** How long the key stays when this program dies. Default: 30 s. */
  ttl?: Duration
  /** Called when the key is gone, as after a long outage, and when it is there again. */
  onChange?: (isThere: boolean) => void
}

/** A key that is kept there. */
export interface Registration {
  readonly key: string
  /** False while it is not known to be there, or while it is somebody else's. */
  readonly isThere: boolean
  /** Writes another value. */
  set(value: Data): Promise<void>
  /** Deletes the key. */
  release(): Promise<void>
  /** The same, at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void>
}

const ttlDefault = '30s'

export async function registerKey(
  link: ClientLink,
  { key, name, value }: { key: Buffer; name: string; value: Data },
  { ttl = ttlDefault, onChange, ...settings }: RegisterSettings,
): Promise<Registration> {
  const what = `register ${JSON.stringify(name)}`
  const seconds = ttlSeconds(ttl)
  const registered = await link.call(what, settings, (connection, call) => {
    const options = { key, value: bytesOf(value), ttlSeconds: seconds, call }
    return register(connection, { ...options, ...(onChange && { onChange }) })
  })
  const giveBack: GiveBack = (_connection, call) => registered.end(call)
  link.held.add(giveBack)
  const release = async (): Promise<void> => {
    link.held.delete(giveBack)
    // The end of the client has given it back.
    if (link.ended.aborted) return
    await link.call(`end of ${what}`, {}, (_connection, call) => registered.end(call))
  }
  return {
    key: name,
    get isThere() {
      return registered.isThere
    },
    set: (next) => link.call(what, {}, (_, call) => registered.set(bytesOf(next), call)),
    release,
    [Symbol.asyncDispose]: release,
  }
}
