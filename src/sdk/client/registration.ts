// registration.ts: a key that is there for as long as the program lives, for programs.
import { register } from '../../connection/concurrency/registration.js'
import { type Duration, ttlSeconds } from './duration.js'
import { type Data, toBuffer } from './entry.js'
import type { CallSettings, ClientLink, Release } from './link.js'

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

const defaultTtl = '30s'

export async function registerKey(
  link: ClientLink,
  { key, name, value }: { key: Buffer; name: string; value: Data },
  { ttl = defaultTtl, onChange, ...settings }: RegisterSettings,
): Promise<Registration> {
  const label = `register ${JSON.stringify(name)}`
  const seconds = ttlSeconds(ttl)
  const registration = await link.call(label, settings, (connection, callOptions) => {
    const options = { key, value: toBuffer(value), ttlSeconds: seconds, call: callOptions }
    return register(connection, { ...options, ...(onChange && { onChange }) })
  })
  const releaseOnClose: Release = (_connection, callOptions) => registration.end(callOptions)
  link.releases.add(releaseOnClose)
  const release = async (): Promise<void> => {
    link.releases.delete(releaseOnClose)
    // The end of the client has given it back.
    if (link.closeSignal.aborted) return
    await link.call(`end of ${label}`, {}, (_connection, callOptions) =>
      registration.end(callOptions),
    )
  }
  return {
    key: name,
    get isThere() {
      return registration.isThere
    },
    set: (newValue) =>
      link.call(label, {}, (_, callOptions) => registration.set(toBuffer(newValue), callOptions)),
    release,
    [Symbol.asyncDispose]: release,
  }
}
