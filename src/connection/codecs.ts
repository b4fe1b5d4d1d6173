// This module finds the codecs of etcd's unary RPCs, and derives the types of the service clients
// from them. Most commands use only the KV service, so the other services are loaded lazily.
//
// A module that nearly every command loads must import a codec from the file of its service, such
// as `gen/rpc_kv.ts`. An import from `gen/rpc.ts` would load the codecs of all services.
import type { DeepPartial } from '../protocol/etcd/gen/rpc.js'
import type { authCodecs } from './codecs/auth.js'
import type { clusterCodecs } from './codecs/cluster.js'
import { kvCodecs } from './codecs/kv.js'
import type { leaseCodecs } from './codecs/lease.js'
import type { maintenanceCodecs } from './codecs/maintenance.js'
import type { MethodCodec, ServiceCodecs } from './codecs/method-codec.js'
import type { CallOptions } from './contracts/calls.js'

const loaders: Readonly<Record<string, () => Promise<ServiceCodecs>>> = {
  Auth: async () => (await import('./codecs/auth.js')).authCodecs,
  Cluster: async () => (await import('./codecs/cluster.js')).clusterCodecs,
  Lease: async () => (await import('./codecs/lease.js')).leaseCodecs,
  Maintenance: async () => (await import('./codecs/maintenance.js')).maintenanceCodecs,
}

const loadedServices = new Map<string, ServiceCodecs>([['KV', kvCodecs]])

/** Returns the codec of a method, or undefined if its service has not been loaded. */
export const findMethodCodec = (service: string, method: string): MethodCodec | undefined =>
  loadedServices.get(service)?.[method]

export async function loadMethodCodec(service: string, method: string): Promise<MethodCodec> {
  const codecs = await loaders[service]?.()
  if (codecs !== undefined) loadedServices.set(service, codecs)
  const codec = findMethodCodec(service, method)
  if (codec === undefined)
    throw new Error(`internal error: etcd has no unary RPC ${service}.${method}`)
  return codec
}

/**
 * A service client typed with the messages of etcd 3.7. At run time it is the etcd3 package's RPC
 * client, whose own type declarations cover only etcd 3.4. A method whose request has no fields
 * takes no request argument.
 */
type ServiceClient<Codecs> = { readonly [Method in keyof Codecs]: UnaryMethod<Codecs[Method]> }

type UnaryMethod<Codec> =
  Codec extends MethodCodec<infer Request, infer Response>
    ? keyof Request extends never
      ? (options?: CallOptions) => Promise<Response>
      : (request: DeepPartial<Request>, options?: CallOptions) => Promise<Response>
    : never

export type KvClient = ServiceClient<typeof kvCodecs>
export type LeaseClient = ServiceClient<typeof leaseCodecs>
export type ClusterClient = ServiceClient<typeof clusterCodecs>
export type MaintenanceClient = ServiceClient<typeof maintenanceCodecs>
export type AuthClient = ServiceClient<typeof authCodecs>
