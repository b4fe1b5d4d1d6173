// Tests which server and addressing style apply when both the flags and a URL name one.
import { expect, test } from 'vitest'
import { bucketOptions } from '../../../../src/cli/runtime/sources/buckets.js'
import { formatServerQuery, parseS3Location } from '../../../../src/data/s3/location.js'

const current = { endpoint: 'https://current', isVirtualHosted: false }
const other = { endpoint: 'https://other', isVirtualHosted: true }
const globals = {
  s3Endpoint: current.endpoint,
  s3VirtualHosted: false,
  s3Sse: '',
  s3KmsKey: '',
} as const

test.each([
  [[], other],
  [['s3-endpoint'], current],
  [['s3-virtual-hosted'], { ...other, isVirtualHosted: false }],
])("another context's backup, with the explicit flags %j, is at %o", (flags, expected) => {
  const location = parseS3Location(`s3://backups/prod${formatServerQuery(other)}@14:05`)
  expect(location?.objectName).toBe('prod@14:05')
  const explicitFlags = new Set<string>(flags)
  expect(bucketOptions({ globals, explicitFlags }, location?.endpoint)).toEqual(expected)
})
