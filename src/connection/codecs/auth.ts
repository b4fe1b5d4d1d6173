// This module lists the unary RPCs of etcd's Auth service.
import { Permission_Type } from '../../protocol/etcd/gen/auth.js'
import * as rpc from '../../protocol/etcd/gen/rpc_auth.js'
import { read, type ServiceCodecs, write } from './method-codec.js'

export const authCodecs = {
  authEnable: write(rpc.AuthEnableRequest, rpc.AuthEnableResponse),
  authDisable: write(rpc.AuthDisableRequest, rpc.AuthDisableResponse),
  authStatus: read(rpc.AuthStatusRequest, rpc.AuthStatusResponse),
  authenticate: write(rpc.AuthenticateRequest, rpc.AuthenticateResponse),
  userAdd: write(rpc.AuthUserAddRequest, rpc.AuthUserAddResponse),
  userGet: read(rpc.AuthUserGetRequest, rpc.AuthUserGetResponse),
  userList: read(rpc.AuthUserListRequest, rpc.AuthUserListResponse),
  userDelete: write(rpc.AuthUserDeleteRequest, rpc.AuthUserDeleteResponse),
  userChangePassword: write(rpc.AuthUserChangePasswordRequest, rpc.AuthUserChangePasswordResponse),
  userGrantRole: write(rpc.AuthUserGrantRoleRequest, rpc.AuthUserGrantRoleResponse),
  userRevokeRole: write(rpc.AuthUserRevokeRoleRequest, rpc.AuthUserRevokeRoleResponse),
  roleAdd: write(rpc.AuthRoleAddRequest, rpc.AuthRoleAddResponse),
  roleGet: read(rpc.AuthRoleGetRequest, rpc.AuthRoleGetResponse),
  roleList: read(rpc.AuthRoleListRequest, rpc.AuthRoleListResponse),
  roleDelete: write(rpc.AuthRoleDeleteRequest, rpc.AuthRoleDeleteResponse),
  roleGrantPermission: write(
    rpc.AuthRoleGrantPermissionRequest,
    rpc.AuthRoleGrantPermissionResponse,
    {
      permType: Permission_Type,
    },
  ),
  roleRevokePermission: write(
    rpc.AuthRoleRevokePermissionRequest,
    rpc.AuthRoleRevokePermissionResponse,
  ),
} satisfies ServiceCodecs
