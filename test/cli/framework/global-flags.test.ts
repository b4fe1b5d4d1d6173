// The defaults of global flags stand in the list as values, so that no run has to read them.
import { expect, test } from 'vitest'
import { globalFlags } from '../../../src/cli/framework/global-flags.js'

const valued = globalFlags.filter(({ defaultText }) => defaultText !== '')

test.each(valued)('the default of --$name is what its text says', (flag) => {
  expect(flag.default).toEqual(flag.parse(flag.defaultText, undefined))
})

test('what has no default is empty, or absent where an empty name would be a file', () => {
  const others = globalFlags.filter((flag) => !valued.includes(flag))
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
    context: '',
  })
})
