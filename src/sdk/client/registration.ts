// This module implements `Etcd.register()`: a key that exists for as long as the program runs, as
// used for service discovery.

import { KeyRegistration } from '../../connection/concurrency/registration.js'
import { emitWarning, warnOnError } from './callbacks.js'
import { type Duration, parseTtlSeconds } from './duration.js'
import { type Data, toBuffer } from './entry.js'
import type { CallSettings, ClientLink, Release } from './link.js'
import { createDisposer, createReleaser, releaseInBackground } from './releasing.js'

/** Options for `Etcd.register()`. */
export interface RegisterSettings extends CallSettings {
  /** How long the key remains if this program dies. Default: 30 s. */
  ttl?: Duration
  /**
   * Called with false when the key is lost, for example after a long outage, and with true when it
   * has been restored.
   */
  onChange?: (isThere: boolean) => void
}

/** A key that is kept in etcd for as long as this program runs. */
export interface Registration {
  readonly key: string
  /** False while the key is not known to exist, or while another client has overwritten it. */
  readonly isThere: boolean
  /** Updates the value of the key. */
  set(value: Data): Promise<void>
  /** Deletes the key and ends the registration. If it fails, it can be called again. */
  release(): Promise<void>
  /** Calls `release()` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>
}

const defaultTtl = '30s'

export async function registerKey(
  link: ClientLink,
  { key, name, value }: { key: Buffer; name: string; value: Data },
  { ttl = defaultTtl, onChange, ...settings }: RegisterSettings,
): Promise<Registration> {
  const label = `register ${JSON.stringify(name)}`
  const seconds = parseTtlSeconds(ttl)
  const options = {
    key,
    value: toBuffer(value),
    ttlSeconds: seconds,
    onRefused: (error: unknown) => emitWarning(link.convertError(error, { label })),
    ...(onChange && { onChange: warnOnError(onChange) }),
  }
  const { registration, release } = await link.call(label, settings, async (connection, call) => {
    const registration = new KeyRegistration(connection, options)
    const end: Release = (_connection, callOptions) => {
      link.keyRestorers.delete(release)
      return registration.end(callOptions)
    }
    const release = createReleaser(link, `release of ${label}`, end)
    link.releases.add(end)
    link.keyRestorers.add(release)
    await registration.start(call).catch((error: unknown) => {
      // The key may have been written, and an aborted signal has prevented its removal.
      void releaseInBackground(link, release)
      throw error
    })
    return { registration, release }
  })
  return {
    key: name,
    get isThere() {
      return registration.isThere
    },
    set: (newValue) =>
      link.call(label, {}, (_, callOptions) => registration.set(toBuffer(newValue), callOptions)),
    release,
    [Symbol.asyncDispose]: createDisposer(link, release),
  }
}
