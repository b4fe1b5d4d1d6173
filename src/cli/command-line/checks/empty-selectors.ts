// This module refuses an empty variable or flag that was meant to choose the cluster or the user,
// and has left that choice to something else.

import { UsageError } from '../../errors.js'
import { describeEmpty } from '../arguments/declaration.js'
import type { Settings } from '../flags/global-flags.js'
import type { SettingsInput } from '../flags/settings.js'

export function refuseEmptySelector(
  { parsed: { values }, env }: SettingsInput,
  { all, guardContext: context }: Settings,
): void {
  if (values.context === '' && !values.endpoints && !values.discoverySrv)
    throw new UsageError(`${describeEmpty('--context')} Name a context, or add --endpoints`)
  if (context === undefined) return
  const hasUser = all.some(
    (it) => it.origin === 'context' && /^(user|authJwtToken)$/.test(it.flag.key),
  )
  const decides = (name: string): string =>
    `the context ${context.name} would decide, because ${name}`
  if (hasUser && `${values.user}` === '')
    throw new UsageError(`${describeEmpty(decides('--user'))} Name a user, or remove the flag`)
  // A named context would override these variables anyway.
  if (context.isExplicit) return
  const variables = ['TSCTL_CONTEXT', 'ETCDCTL_ENDPOINTS', ...(hasUser ? ['ETCDCTL_USER'] : [])]
  const name = variables.find((it) => env[it] === '')
  if (name !== undefined)
    throw new UsageError(`${decides(name)} is empty; give it a value, or run \`unset ${name}\``)
}
