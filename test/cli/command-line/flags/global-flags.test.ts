// The defaults of global flags are stored as parsed values, so that they need not be parsed on
// every run. These tests check that they match the defaults shown in the help.
import { expect, test } from 'vitest'
import { globalFlags } from '../../../../src/cli/command-line/flags/global-flags.js'

const flagsWithDefault = globalFlags.filter(({ defaultText }) => defaultText !== '')

test.each(flagsWithDefault)('the default of --$name equals its parsed default text', (flag) => {
  expect(flag.default).toEqual(flag.parse(flag.defaultText, undefined))
})

test('flags without a default are empty, or undefined if they name a file', () => {
  const others = globalFlags.filter((flag) => !flagsWithDefault.includes(flag))
  const initial = Object.fromEntries(others.map((flag) => [flag.key, flag.default]))
  const files = { cert: undefined, key: undefined, cacert: undefined }
  expect(initial).toEqual({
    ...files,
    user: '',
    password: '',
    authJwtToken: '',
    discoverySrv: '',
    discoverySrvName: '',
    columns: [],
    s3Endpoint: '',
    s3Sse: '',
    tlsServerName: '',
    proxyUrl: '',
    s3KmsKey: '',
    context: '',
  })
})
