// The model is the history of a member, as etcd's responses described it.
import { createHash } from 'node:crypto'
import type { Permission } from '../../../src/protocol/etcd/gen/auth.js'
import type { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'

export interface KeyState {
  readonly valueDigest: string
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly lease: string
}

/** The name of something that etcd stores without a revision. */
export type SettingName = 'authentication' | `${'lease' | 'user' | 'role'} ${string}`

export interface State {
  readonly revision: number
  readonly keys: ReadonlyMap<string, KeyState>
  readonly settings: ReadonlyMap<SettingName, string>
}

/** The effect of one request. In both maps, `undefined` is a deletion. */
export interface Step {
  /** The Raft index of the request, or 0 if it preceded the restore that created the cluster. */
  readonly index: number
  readonly revision: number
  readonly keys: ReadonlyMap<string, KeyState | undefined>
  readonly settings: ReadonlyMap<SettingName, string | undefined>
  /** Whether the request has `ignore_value`, so that its log entry lacks the value. */
  readonly ignoresValue: boolean
}

/** The root user always has the first of these passwords. */
export const passwords = ['first', 'second'] as const

export function stateAfter(steps: readonly Step[]): State {
  return {
    revision: steps.at(-1)?.revision ?? 1,
    keys: latestValues(steps.flatMap(({ keys }) => [...keys])),
    settings: latestValues(steps.flatMap(({ settings }) => [...settings])),
  }
}

export function latestValues<K, V>(changes: Iterable<readonly [K, V | undefined]>): Map<K, V> {
  const values = new Map<K, V>()
  for (const [name, value] of changes) {
    if (value === undefined) values.delete(name)
    else values.set(name, value)
  }
  return values
}

export const toKeyState = (kv: KeyValue): KeyState => ({
  valueDigest: `${kv.value.length}:${createHash('sha1').update(kv.value).digest('base64')}`,
  createRevision: Number(kv.create_revision),
  modRevision: Number(kv.mod_revision),
  version: Number(kv.version),
  lease: kv.lease,
})

export const describeUser = (roles: readonly string[], password = 'none'): string =>
  `roles [${roles}], password ${password}`

/** etcd does not define the order of permissions with the same key. */
export const describeRole = (permissions: readonly Permission[]): string =>
  `[${permissions.map(({ permType, key, range_end }) => `${permType} ${key} ${range_end}`).sort()}]`
