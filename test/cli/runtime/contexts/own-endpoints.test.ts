// These tests cover a named context together with --endpoints: what it supplies to its own
// endpoints, and the commands that tsctl prints for one member.

import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { withRouteNotes } from '../../../../src/cli/advice/route-notes.js'
import { parseCommandLine } from '../../../../src/cli/command-line/arguments/parse.js'
import { globalFlags } from '../../../../src/cli/command-line/flags/global-flags.js'
import { resolveSettings } from '../../../../src/cli/command-line/flags/settings.js'
import { loadCurrentContext } from '../../../../src/cli/runtime/contexts/current.js'
import {
  formatCommandAtEndpoint,
  formatSuggestedCommand,
} from '../../../../src/cli/runtime/suggested/suggested-command.js'
import { run } from '../../../support/cli/run.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'
import { isWindows } from '../../../support/programs/other-systems.js'

const cacert = tlsFixture('ca.crt')
const proxyUrl = 'socks5://me:pw@bastion:1080'
const [own, other] = ['https://m2:2379', 'https://10.0.0.2:2379']

let contexts: Awaited<ReturnType<typeof withContexts>>
beforeAll(async () => {
  contexts = await withContexts()
  const flags = `--endpoints https://m1:2379,${own} --user root:secret --proxy-url ${proxyUrl}`
  await run([...`context set prod ${flags} -w json`.split(' '), '--cacert', cacert], contexts)
  await run(['context', 'set', 'public', '--endpoints', own], contexts)
})
afterAll(() => contexts[Symbol.dispose]())

type Env = Record<string, string>

/** The quotation mark of a printed command, which is for PowerShell on Windows. */
const quote = isWindows ? '"' : "'"
const argPattern = new RegExp(`${quote}[^${quote}]*${quote}|\\S+`, 'g')

async function resolve(line: string, variables: Env = {}) {
  const args = (line.match(argPattern) ?? []).map((arg) => arg.replaceAll(quote, ''))
  const env = { ...contexts.env, ...variables }
  const parsed = parseCommandLine(args, globalFlags)
  const context = await loadCurrentContext({ parsed, env, program: 'tsctl' })
  return { settings: resolveSettings({ parsed, env }, context), env }
}

async function accessOf(line: string, env?: Env) {
  const { cacert, user, password, proxyUrl } = (await resolve(line, env)).settings.options
  return { cacert, user: user.name, password: password.reveal(), proxyUrl: proxyUrl.reveal() }
}

const supplied = { cacert, user: 'root', password: 'secret', proxyUrl }
const nothing = { cacert: undefined, user: '', password: '', proxyUrl: '' }

test.for<[flags: string, env: Env, expected: object]>([
  [`--endpoints ${own}`, {}, supplied],
  [`--endpoints m2:2379,https://m1:2379/`, {}, supplied],
  [`--endpoints ${own} --proxy-url=`, {}, { ...supplied, proxyUrl: '' }],
  [`--endpoints ${own}`, { ETCDCTL_CACERT: 'x' }, { ...supplied, cacert: 'x' }],
  [`--endpoints ${own}`, { ETCDCTL_USER: 'eve' }, { ...supplied, user: 'eve', password: '' }],
  [`--endpoints ${other}`, {}, nothing],
  [`--endpoints ${own},${other}`, {}, nothing],
  ['--endpoints http://m2:2379', {}, nothing],
  [`--endpoints ${own}`, { ETCDCTL_DISCOVERY_SRV: 'example.test' }, nothing],
])('--context prod %s with %j', async ([flags, env, expected]) => {
  expect(await accessOf(`--context prod ${flags}`, env)).toEqual(expected)
})

test('the other fields of the context do not apply', async () => {
  const { options } = (await resolve(`--context prod --endpoints ${own}`)).settings
  expect(options).toMatchObject({ writeOut: 'simple', endpoints: [own] })
})

test('an endpoint without a scheme keeps TLS', async () => {
  const { options } = (await resolve('--context public --endpoints m2:2379')).settings
  expect(options.insecureTransport).toBe(false)
})

test("a second cluster's URL gets nothing from the context", async () => {
  const argv = ['--context', 'prod', '--endpoints', own, 'get', 'k', '--from', other]
  const { dialled } = await run(argv, contexts)
  expect(dialled).toMatchObject([
    { endpoints: [other], user: undefined, proxy: undefined, tls: { cacert: undefined } },
  ])
})

test('the explanation of a failure says what --endpoints has turned off', async () => {
  const noteFor = async (symptom: 'unknownAuthority' | 'noSpace', endpoint: string) => {
    const ctx = await resolve(`--context prod --endpoints ${endpoint}`)
    return withRouteNotes({ symptom, facts: {} }, ctx).facts.note
  }
  expect(await noteFor('unknownAuthority', other)).toMatch(
    /^--endpoints turned off the TLS settings, the login and the proxy of the context prod, /,
  )
  expect(await noteFor('unknownAuthority', own)).toBeUndefined()
  expect(await noteFor('noSpace', other)).toBeUndefined()
})

describe('a printed command for one member has the settings of the running command', () => {
  const otherCluster = {
    ETCDCTL_ENDPOINTS: 'elsewhere:2379',
    ETCDCTL_CACERT: 'elsewhere.crt',
    ETCDCTL_USER: 'eve',
    ETCDCTL_PASSWORD: 'other',
    ETCDCTL_PROXY_URL: 'http://elsewhere:3128',
  }
  // A printed command has no password, so it prompts for one that the context does not supply.
  const prompting = { ...supplied, password: '' }

  test.for<[line: string, endpoint: string, env: Env, expected: object]>([
    ['--context prod', own, {}, supplied],
    ['--context prod', other, {}, prompting],
    [`--context prod --endpoints ${own}`, own, {}, supplied],
    [`--context prod --endpoints ${own}`, other, {}, prompting],
    ['--context prod', own, otherCluster, prompting],
    ['--context prod', other, otherCluster, prompting],
  ])('%s, for %s (%#)', async ([line, endpoint, env, expected]) => {
    const ctx = await resolve(line, env)
    for (const command of [
      formatSuggestedCommand([], ctx, { endpoints: [endpoint] }),
      formatCommandAtEndpoint(endpoint, ctx),
    ]) {
      expect(command).not.toMatch(/secret|:pw/)
      const isWholeContext = command === 'tsctl --context prod'
      expect(await accessOf(command, env), command).toEqual(isWholeContext ? supplied : expected)
      expect((await resolve(command, env)).settings.options.endpoints).toContain(endpoint)
    }
  })
})
