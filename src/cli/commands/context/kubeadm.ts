// kubeadm.ts: what kubeadm left on a control plane about its etcd, as the fields of a context:
//
//     /etc/kubernetes/pki/etcd/       ca.crt, and a certificate that may ask for health
//     /etc/kubernetes/manifests/      etcd.yaml: where the member listens, where its files are;
//                                     kube-apiserver.yaml: all there is of an etcd elsewhere
//
// Any will do. Manifests name files as the pod sees them; its volumes say where they are.
import path from 'node:path'
import { parse } from 'yaml'
import type { Files } from '../../../platform/files.js'
import { UsageError } from '../../framework/context.js'
import type { Fields } from '../../framework/contexts/edit.js'
import { list } from '../../framework/values.js'

export const kubeadmFolder = '/etc/kubernetes/pki/etcd'

const defaultEndpoint = 'https://127.0.0.1:2379'

/** `place` is the folder of certificates, that of kubeadm, that of manifests, or a manifest. */
export async function kubeadmFields(place: string, files: Files): Promise<Fields> {
  const from = path.resolve(place)
  const stat = await files.stat(from)
  if (stat !== undefined && !stat.isDirectory) return fromManifest(from, files)
  for (const folder of [from, path.join(from, 'pki', 'etcd'), path.join(from, 'etcd')]) {
    if (!(await files.exists(path.join(folder, 'ca.crt')))) continue
    const pair = await clientPair(folder, files)
    if (pair === undefined) continue
    const manifests = path.join(folder, '..', '..', 'manifests')
    const manifest = await firstThere([manifests], files)
    // Without its own pod etcd runs elsewhere, and takes other certificates.
    if (manifest?.endsWith(clientPod)) return fromManifest(manifest, files)
    const endpoints =
      manifest === undefined ? [defaultEndpoint] : (await readPod(manifest, files)).endpoints
    return { endpoints, cacert: path.join(folder, 'ca.crt'), ...pair }
  }
  const folders = ['.', 'manifests', '../manifests', '../../manifests']
  const manifest = await firstThere(
    folders.map((folder) => path.join(from, folder)),
    files,
  )
  if (manifest !== undefined) return fromManifest(manifest, files)
  if (stat === undefined) throw new UsageError(`${place} is not there`, 1)
  const wanted = `no ca.crt with a client certificate beside it, no ${ownPod} and no ${clientPod}`
  throw new UsageError(`${place} has ${wanted}: is this a control plane of kubeadm?`, 1)
}

const ownPod = 'etcd.yaml'
const clientPod = 'kube-apiserver.yaml'

async function firstThere(folders: readonly string[], files: Files): Promise<string | undefined> {
  for (const name of [ownPod, clientPod]) {
    for (const folder of folders) {
      const manifest = path.join(folder, name)
      if (await files.exists(manifest)) return manifest
    }
  }
  return undefined
}

/** The first may only ask; the server's own serves as a client's, too. */
async function clientPair(folder: string, files: Files): Promise<Fields | undefined> {
  for (const name of ['healthcheck-client', 'server', 'peer']) {
    const [cert, key] = [path.join(folder, `${name}.crt`), path.join(folder, `${name}.key`)]
    if ((await files.exists(cert)) && (await files.exists(key))) return { cert, key }
  }
  return undefined
}

async function fromManifest(manifest: string, files: Files): Promise<Fields> {
  const { endpoints, files: named, isClient } = await readPod(manifest, files)
  const { cacert } = named
  const pair = !isClient && cacert && (await clientPair(path.dirname(cacert), files))
  return { endpoints, ...named, ...pair }
}

interface Pod {
  readonly endpoints: readonly string[]
  /** On this machine. */
  readonly files: Readonly<Record<'cacert' | 'cert' | 'key', string | undefined>>
  /** The API server's, whose files are those of a client. */
  readonly isClient: boolean
}

async function readPod(manifest: string, files: Files): Promise<Pod> {
  const { containers, volumes } = specOf(await parsed(manifest, files))
  const running = (program: string): Container | undefined =>
    containers.find(({ words }) => path.basename(words[0] ?? '') === program)
  const etcd = running('etcd')
  const container = etcd ?? running('kube-apiserver')
  if (container === undefined) {
    throw new UsageError(`${manifest} is not a pod that runs etcd or kube-apiserver`, 1)
  }
  const flags = new Map(
    container.words.flatMap((word) => {
      const [, name, value] = /^--?([^=]+)=(.*)$/s.exec(word) ?? []
      return name === undefined ? [] : [[name, value ?? ''] as const]
    }),
  )
  const onMachine = (flag: string): string | undefined => {
    const file = flags.get(flag)
    const mount = container.mounts.find(({ at }) => file === at || file?.startsWith(`${at}/`))
    const folder = mount && volumes.get(mount.name)
    return mount && folder && file ? path.join(folder, file.slice(mount.at.length)) : file
  }
  const isClient = etcd === undefined
  return {
    isClient,
    endpoints: isClient ? list(flags.get('etcd-servers') ?? defaultEndpoint) : ownUrls(flags),
    files: {
      cacert: onMachine(isClient ? 'etcd-cafile' : 'trusted-ca-file'),
      cert: onMachine(isClient ? 'etcd-certfile' : 'cert-file'),
      key: onMachine(isClient ? 'etcd-keyfile' : 'key-file'),
    },
  }
}

/** This machine first: the others are the same member by other ways. */
function ownUrls(flags: ReadonlyMap<string, string>): readonly string[] {
  const urls = flags.get('listen-client-urls') ?? flags.get('advertise-client-urls') ?? ''
  const local = list(urls).filter((url) => /\/\/(127\.|localhost|\[::1\])/.test(url))
  return local.length > 0 ? local : urls === '' ? [defaultEndpoint] : list(urls)
}

async function parsed(manifest: string, files: Files): Promise<unknown> {
  try {
    return parse((await files.readFile(manifest)).toString())
  } catch (error) {
    const [line] = String(error instanceof Error ? error.message : error).split('\n')
    throw new UsageError(`${manifest} cannot be read: ${line}`, 1)
  }
}

interface Container {
  readonly words: readonly string[]
  readonly mounts: readonly { readonly name: string; readonly at: string }[]
}

/** What is needed of a pod, whatever else stands where. */
function specOf(pod: unknown) {
  const spec = field(pod, 'spec')
  const containers = items(field(spec, 'containers')).map(
    (container): Container => ({
      words: [...items(field(container, 'command')), ...items(field(container, 'args'))].map(
        String,
      ),
      mounts: items(field(container, 'volumeMounts')).map((mount) => ({
        name: String(field(mount, 'name')),
        at: String(field(mount, 'mountPath')).replace(/\/$/, ''),
      })),
    }),
  )
  const volumes = new Map(
    items(field(spec, 'volumes')).map((volume) => {
      return [String(field(volume, 'name')), field(field(volume, 'hostPath'), 'path')] as const
    }),
  )
  return {
    containers,
    volumes: { get: (name: string) => textOrNothing(volumes.get(name)) },
  }
}

const textOrNothing = (value: unknown): string | undefined =>
  typeof value === 'string' ? value : undefined

const field = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null
    ? Object.entries(value).find(([key]) => key === name)?.[1]
    : undefined

const items = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [])
