// This module converts the global flags, or the environment variables that are set, to the context
// fields that `context set` saves.

import { absolutePath } from '../../../platform/files/absolute-path.js'
import { isPemText } from '../../../platform/pem-text.js'
import { Secret } from '../../../platform/secret.js'
import type { CommandLine, Environment } from '../../command.js'
import { camelCase } from '../../command-line/arguments/declaration.js'
import { parseLocalPath } from '../../command-line/arguments/flag-values.js'
import { fileKeys, type GlobalFlag } from '../../command-line/flags/global-flags.js'
import { formatFlagValue, parseEnvVariable } from '../../command-line/flags/settings.js'
import { UserArg } from '../../command-line/flags/user-arg.js'
import { absoluteEndpoint } from '../../runtime/cluster/absolute-endpoint.js'
import type { ContextFields } from '../../runtime/contexts/edit.js'
import { contextFlags } from '../../runtime/contexts/file.js'

export const fieldsFromFlags = ({ explicitFlags, values }: CommandLine): ContextFields =>
  collectFields((flag) => (explicitFlags.has(flag.name) ? values[flag.key] : undefined))

/** A token soon expires, so it is saved only if there is no user who can log in. */
export function fieldsFromEnv(env: Environment): ContextFields {
  const { ETCDCTL_USER: user, ETCDCTL_PASSWORD: password } = env
  const canLogIn = user && (password || new UserArg(user).password)
  return collectFields((flag) =>
    flag.key === 'authJwtToken' && canLogIn ? undefined : parseEnvVariable(flag, env),
  )
}

function collectFields(getValue: (flag: GlobalFlag) => unknown): ContextFields {
  const fields: Record<string, string | readonly string[] | undefined> = {}
  for (const flag of contextFlags) {
    const value = getValue(flag)
    if (value !== undefined) fields[camelCase(flag.name)] = toFieldValue(flag, value)
  }
  return replaceCredentials(fields)
}

/**
 * Converts a flag's value to its stored form. An empty value yields undefined, which removes the
 * field.
 */
function toFieldValue(flag: GlobalFlag, value: unknown): string | readonly string[] | undefined {
  if (flag.key === 'endpoints' && Array.isArray(value)) return value.map(absoluteEndpoint)
  if (Array.isArray(value)) return value.map(String)
  const text = value instanceof Secret ? value.reveal() : formatFlagValue(flag, value)
  if (text === '') return undefined
  const isFile = fileKeys.includes(flag.key)
  return isFile && !isPemText(text) ? absolutePath(parseLocalPath(text)) : text
}

/**
 * Clears the stored credentials that the new ones supersede, by setting their fields to undefined,
 * so that a new user or token is never combined with an old password. It also splits
 * `user:password` into two fields.
 */
function replaceCredentials(fields: ContextFields): ContextFields {
  const { user, password, authJwtToken: token } = fields
  const clearedCredentials = { user: undefined, password: undefined, passwordCommand: undefined }
  if (token !== undefined) return { ...fields, ...clearedCredentials }
  if (typeof user !== 'string') {
    return password === undefined ? fields : { ...fields, passwordCommand: undefined }
  }
  const { name, password: ownPassword } = new UserArg(user)
  const splitUser = !password && ownPassword && { user: name, password: ownPassword.reveal() }
  return { ...clearedCredentials, authJwtToken: undefined, ...fields, ...splitUser }
}
