// This module implements the Auth service. Every request except AuthStatus goes through the Raft
// log, including reads. The member that receives a login verifies the password itself, so that
// password never enters the log. `password-entry.ts` describes the entries that set a password.

import { encodeBytesField } from '../../protocol/etcd/field-writer.js'
import {
  InternalAuthenticateRequest,
  InternalRaftRequest,
} from '../../protocol/etcd/gen/raft_internal.js'
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { compareVersions } from '../../protocol/etcd/version-numbers.js'
import type { Handler, ServerCall } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import { TokenError, type TokenIndex } from '../../storage/auth/token.js'
import type { Outcome } from '../apply.js'
import { type RequestField, requestField } from '../proposer.js'
import { expectOutcome, type MethodTable, type OutcomeOf, service, unary } from './handlers.js'
import { executeLoggedRead } from './logged-read.js'
import { encodePasswordChange, encodeUserAdd } from './password-entry.js'
import { precheck } from './precheck.js'
import type { ServiceDeps } from './service-deps.js'

export function authService(deps: ServiceDeps): MethodTable {
  const { done, names, permissions } = handlerFactories(deps)
  const fields = requestField
  const methods: Record<string, Handler> = {
    AuthEnable: done(fields.authEnable, rpc.AuthEnableResponse),
    AuthDisable: done(fields.authDisable, rpc.AuthDisableResponse),
    AuthStatus: unary((_data, call) => authStatus(deps, call)),
    Authenticate: unary((data, call) =>
      authenticate(deps, rpc.AuthenticateRequest.decode(data), call),
    ),
    UserAdd: done(fields.authUserAdd, rpc.AuthUserAddResponse, (data) =>
      encodeUserAdd(deps, rpc.AuthUserAddRequest.decode(data)),
    ),
    UserGet: names(fields.authUserGet, (header, roles) =>
      rpc.AuthUserGetResponse.encode({ header, roles }).finish(),
    ),
    UserList: names(fields.authUserList, (header, users) =>
      rpc.AuthUserListResponse.encode({ header, users }).finish(),
    ),
    UserDelete: done(fields.authUserDelete, rpc.AuthUserDeleteResponse),
    UserChangePassword: done(
      fields.authUserChangePassword,
      rpc.AuthUserChangePasswordResponse,
      (data) => encodePasswordChange(deps, rpc.AuthUserChangePasswordRequest.decode(data)),
    ),
    UserGrantRole: done(fields.authUserGrantRole, rpc.AuthUserGrantRoleResponse),
    UserRevokeRole: done(fields.authUserRevokeRole, rpc.AuthUserRevokeRoleResponse),
    RoleAdd: done(fields.authRoleAdd, rpc.AuthRoleAddResponse),
    RoleGet: permissions(fields.authRoleGet),
    RoleList: names(fields.authRoleList, (header, roles) =>
      rpc.AuthRoleListResponse.encode({ header, roles }).finish(),
    ),
    RoleDelete: done(fields.authRoleDelete, rpc.AuthRoleDeleteResponse),
    RoleGrantPermission: done(fields.authRoleGrantPermission, rpc.AuthRoleGrantPermissionResponse),
    RoleRevokePermission: done(
      fields.authRoleRevokePermission,
      rpc.AuthRoleRevokePermissionResponse,
    ),
  }
  for (const [method, request] of Object.entries(textRequests)) {
    const handler = methods[method]
    if (handler !== undefined) methods[method] = withUtf8Check(request, handler)
  }
  return service('etcdserverpb.Auth', methods)
}

/** The requests that contain names or passwords, by method. */
const textRequests: Readonly<Record<string, TextRequestCodec>> = {
  Authenticate: rpc.AuthenticateRequest,
  UserAdd: rpc.AuthUserAddRequest,
  UserGet: rpc.AuthUserGetRequest,
  UserDelete: rpc.AuthUserDeleteRequest,
  UserChangePassword: rpc.AuthUserChangePasswordRequest,
  UserGrantRole: rpc.AuthUserGrantRoleRequest,
  UserRevokeRole: rpc.AuthUserRevokeRoleRequest,
  RoleAdd: rpc.AuthRoleAddRequest,
  RoleGet: rpc.AuthRoleGetRequest,
  RoleDelete: rpc.AuthRoleDeleteRequest,
  RoleGrantPermission: rpc.AuthRoleGrantPermissionRequest,
  RoleRevokePermission: rpc.AuthRoleRevokePermissionRequest,
}

/** The codec of a response that contains only a header. */
interface HeaderResponseCodec {
  encode(message: { header: rpc.ResponseHeader }): { finish(): Uint8Array }
}

/** Converts the client's message into the one that is proposed. */
type Prepare = (message: Buffer) => Promise<Uint8Array>

type EncodeNames = (header: rpc.ResponseHeader, names: string[]) => Uint8Array

/**
 * Returns a handler factory for each kind of outcome: `done` (only a header), `names` (a list of
 * users or roles) and `permissions`.
 */
function handlerFactories(deps: ServiceDeps) {
  const { headers } = deps
  return {
    done(field: RequestField, response: HeaderResponseCodec, prepare?: Prepare): Handler {
      return unary(async (message, call) => {
        const proposal = { field, message, prepare, call, kind: 'done' } as const
        const { revision } = await proposeAuthRequest(deps, proposal)
        return response.encode({ header: headers.message(revision) }).finish()
      })
    },
    names(field: RequestField, encode: EncodeNames): Handler {
      return unary(async (message, call) => {
        const proposal = { field, message, call, kind: 'names' } as const
        const { revision, names } = await proposeAuthRequest(deps, proposal)
        return encode(headers.message(revision), [...names])
      })
    },
    permissions(field: RequestField): Handler {
      return unary(async (message, call) => {
        const proposal = { field, message, call, kind: 'permissions' } as const
        const { revision, permissions } = await proposeAuthRequest(deps, proposal)
        const perm = [...permissions]
        return rpc.AuthRoleGetResponse.encode({ header: headers.message(revision), perm }).finish()
      })
    },
  }
}

interface AuthProposal<K extends Outcome['kind']> {
  field: RequestField
  message: Buffer
  prepare?: Prepare | undefined
  call: ServerCall
  kind: K
}

/** The requests that need more memory. As in etcd, the backend quota does not apply to them. */
const growingFields: ReadonlySet<RequestField> = new Set([
  requestField.authUserAdd,
  requestField.authUserGrantRole,
  requestField.authRoleAdd,
  requestField.authRoleGrantPermission,
])

async function proposeAuthRequest<K extends Outcome['kind']>(
  deps: ServiceDeps,
  { field, message, prepare, call, kind }: AuthProposal<K>,
): Promise<OutcomeOf<K>> {
  const request = InternalRaftRequest.decode(encodeBytesField(field, message))
  // Preparing is expensive and may reveal the members, so only a permitted caller gets that far.
  if (prepare !== undefined) await precheck(deps, request, call)
  const entry = prepare === undefined ? message : await prepare(message)
  const identity = await precheck(deps, request, call)
  if (growingFields.has(field)) await deps.quotaCheck('memoryOnly')
  const options = { identity, caller: call }
  const outcome =
    kind === 'done'
      ? deps.proposer.propose(field, entry, options)
      : executeLoggedRead(deps, field, () => entry, options)
  return expectOutcome(await outcome, kind)
}

/**
 * Implements AuthStatus without a log entry, because etcd 3.4, which may take over the data
 * directory, crashes on such an entry.
 */
async function authStatus({ access, auth, headers, node, store }: ServiceDeps, call: ServerCall) {
  await access.identify(call)
  await node.linearizable()
  return rpc.AuthStatusResponse.encode({
    header: headers.message(store.revision),
    enabled: auth.isEnabled,
    authRevision: String(auth.revision),
  }).finish()
}

/**
 * Verifies the password on this member, and issues the token once the login is applied from the
 * log. If users or roles changed in between, the verified password may be outdated, so the login is
 * retried.
 */
async function authenticate(
  deps: ServiceDeps,
  { name, password }: rpc.AuthenticateRequest,
  caller: ServerCall,
): Promise<Uint8Array> {
  const { auth, node, headers } = deps
  const encode = () =>
    InternalAuthenticateRequest.encode({
      name,
      password: '',
      simple_token: auth.tokens.generatePrefix(),
    }).finish()
  if (!node.isFenced) await node.linearizable()
  for (;;) {
    const checkedRevision = await checkPassword(deps, { name, password }, caller.signal)
    const outcome = await executeLoggedRead(deps, requestField.authenticate, encode, { caller })
    const { login, revision } = expectOutcome(outcome, 'login')
    if (login.revision !== checkedRevision) continue
    const tokenIndex = tokenIndexOf(await deps.oldestMember.estimate())
    const token = mapTokenError(() => auth.tokens.issue(login, tokenIndex))
    return rpc.AuthenticateResponse.encode({ header: headers.message(revision), token }).finish()
  }
}

/**
 * Returns the form of simple token that members of a version accept. It changed in 3.5.3, but a
 * cluster version has no patch number.
 */
const tokenIndexOf = (version: string): TokenIndex =>
  compareVersions(version, '3.5.0') < 0 ? 'login' : 'beforeLogin'

/** Verifies a password, and returns the auth revision at which it was valid. */
async function checkPassword(
  { auth, log }: ServiceDeps,
  { name, password }: rpc.AuthenticateRequest,
  signal: AbortSignal,
) {
  if (!auth.isEnabled) throw new EtcdError('authNotEnabled')
  const { revision } = auth
  const user = auth.user(name)
  if (user?.options?.no_password) {
    const text = 'auth: authentication failed, password was given for no password user'
    throw new RpcError(Status.unknown, text)
  }
  if (user && (await auth.passwords.matches(password, user.password.toString(), signal))) {
    return revision
  }
  // A client that is given the password twice sends `NAME:PASSWORD` as the name.
  const loggedName = user === undefined ? name.replace(/:.*/s, ':***') : name
  log.warn('invalid authentication was requested', { user: loggedName })
  throw new EtcdError('authFailed')
}

/**
 * Converts a `TokenError` into an error with the status Unknown, because etcd has no status code
 * for token errors.
 */
function mapTokenError<T>(action: () => T): T {
  try {
    return action()
  } catch (error) {
    if (!(error instanceof TokenError)) throw error
    throw new RpcError(Status.unknown, error.message, { cause: error })
  }
}

/** The codec of a request whose string fields are all at the top level of the message. */
interface TextRequestCodec {
  decode(data: Buffer): object
}

/**
 * Wraps a handler so that it rejects requests whose strings are not valid UTF-8, as newer etcd
 * servers do. Such a request must not reach the log: this server would decode invalid bytes in a
 * name or password to replacement characters, while an older member of the same cluster would keep
 * them unchanged.
 */
export function withUtf8Check(request: TextRequestCodec, handler: Handler): Handler {
  if (handler.kind !== 'unary') return handler
  return {
    kind: 'unary',
    handle(data, call) {
      checkUtf8(data, request.decode(data))
      return handler.handle(data, call)
    },
  }
}

/**
 * Rejects invalid UTF-8. A U+FFFD in a decoded string either was sent literally, in which case the
 * string occurs in `data`, or replaces invalid bytes.
 */
function checkUtf8(data: Buffer, message: object): void {
  for (const value of Object.values(message)) {
    if (typeof value !== 'string' || !value.includes('\ufffd') || data.includes(value)) continue
    const problem = 'string field contains invalid UTF-8'
    throw new RpcError(Status.internal, `grpc: error unmarshalling request: ${problem}`)
  }
}
