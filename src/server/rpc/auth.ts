// auth.ts: the Auth service. Everything goes through the log, questions too, but for the status.
// Passwords do not: the member that is asked checks them, or logs their hash.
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
  const f = requestField
  const methods: Record<string, Handler> = {
    AuthEnable: done(f.authEnable, rpc.AuthEnableResponse),
    AuthDisable: done(f.authDisable, rpc.AuthDisableResponse),
    AuthStatus: unary((_data, call) => authStatus(deps, call)),
    Authenticate: unary((data, call) =>
      authenticate(deps, rpc.AuthenticateRequest.decode(data), call),
    ),
    UserAdd: done(f.authUserAdd, rpc.AuthUserAddResponse, (data) => hashUserAddRequest(deps, data)),
    UserGet: names(f.authUserGet, (header, roles) =>
      rpc.AuthUserGetResponse.encode({ header, roles }).finish(),
    ),
    UserList: names(f.authUserList, (header, users) =>
      rpc.AuthUserListResponse.encode({ header, users }).finish(),
    ),
    UserDelete: done(f.authUserDelete, rpc.AuthUserDeleteResponse),
    UserChangePassword: done(f.authUserChangePassword, rpc.AuthUserChangePasswordResponse, (data) =>
      hashChangePasswordRequest(deps, data),
    ),
    UserGrantRole: done(f.authUserGrantRole, rpc.AuthUserGrantRoleResponse),
    UserRevokeRole: done(f.authUserRevokeRole, rpc.AuthUserRevokeRoleResponse),
    RoleAdd: done(f.authRoleAdd, rpc.AuthRoleAddResponse),
    RoleGet: permissions(f.authRoleGet),
    RoleList: names(f.authRoleList, (header, roles) =>
      rpc.AuthRoleListResponse.encode({ header, roles }).finish(),
    ),
    RoleDelete: done(f.authRoleDelete, rpc.AuthRoleDeleteResponse),
    RoleGrantPermission: done(f.authRoleGrantPermission, rpc.AuthRoleGrantPermissionResponse),
    RoleRevokePermission: done(f.authRoleRevokePermission, rpc.AuthRoleRevokePermissionResponse),
  }
  for (const [method, request] of Object.entries(textRequests)) {
    const handler = methods[method]
    if (handler !== undefined) methods[method] = withUtf8Check(request, handler)
  }
  return service('etcdserverpb.Auth', methods)
}

/** Those with names or passwords in them. */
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

/** The answers that have nothing but a header. */
interface HeaderResponseCodec {
  encode(message: { header: rpc.ResponseHeader }): { finish(): Uint8Array }
}

type EncodeNames = (header: rpc.ResponseHeader, names: string[]) => Uint8Array

/** Handlers by the kind of outcome. `prepare` makes the logged message of the client's. */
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

/** Not through the log: etcd 3.4, which may take over the directory, dies at such an entry. */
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
 * The password is checked here, the token made when the login comes out of the log. If users or
 * roles changed between the two, what was checked may have been the old password: once more.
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

/** The auth revision at which it was right. */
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

/** An empty password stays one: no hash fits it, so nobody can log in with it. */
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

/** etcd has no code for these. */
function mapTokenError<T>(action: () => T): T {
  try {
    return action()
  } catch (error) {
    if (!(error instanceof TokenError)) throw error
    throw new RpcError(Status.unknown, error.message, { cause: error })
  }
}

/** Decodes a request, whose strings stand at the top of the message. */
interface TextRequestCodec {
  decode(data: Buffer): object
}

/**
 * Names and passwords are text. Bytes that are no UTF-8 would be read as text that only looks like
 * them, here, and be kept as they are by an older member of the same cluster; so such a request is
 * refused before it reaches the log, as newer servers refuse it. The handler, for requests whose
 * strings are text.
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

/** U+FFFD in a string was sent as such, or it stands for bytes that were no text. */
function checkUtf8(data: Buffer, message: object): void {
  for (const value of Object.values(message)) {
    if (typeof value !== 'string' || !value.includes('\ufffd') || data.includes(value)) continue
    const problem = 'string field contains invalid UTF-8'
    throw new RpcError(Status.internal, `grpc: error unmarshalling request: ${problem}`)
  }
}
