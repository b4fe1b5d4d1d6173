// This module reads the passwords that an access file refers to with `passwordFrom`.
import { absolutePath } from '../../platform/files/absolute-path.js'
import type { Files } from '../../platform/files/files.js'
import { Secret } from '../../platform/secret.js'
import { systemErrorText } from '../../platform/system-error.js'
import { passwordBytesMax } from '../../storage/auth/bcrypt.js'
import { decodeTextFile } from '../documents/file-text.js'
import type { AccessFile, PasswordSource } from './access-file.js'
import { type AccessChange, lineError } from './access-plan.js'

export interface PasswordDeps {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly files: Pick<Files, 'readFile'>
  /** The folder that a relative path starts from, which is that of the access file. */
  readonly folder: string
}

/** Returns the users whose passwords `changes` set. */
export const usersNeedingPasswords = (changes: readonly AccessChange[]): string[] =>
  changes.flatMap((change) =>
    change.kind === 'setPassword' || ('hasPassword' in change && change.hasPassword)
      ? [change.user]
      : [],
  )

/**
 * Returns the passwords of those of `users` that have `passwordFrom`. No other password is read, so
 * a plan can be made without the secrets.
 * @throws InputError
 */
export async function readPasswords(
  file: AccessFile,
  users: Iterable<string>,
  deps: PasswordDeps,
): Promise<Map<string, Secret>> {
  const passwords = new Map<string, Secret>()
  for (const user of users) {
    const source = file.users?.get(user)?.login
    if (typeof source !== 'object') continue
    const location = source.kind === 'env' ? describeVariable(source.name, deps) : source.name
    const sourceError = (problem: string): Error =>
      lineError(file, source.line, `no usable password for user ${user}: ${location} ${problem}`)
    const password = await readSource(source, deps).catch((error: Error) => {
      throw sourceError(`cannot be read: ${systemErrorText(error) ?? error.message}`)
    })
    if (password === undefined) throw sourceError('is not set')
    if (password === '') throw sourceError('is empty')
    if (/[\r\n]/.test(password)) throw sourceError('contains a line break')
    if (Buffer.byteLength(password) > passwordBytesMax)
      throw sourceError(`is longer than the ${passwordBytesMax} bytes that etcd can check`)
    passwords.set(user, new Secret(password))
  }
  return passwords
}

/** An unusual name that is not set may be a password that a template has expanded. */
const describeVariable = (name: string, { env }: PasswordDeps): string =>
  Object.hasOwn(env, name) || /^[A-Z_][A-Z\d_]*$/.test(name)
    ? `the variable ${name}`
    : 'the variable that passwordFrom names'

async function readSource(
  { kind, name }: PasswordSource,
  { env, files, folder }: PasswordDeps,
): Promise<string | undefined> {
  if (kind === 'env') return Object.hasOwn(env, name) ? env[name] : undefined
  const content = await files.readFile(absolutePath(folder, name))
  return decodeTextFile(content, name).replace(/\r?\n$/, '')
}
