// This module builds the log entries that set a password. etcd 3.4 reads only the field `password`
// and hashes it, even if it is empty. Later versions and this server prefer `hashedPassword`. Every
// entry therefore has both fields:
//
//     oldest member   password        hashedPassword
//     3.4             the password    its hash
//     3.5 or newer    random text     the hash of the password
//
// The random text matters only if etcd 3.4 reads the entry after all, for example because it takes
// over the directory of a server that crashed. The user then cannot log in there. An entry that 3.4
// rejects would be worse: without root, it would also reject the entry that enables authentication.
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { compareVersions } from '../../protocol/etcd/version-numbers.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import { decodePasswordHash, PasswordError } from '../../storage/auth/password.js'
import type { MemberRecord } from '../../storage/schema.js'
import type { ServiceDeps } from './service-deps.js'

type PasswordDeps = Pick<ServiceDeps, 'auth' | 'oldestMember' | 'log'>

interface PasswordFields {
  password: string
  hashedPassword: string
}

/** The first version that reads `hashedPassword` from a log entry. */
const firstVersionWithHashes = '3.5.0'

/**
 * An empty hash, which no password matches. The field itself must not be empty, or members would
 * use the field `password`. A line break is valid base64 for no bytes.
 */
const emptyHashBase64 = '\n'

/** Encodes the entry for UserAdd. As in etcd, a hash in the request is ignored. */
export async function encodeUserAdd(
  deps: PasswordDeps,
  request: rpc.AuthUserAddRequest,
): Promise<Uint8Array> {
  const fields = request.options?.no_password
    ? { password: '', hashedPassword: '' }
    : await fieldsForPassword(deps, request)
  return rpc.AuthUserAddRequest.encode({ ...request, ...fields }).finish()
}

/**
 * Encodes the entry for UserChangePassword. The request may have a hash in place of the password.
 * If it has neither, the user can no longer log in with a password.
 */
export async function encodePasswordChange(
  deps: PasswordDeps,
  request: rpc.AuthUserChangePasswordRequest,
): Promise<Uint8Array> {
  const fields =
    request.password === ''
      ? await fieldsForHash(deps, request.hashedPassword)
      : await fieldsForPassword(deps, request)
  return rpc.AuthUserChangePasswordRequest.encode({ ...request, ...fields }).finish()
}

const hashOnly = ({ auth }: PasswordDeps, hashedPassword: string): PasswordFields => ({
  password: auth.passwords.generate(),
  hashedPassword,
})

async function fieldsForPassword(
  deps: PasswordDeps,
  { name, password }: { name: string; password: string },
): Promise<PasswordFields> {
  const hashedPassword = await hashPassword(deps, password)
  if (await doAllMembersReadHashes(deps)) return hashOnly(deps, hashedPassword)
  deps.log.warn('writing a password to the Raft log as plain text, because etcd 3.4 requires it', {
    'user-name': name,
  })
  return { password, hashedPassword }
}

async function fieldsForHash(deps: PasswordDeps, hashedPassword: string): Promise<PasswordFields> {
  if (hashedPassword === '') return hashOnly(deps, emptyHashBase64)
  if (decodePasswordHash(hashedPassword) === undefined) {
    throw new RpcError(Status.invalidArgument, 'hashedPassword is not valid base64')
  }
  if (await doAllMembersReadHashes(deps)) return hashOnly(deps, hashedPassword)
  throw new RpcError(
    Status.failedPrecondition,
    'cannot set a password by its hash while the cluster version is 3.4, because etcd 3.4 ' +
      'ignores the hash; send the password itself',
  )
}

/**
 * A member that has never responded is assumed to read hashes, so that a new cluster can be set up
 * before its last member starts. If it runs etcd 3.4, it accepts no password for that user.
 */
async function doAllMembersReadHashes({ oldestMember, log }: PasswordDeps): Promise<boolean> {
  const { version, unknownMembers } = await oldestMember.find()
  if (compareVersions(version, firstVersionWithHashes) < 0) return false
  if (unknownMembers.length > 0) {
    log.warn(
      'some members have not reported their version; if any runs etcd 3.4, set this password again',
      { members: unknownMembers.map(describeMember) },
    )
  }
  return true
}

const describeMember = ({ id, peerUrls }: MemberRecord): string =>
  `${hexId(id)} (${peerUrls.join(' ')})`

async function hashPassword({ auth }: PasswordDeps, password: string): Promise<string> {
  try {
    return Buffer.from(await auth.passwords.hash(password)).toString('base64')
  } catch (error) {
    if (!(error instanceof PasswordError)) throw error
    throw new RpcError(Status.unknown, error.message)
  }
}
