// This module adds to an observation what the command's settings contribute to it: a proxy that is
// used or ignored, the settings of a context that --endpoints has turned off, or a token or an
// empty password because of which --user had no effect.

import type { DiagnosisStep, Observation } from '../../connection/diagnosis/diagnosis.js'
import { diagnosisTable } from '../../connection/diagnosis/diagnosis.js'
import { withProxyNote } from '../../connection/diagnosis/etcdctl-proxy.js'
import { parseProxyUrl } from '../../connection/proxy/proxy-url.js'
import type { CommandContext } from '../command.js'
import type { Settings } from '../command-line/flags/global-flags.js'
import { describeOrigin, loginKeys, tlsKeys } from '../command-line/flags/settings.js'
import { userNameOf } from '../runtime/cluster/connect-options.js'
import type { ClusterSettings } from '../runtime/suggested/cluster-args.js'

export function withRouteNotes(
  observation: Observation,
  { settings, env, isPasswordMissing }: ClusterSettings & Pick<CommandContext, 'isPasswordMissing'>,
): Observation {
  const { symptom, facts } = observation
  const { step } = diagnosisTable[symptom]
  const isDenied = step === 'login' || step === 'permissions'
  if (isDenied && !settings.options.authJwtToken.isEmpty) {
    const isIgnored =
      describeOrigin('user', settings) === '--user' && !settings.options.user.isEmpty
    const token = describeOrigin('authJwtToken', settings)
    const note = `--user was ignored, because ${token} takes precedence; remove the token to log in`
    if (isIgnored) return { ...observation, facts: { ...facts, user: '', note } }
  }
  const isUserRefused = step === 'permissions' || symptom === 'certificateWithoutUser'
  const note =
    isUserRefused && isPasswordMissing()
      ? describeMissingPassword(settings)
      : describeUnusedContext(step, settings)
  if (note !== undefined) return { ...observation, facts: { ...facts, note } }
  const proxy = parseProxyUrl(settings.options.proxyUrl)
  if (proxy === undefined) return withProxyNote(observation, env)
  if (symptom !== 'noAnswer') return observation
  return { ...observation, symptom: 'noAnswerThroughProxy', facts: { ...facts, proxy: proxy.name } }
}

function describeMissingPassword({ options }: Settings): string {
  const user = userNameOf(options)
  const how = options.cert ? 'as the user of the client certificate' : 'without a login'
  return (
    `the password of user ${user} is missing or empty, so the request ran ${how}; ` +
    `give the password to run it as ${user}`
  )
}

/** The groups of settings that a context supplies, with the steps that may fail without them. */
const accessGroups = [
  { name: 'the TLS settings', keys: tlsKeys, steps: ['tls', 'http2', 'login', 'permissions'] },
  { name: 'the login', keys: loginKeys, steps: ['login', 'permissions'] },
  { name: 'the proxy', keys: ['proxyUrl'], steps: ['name', 'address', 'tcp'] },
] as const

/** Returns a note if `step` may have failed because the named context does not apply. */
function describeUnusedContext(step: DiagnosisStep, settings: Settings): string | undefined {
  const { all, options, context, guardContext } = settings
  if (context !== undefined || guardContext === undefined) return undefined
  if (guardContext.overridesFor(options) !== undefined) return undefined
  const unusedKeys = all
    .filter(({ flag, origin }) => origin === 'default' && flag.key in guardContext.values)
    .map(({ flag }) => flag.key)
  const unused = accessGroups.filter(({ keys }) => keys.some((key) => unusedKeys.includes(key)))
  if (!unused.some(({ steps }) => steps.some((it) => it === step))) return undefined
  const names = unused
    .map(({ name }) => name)
    .join(', ')
    .replace(/, (?!.*,)/, ' and ')
  const origin = describeOrigin(options.discoverySrv ? 'discoverySrv' : 'endpoints', settings)
  return (
    `${origin} turned off ${names} of the context ${guardContext.name}, ` +
    'because it selects an endpoint that the context does not list'
  )
}
