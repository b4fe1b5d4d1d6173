// `AuthRequests` generates the requests that change users, roles and authentication.
import type { Connection } from '../../../../src/connection/connection.js'
import { Permission_Type } from '../../../../src/protocol/etcd/gen/auth.js'
import type { Choices } from '../choices.js'
import { describeRole, describeUser, passwords, type State } from '../model.js'
import { prefixes } from './key-requests.js'
import type { Request, SettingChanges } from './observed-member.js'

const prefixRange = (prefix: string) => ({
  key: Buffer.from(prefix),
  range_end: Buffer.from(prefix.replace(/\/$/, '0')),
})

/** Long names fill several pages with a few dozen users or roles. */
const accountName = (position: number) => `account-${position}-${'n'.repeat(position * 3)}`

export class AuthRequests {
  /** etcd does not return passwords, so they are recorded when it acknowledges them. */
  readonly #passwords = new Map<string, string | undefined>()

  /** Creates root, a user who may write one prefix, and `accountCount` other users and roles. */
  setup(accountCount: number): Request[] {
    const accounts = Array.from({ length: accountCount }, (_, position) => accountName(position))
    return [
      ...['root', 'writer'].flatMap((name) => [
        this.#addUser(name, passwords[0]),
        addRole(name),
        this.#changeUser(name, ({ auth }) => auth.userGrantRole({ user: name, role: name })),
      ]),
      grantPermission('writer', { prefix: '/app/', permType: Permission_Type.READWRITE }),
      ...accounts.flatMap((name) => [this.#addUser(name), addRole(name)]),
    ]
  }

  random(choices: Choices, state: State): Request {
    const name = accountName(choices.below(4))
    const role = accountName(choices.below(4))
    const user = choices.pick([name, 'writer'])
    const prefix = choices.pick(prefixes)
    const permType = choices.pick(Object.values(Permission_Type))
    const password = choices.pick(passwords)
    return choices.pick<Request>([
      this.#passwords.get(name) ? this.#setPassword(name, password) : this.#addUser(name, password),
      this.#changeUser(user, ({ auth }) => auth.userGrantRole({ user, role })),
      this.#changeUser(user, ({ auth }) => auth.userRevokeRole({ name: user, role })),
      this.#deleteUser(name),
      addRole(role),
      grantPermission(role, { prefix, permType }),
      grantPermission('writer', { prefix, permType }),
      changeRole('writer', ({ auth }) =>
        auth.roleRevokePermission({ role: 'writer', ...prefixRange(prefix) }),
      ),
      this.#deleteRole(role, state),
    ])
  }

  #addUser(name: string, password?: string): Request {
    return this.#changeUser(name, async ({ auth }) => {
      await auth.userAdd({ name, password: password ?? '', options: { no_password: !password } })
      this.#passwords.set(name, password)
    })
  }

  #setPassword(name: string, password: string): Request {
    return this.#changeUser(name, async ({ auth }) => {
      await auth.userChangePassword({ name, password })
      this.#passwords.set(name, password)
    })
  }

  #deleteUser(name: string): Request {
    return {
      send: ({ auth }) => auth.userDelete({ name }).then(() => this.#passwords.delete(name)),
      observe: () => [[`user ${name}`, undefined]],
    }
  }

  #deleteRole(role: string, { settings }: State): Request {
    const users = [...this.#passwords.keys()]
    const holders = users.filter((name) => settings.get(`user ${name}`)?.includes(role))
    return {
      send: ({ auth }) => auth.roleDelete({ role }),
      observe: async (root) => [
        [`role ${role}`, undefined],
        ...(await this.#readUsers(root, holders)),
      ],
    }
  }

  #changeUser(name: string, send: Request['send']): Request {
    return { send, observe: (root) => this.#readUsers(root, [name]) }
  }

  async #readUsers({ auth }: Connection, names: readonly string[]): Promise<SettingChanges> {
    const changes: SettingChanges = []
    for (const name of names) {
      const { roles } = await auth.userGet({ name })
      changes.push([`user ${name}`, describeUser(roles, this.#passwords.get(name))])
    }
    return changes
  }
}

const changeRole = (role: string, send: Request['send']): Request => ({
  send,
  observe: async ({ auth }) => [
    [`role ${role}`, describeRole((await auth.roleGet({ role })).perm)],
  ],
})

/** The role is not read back, because etcd reports a permission for root that it does not store. */
const addRole = (name: string): Request => ({
  send: ({ auth }) => auth.roleAdd({ name }),
  observe: () => [[`role ${name}`, describeRole([])]],
})

function grantPermission(name: string, grant: { prefix: string; permType: Permission_Type }) {
  const perm = { permType: grant.permType, ...prefixRange(grant.prefix) }
  return changeRole(name, ({ auth }) => auth.roleGrantPermission({ name, perm }))
}

export const toggleAuthentication = ({ settings }: State): Request =>
  settings.has('authentication')
    ? { send: ({ auth }) => auth.authDisable(), setsAuthentication: false }
    : { send: ({ auth }) => auth.authEnable(), setsAuthentication: true }
