// This module reads the state in a snapshot file, in the terms of the model.
import assert from 'node:assert'
import { Role, User } from '../../../../src/protocol/etcd/gen/auth.js'
import { KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import { Lease } from '../../../../src/protocol/etcd/gen/lease.js'
import { type BcryptHash, bcryptSteps, parseHash } from '../../../../src/storage/auth/bcrypt.js'
import { type Item, readTree } from '../bbolt-image.js'
import {
  describeRole,
  describeUser,
  type KeyState,
  latestValues,
  passwords,
  type SettingName,
  type State,
  toKeyState,
} from '../model.js'

export interface SnapshotState extends State {
  readonly changes: readonly { readonly key: string; readonly revision: number }[]
}

export const mainRevision = (revisionKey: Buffer): number => Number(revisionKey.readBigInt64BE())
export const isTombstone = ({ key }: Item): boolean => key.length === 18

export function readSnapshotState(image: Buffer): SnapshotState {
  const { items, malformed } = readTree(image)
  assert(malformed.length === 0, 'the snapshot has a malformed page')
  const changes: { key: string; revision: number; state: KeyState | undefined }[] = []
  const settings: [SettingName, string | undefined][] = []
  let revision = 1
  for (const item of items) {
    const name = settingName(item)
    if (name !== undefined) settings.push([name, describeSetting(item)])
    if (item.bucket === 'meta' && item.key.toString().endsWith('CompactRev')) {
      revision = Math.max(revision, mainRevision(item.value))
    }
    if (item.bucket !== 'key') continue
    revision = mainRevision(item.key)
    const record = KeyValue.decode(item.value)
    const state = isTombstone(item) ? undefined : toKeyState(record)
    // A record without a key only raises the revision.
    if (record.key.length > 0) changes.push({ key: record.key.toString(), revision, state })
  }
  const keys = latestValues(changes.map(({ key, state }) => [key, state] as const))
  return { revision, keys, settings: latestValues(settings), changes }
}

export function settingName({ bucket, key }: Item): SettingName | undefined {
  if (bucket === 'lease') return `lease ${key.readBigInt64BE()}`
  if (bucket === 'authUsers') return `user ${key}`
  if (bucket === 'authRoles') return `role ${key}`
  return bucket === 'auth' && key.toString() === 'authEnabled' ? 'authentication' : undefined
}

function describeSetting({ bucket, value }: Item): string | undefined {
  if (bucket === 'auth') return value[0] === 1 ? 'enabled' : undefined
  if (bucket === 'lease') return Lease.decode(value).TTL
  if (bucket === 'authRoles') return describeRole(Role.decode(value).keyPermission)
  const { roles, password } = User.decode(value)
  return describeUser(roles, password.length > 0 ? findPassword(password.toString()) : undefined)
}

/** Hashing is slow, and the same hashes occur in many seeds. */
const passwordsByHash = new Map<string, string>()

/** Hashes cannot be compared, because a replay of etcd 3.4's log chooses another salt. */
function findPassword(text: string): string {
  const hash = parseHash(text)
  const password =
    passwordsByHash.get(text) ?? passwords.find((each) => hash && matches(each, hash)) ?? 'unknown'
  passwordsByHash.set(text, password)
  return password
}

function matches(password: string, hash: BcryptHash): boolean {
  const steps = bcryptSteps(Buffer.from(password), hash)
  let step = steps.next()
  while (!step.done) step = steps.next()
  return step.value.equals(hash.digest)
}
