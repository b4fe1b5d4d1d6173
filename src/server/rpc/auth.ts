// This module implements the Auth service. Every request except AuthStatus goes through the Raft
// log, including reads. Passwords never enter the log: the member that receives a request verifies
// the password itself, or proposes only its hash.
import { InternalAuthenticateRequest } from '../../protocol/etcd/gen/raft_internal.js'
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Handler, ServerCall } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import { PasswordError } from '../../storage/auth/password.js'
import { TokenError } from '../../storage/auth/token.js'
import type { Outcome } from '../apply.js'
import { type RequestField, requestField } from '../proposer.js'
import { expectOutcome, type MethodTable, type OutcomeOf, service, unary } from './handlers.js'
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
      hashUserAddRequest(deps, data),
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
      (data) => hashChangePasswordRequest(deps, data),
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

type EncodeNames = (header: rpc.ResponseHeader, names: string[]) => Uint8Array

/**
 * Returns a handler factory for each kind of outcome: `done` (only a header), `names` (a list of
 * users or roles) and `permissions`. `prepare` converts the client's message into the one that is
 * proposed.
 */
function handlerFactories(deps: ServiceDeps) {
  const { headers } = deps
  return {
    done(
      field: RequestField,
      response: HeaderResponseCodec,
      prepare: (data: Buffer) => Uint8Array | Promise<Uint8Array> = (data) => data,
    ): Handler {
      return unary(async (data, call) => {
        const message = await prepare(data)
        const { revision } = await proposeAuthRequest(deps, { field, message, call, kind: 'done' })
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
  message: Uint8Array
  call: ServerCall
  kind: K
}

async function proposeAuthRequest<K extends Outcome['kind']>(
  { access, proposer }: ServiceDeps,
  { field, message, call, kind }: AuthProposal<K>,
): Promise<OutcomeOf<K>> {
  const identity = await access.identify(call)
  return expectOutcome(await proposer.propose(field, message, { identity, caller: call }), kind)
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
  const { auth, node, proposer, headers } = deps
  await node.linearizable()
  for (;;) {
    const checkedRevision = await checkPassword(deps, name, password)
    const message = InternalAuthenticateRequest.encode({
      name,
      password: '',
      simple_token: auth.tokens.generatePrefix(),
    }).finish()
    const outcome = await proposer.propose(requestField.authenticate, message, { caller })
    const { login, revision } = expectOutcome(outcome, 'login')
    if (login.revision !== checkedRevision) continue
    const token = mapTokenError(() => auth.tokens.issue(login))
    return rpc.AuthenticateResponse.encode({ header: headers.message(revision), token }).finish()
  }
}

/** Verifies a password, and returns the auth revision at which it was valid. */
async function checkPassword({ auth, log }: ServiceDeps, name: string, password: string) {
  if (!auth.isEnabled) throw new EtcdError('authNotEnabled')
  const { revision } = auth
  const user = auth.user(name)
  if (user?.options?.no_password) {
    const text = 'auth: authentication failed, password was given for no password user'
    throw new RpcError(Status.unknown, text)
  }
  if (user !== undefined && (await auth.passwords.matches(password, user.password.toString()))) {
    return revision
  }
  log.warn('invalid authentication was requested', { user: name })
  throw new EtcdError('authFailed')
}

async function hashUserAddRequest({ auth }: ServiceDeps, data: Buffer): Promise<Uint8Array> {
  const request = rpc.AuthUserAddRequest.decode(data)
  if (request.options?.no_password) return data
  const hashedPassword = await hashPassword(auth, request.password)
  return rpc.AuthUserAddRequest.encode({ ...request, password: '', hashedPassword }).finish()
}

/**
 * Replaces the new password with its hash. An empty password is left as it is: no hash matches it,
 * so it cannot be used to log in.
 */
async function hashChangePasswordRequest({ auth }: ServiceDeps, data: Buffer): Promise<Uint8Array> {
  const request = rpc.AuthUserChangePasswordRequest.decode(data)
  if (request.password === '') return data
  const hashedPassword = await hashPassword(auth, request.password)
  return rpc.AuthUserChangePasswordRequest.encode({
    ...request,
    password: '',
    hashedPassword,
  }).finish()
}

async function hashPassword({ passwords }: ServiceDeps['auth'], password: string): Promise<string> {
  try {
    return Buffer.from(await passwords.hash(password)).toString('base64')
  } catch (error) {
    if (!(error instanceof PasswordError)) throw error
    throw new RpcError(Status.unknown, error.message)
  }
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
