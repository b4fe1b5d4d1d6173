// Tests the choice of a manifest's API version, and the conversions from beta versions.
import { describe, expect, test } from 'vitest'
import type { JsonObject } from '../../../../src/data/kubernetes/json.js'
import { toServedManifest } from '../../../../src/data/kubernetes/manifest/served-version.js'

function convert(type: string, fields: JsonObject, served?: string[], definition?: JsonObject) {
  const [apiVersion = '', kind = ''] = type.split(' ')
  const apiVersions = served && new Set(served)
  return toServedManifest({ apiVersion, kind, ...fields }, { apiVersions, definition })
}

const definitionType = 'apiextensions.k8s.io/v1beta1 CustomResourceDefinition'
const schema = { openAPIV3Schema: { type: 'object' } }
const budgetLabel = 'pdb.kubernetes.io/deprecated-v1beta1-empty-selector-match'
const budget = (operator?: string) => ({
  spec: { selector: operator ? { matchExpressions: [{ key: budgetLabel, operator }] } : {} },
})
const claim = (request: JsonObject) => ({
  spec: { devices: { requests: [{ name: 'a', ...request }] } },
})
const rules = (path: JsonObject) => [{ http: { paths: [path] } }]

describe('a conversion to the stable version', () => {
  test('moves the shared fields of a definition into each version', () => {
    const shared = { subresources: { status: {} }, selectableFields: [{ jsonPath: '.a' }] }
    const webhook = { conversionReviewVersions: ['v1'] }
    const spec = {
      ...shared,
      version: 'v1',
      validation: schema,
      preserveUnknownFields: false,
      versions: [{ name: 'v1', additionalPrinterColumns: [{ JSONPath: '.a' }] }, { name: 'v2' }],
      conversion: { strategy: 'Webhook', webhookClientConfig: { url: 'u' }, ...webhook },
    }
    expect(convert(definitionType, { spec }).manifest.spec).toEqual({
      versions: [
        { name: 'v1', schema, ...shared, additionalPrinterColumns: [{ jsonPath: '.a' }] },
        { name: 'v2', schema, ...shared },
      ],
      conversion: { strategy: 'Webhook', webhook: { clientConfig: { url: 'u' }, ...webhook } },
    })
  })

  test.each<[string, JsonObject, JsonObject]>([
    ['policy/v1beta1 PodDisruptionBudget', budget(), budget('Exists')],
    ['policy/v1beta1 PodDisruptionBudget', budget('DoesNotExist'), budget()],
    [
      'extensions/v1beta1 Ingress',
      {
        spec: {
          backend: { serviceName: 'a', servicePort: 80 },
          rules: rules({ backend: { serviceName: 'b', servicePort: 'http' } }),
        },
      },
      {
        spec: {
          defaultBackend: { service: { name: 'a', port: { number: 80 } } },
          rules: rules({
            backend: { service: { name: 'b', port: { name: 'http' } } },
            pathType: 'ImplementationSpecific',
          }),
        },
      },
    ],
    [
      'discovery.k8s.io/v1beta1 EndpointSlice',
      { endpoints: [{ nodeName: 'n', topology: { 'topology.kubernetes.io/zone': 'z' } }] },
      { endpoints: [{ nodeName: 'n', zone: 'z' }] },
    ],
    [
      'resource.k8s.io/v1beta1 ResourceClaim',
      claim({ count: 2 }),
      claim({ exactly: { count: 2 } }),
    ],
    ['resource.k8s.io/v1beta2 ResourceClaim', claim({ exactly: {} }), claim({ exactly: {} })],
    [
      'flowcontrol.apiserver.k8s.io/v1beta2 PriorityLevelConfiguration',
      { spec: { limited: { assuredConcurrencyShares: 5 } } },
      { spec: { limited: { nominalConcurrencyShares: 5 } } },
    ],
    ['batch/v1beta1 CronJob', { spec: { schedule: '@daily' } }, { spec: { schedule: '@daily' } }],
  ])('changes the fields of %s', (type, stored, expected) => {
    const { apiVersion, kind: _, ...fields } = convert(type, stored).manifest
    expect([apiVersion, fields]).toEqual([expect.stringMatching(/\/v1$/), expected])
  })

  test.each<[string, JsonObject, string]>([
    [definitionType, { validation: schema, preserveUnknownFields: true }, 'preserveUnknownFields'],
    [definitionType, { versions: [{ name: 'v1' }] }, 'a schema for each version'],
    ['resource.k8s.io/v1beta1 ResourceSlice', { devices: [{ basic: {} }] }, 'spec.devices.basic'],
  ])('is refused for %s with %j', (type, spec, reason) => {
    const { manifest, problem } = convert(type, { spec })
    expect([manifest.spec, problem]).toEqual([spec, expect.stringContaining(reason)])
  })
})

test.each([
  ['the stable version may lack the kind', ['v1', 'v1beta1'], 'v1beta1', 'v1beta1'],
  ['a client has used the stable version', ['v1', 'v1beta1'], 'v1', 'v1'],
  ['the stored version is not served', ['v1'], 'v1beta1', 'v1'],
])('chooses the version if %s', (_name, served, used, expected) => {
  const metadata = { managedFields: [{ apiVersion: `batch/${used}` }] }
  const apiVersions = served.map((version) => `batch/${version}`)
  const { manifest } = convert('batch/v1beta1 CronJob', { metadata }, apiVersions)
  expect(manifest.apiVersion).toBe(`batch/${expected}`)
})

test.each([
  ['None', 'a.com/v2', undefined],
  ['Webhook', 'a.com/v1', expect.stringContaining('webhook')],
])(
  'a custom resource in a retired version, with the conversion %s',
  (strategy, version, reason) => {
    const versions = [
      { name: 'v1', served: false },
      { name: 'v2', served: true },
    ]
    const definition = { spec: { versions, conversion: { strategy } } }
    const { manifest, problem } = convert('a.com/v1 Gizmo', {}, undefined, definition)
    expect([manifest.apiVersion, problem]).toEqual([version, reason])
  },
)
