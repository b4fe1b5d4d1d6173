// This module converts the manifest of a built-in kind from an alpha or beta version to a later
// one, as the API server does when it reads the object. Most kinds keep their fields. The kinds of
// `convertersByKind` are those for which Kubernetes has a conversion of its own.
//
// The conversions follow the source of Kubernetes 1.17 to 1.37. For a new release, look for new
// functions in its `pkg/apis/*/v1{alpha,beta}*/conversion.go`.

import { InvalidDataError } from '../../../platform/operating-error.js'
import { ownValue } from '../../../platform/own-value.js'
import {
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  objectsAt,
  omit,
  stringAt,
  updateAt,
  updateItemsAt,
} from '../json.js'
import { definitionKind, groupKindOf } from '../kinds.js'
import { findMessageNumber, messageFields } from '../schema.js'

export const isPrerelease = (apiVersion: string): boolean => /\d(alpha|beta)\d+$/.test(apiVersion)

/** Throws InvalidDataError with the reason if `apiVersion` cannot express the object. */
export function convertManifest(manifest: JsonObject, apiVersion: string): JsonObject {
  if (manifest.apiVersion === apiVersion) return manifest
  const relabeled = { ...manifest, apiVersion }
  const convert = ownValue(convertersByKind, groupKindOf(relabeled))
  const converted = convert && !isPrerelease(apiVersion) ? convert(relabeled) : relabeled
  const message = findMessageNumber(apiVersion, String(manifest.kind))
  const field = message && findUnknownField(omit(converted, ['apiVersion', 'kind']), message)
  if (field) throw new InvalidDataError(`${apiVersion} has no field ${field}`)
  return converted
}

/** Returns the path of the first field of `value` that the schema's `type` lacks. */
function findUnknownField(value: Json, type: string): string | undefined {
  if (Array.isArray(value)) return value.map((item) => findUnknownField(item, type)).find(Boolean)
  if (!isJsonObject(value) || !/^\d/.test(type)) return undefined
  const fields = flattenFields(type)
  for (const [name, child] of Object.entries(value)) {
    const field = fields.find((candidate) => candidate.name === name)
    if (field === undefined) return name
    const children = field.container === 'map' && isJsonObject(child) ? Object.values(child) : child
    const path = findUnknownField(children, field.type)
    if (path !== undefined) return `${name}.${path}`
  }
  return undefined
}

const flattenFields = (message: string): ReturnType<typeof messageFields> =>
  messageFields(message).flatMap((field) => (field.name === '' ? flattenFields(field.type) : field))

const rename = (object: JsonObject, names: Readonly<Record<string, string>>): JsonObject =>
  Object.fromEntries(
    Object.entries(object).map(([name, value]) => [ownValue(names, name) ?? name, value]),
  )

const pick = (object: JsonObject, names: readonly string[]): JsonObject =>
  Object.fromEntries(Object.entries(object).filter(([name]) => names.includes(name)))

/** v1beta1 stores these fields above the versions if all versions have the same value. */
const sharedFields = ['validation', 'subresources', 'additionalPrinterColumns', 'selectableFields']

function convertDefinitionSpec(spec: JsonObject): JsonObject {
  if (spec.preserveUnknownFields === true) {
    const successor = 'x-kubernetes-preserve-unknown-fields in the schema'
    throw new InvalidDataError(`v1 requires ${successor} instead of spec.preserveUnknownFields`)
  }
  const shared = rename(pick(spec, sharedFields), { validation: 'schema' })
  const versions = objectsAt(spec, 'versions').map((version) =>
    updateItemsAt({ ...version, ...shared }, ['additionalPrinterColumns'], (column) =>
      rename(column, { JSONPath: 'jsonPath' }),
    ),
  )
  if (versions.some((version) => objectAt(version, 'schema', 'openAPIV3Schema') === undefined)) {
    throw new InvalidDataError('v1 requires a schema for each version')
  }
  const rest = omit(spec, [...sharedFields, 'version', 'preserveUnknownFields'])
  return updateAt({ ...rest, versions }, ['conversion'], ({ strategy = 'None', ...webhook }) =>
    strategy === 'Webhook'
      ? { strategy, webhook: rename(webhook, { webhookClientConfig: 'clientConfig' }) }
      : { strategy },
  )
}

function convertIngressSpec(spec: JsonObject): JsonObject {
  const convertBackend = (parent: JsonObject): JsonObject =>
    updateAt(parent, ['backend'], ({ serviceName: name, servicePort = 0, ...rest }) => {
      const port = typeof servicePort === 'string' ? { name: servicePort } : { number: servicePort }
      return name === undefined ? rest : { ...rest, service: { name, port } }
    })
  const withRules = updateItemsAt(spec, ['rules'], (rule) =>
    updateItemsAt(rule, ['http', 'paths'], (path) => ({
      pathType: 'ImplementationSpecific',
      ...convertBackend(path),
    })),
  )
  return rename(convertBackend(withRules), { backend: 'defaultBackend' })
}

/**
 * An empty selector selects no Pods in v1beta1, and all Pods in v1. Each version expresses the
 * other meaning with a label that no Pod has.
 */
function convertBudgetSelector(selector: JsonObject): JsonObject {
  const key = 'pdb.kubernetes.io/deprecated-v1beta1-empty-selector-match'
  if (Object.keys(selector).length === 0) return { matchExpressions: [{ key, operator: 'Exists' }] }
  const [first, ...others] = objectsAt(selector, 'matchExpressions')
  const isAlone = others.length === 0 && selector.matchLabels === undefined
  return isAlone && first?.key === key && first.operator === 'DoesNotExist' ? {} : selector
}

/** v1 ignores the other members of `topology` in a write. */
function convertEndpoint(endpoint: JsonObject): JsonObject {
  const zone = stringAt(endpoint, 'topology', 'topology.kubernetes.io/zone')
  return { ...(zone && { zone }), ...omit(endpoint, ['topology']) }
}

/** v1beta1 has the fields of `exactly` in the request itself. */
const convertClaimSpec = (spec: JsonObject): JsonObject =>
  updateItemsAt(spec, ['devices', 'requests'], (request) => {
    if ('exactly' in request) return request
    const kept = ['name', 'firstAvailable']
    const exactly = omit(request, kept)
    return { ...pick(request, kept), ...(!('firstAvailable' in request) && { exactly }) }
  })

function convertPriorityLevel(level: JsonObject): JsonObject {
  const marker = 'flowcontrol.k8s.io/v1beta3-preserve-zero-concurrency-shares'
  const unmarked = updateAt(level, ['metadata', 'annotations'], (fields) => omit(fields, [marker]))
  return updateAt(unmarked, ['spec', 'limited'], (limited) =>
    rename(limited, { assuredConcurrencyShares: 'nominalConcurrencyShares' }),
  )
}

/** The conversions to the stable version, by `groupKindOf`. */
const convertersByKind: Readonly<Record<string, (manifest: JsonObject) => JsonObject>> = {
  [definitionKind]: (definition) => updateAt(definition, ['spec'], convertDefinitionSpec),
  'Ingress.networking.k8s.io': (ingress) => updateAt(ingress, ['spec'], convertIngressSpec),
  'PodDisruptionBudget.policy': (budget) =>
    updateAt(budget, ['spec', 'selector'], convertBudgetSelector),
  'EndpointSlice.discovery.k8s.io': (slice) => updateItemsAt(slice, ['endpoints'], convertEndpoint),
  'ResourceClaim.resource.k8s.io': (claim) => updateAt(claim, ['spec'], convertClaimSpec),
  'ResourceClaimTemplate.resource.k8s.io': (template) =>
    updateAt(template, ['spec', 'spec'], convertClaimSpec),
  'PriorityLevelConfiguration.flowcontrol.apiserver.k8s.io': convertPriorityLevel,
}
