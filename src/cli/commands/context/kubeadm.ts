// This module derives the fields of a context from kubeadm's files on a control plane node:
//
//     /etc/kubernetes/pki/etcd/       ca.crt and a client certificate for health checks
//     /etc/kubernetes/manifests/      etcd.yaml: the member's URLs and certificate paths
//                                     kube-apiserver.yaml: the only source for an external etcd
//
// Any one of these is enough. Manifests contain paths inside the pod, which are mapped to host
// paths through the pod's volumes.
//
// RKE2's etcd.yaml, in /var/lib/rancher/rke2/agent/pod-manifests, has only --config-file. The URLs
// and certificate paths are then read from that file.

import path from 'node:path'
import { type Json, objectAt, objectsAt, stringAt, valueAt } from '../../../data/kubernetes/json.js'
import { errorMessage } from '../../../platform/error-message.js'
import { absolutePath } from '../../../platform/files/absolute-path.js'
import type { Files } from '../../../platform/files/files.js'
import { systemErrorText } from '../../../platform/system-error.js'
import { type CommandContext, UsageError } from '../../command.js'
import { parseCsvList, parseLocalPath } from '../../command-line/arguments/flag-values.js'
import { parseYamlSettings } from '../../command-line/flags/yaml-settings.js'
import type { ContextFields } from '../../runtime/contexts/edit.js'

type KubeadmDeps = Pick<CommandContext, 'files'>

/** The directory in which kubeadm stores etcd's certificates by default. */
export const kubeadmFolder = '/etc/kubernetes/pki/etcd'

const defaultEndpoint = 'https://127.0.0.1:2379'

/**
 * Returns the context fields for `location`, which is the certificate directory, kubeadm's
 * directory, the manifest directory, or a manifest file.
 */
export async function readKubeadmFields(
  location: string,
  deps: KubeadmDeps,
): Promise<ContextFields> {
  const { files } = deps
  const absoluteLocation = absolutePath(parseLocalPath(location))
  const stat = await files.stat(absoluteLocation)
  if (stat !== undefined && !stat.isDirectory) return readManifestFields(absoluteLocation, deps)
  for (const folder of [
    absoluteLocation,
    path.join(absoluteLocation, 'pki', 'etcd'),
    path.join(absoluteLocation, 'etcd'),
  ]) {
    if (!(await files.exists(path.join(folder, 'ca.crt')))) continue
    const keyPair = await findClientKeyPair(folder, files)
    if (keyPair === undefined) continue
    const manifests = path.join(folder, '..', '..', 'manifests')
    const manifest = await findManifest([manifests], files)
    // Without an etcd pod, etcd is external and needs the API server's client certificate.
    if (manifest?.endsWith(apiServerManifest)) return readManifestFields(manifest, deps)
    const endpoints =
      manifest === undefined ? [defaultEndpoint] : (await readPod(manifest, deps)).endpoints
    return { endpoints, cacert: path.join(folder, 'ca.crt'), ...keyPair }
  }
  const folders = ['.', 'manifests', '../manifests', '../../manifests']
  const manifest = await findManifest(
    folders.map((folder) => path.join(absoluteLocation, folder)),
    files,
  )
  if (manifest !== undefined) return readManifestFields(manifest, deps)
  if (stat === undefined) throw new UsageError(`${location} does not exist`, 'failure')
  const expected = `ca.crt with a client certificate, ${etcdManifest} or ${apiServerManifest}`
  throw new UsageError(
    `no kubeadm files in ${location} (expected ${expected}): ` +
      'is this a kubeadm control plane node?',
    'failure',
  )
}

const etcdManifest = 'etcd.yaml'
const apiServerManifest = 'kube-apiserver.yaml'

async function findManifest(folders: readonly string[], files: Files): Promise<string | undefined> {
  for (const name of [etcdManifest, apiServerManifest]) {
    for (const folder of folders) {
      const manifest = path.join(folder, name)
      if (await files.exists(manifest)) return manifest
    }
  }
  return undefined
}

/**
 * Finds a client certificate and key. The health check certificate is preferred; the server and
 * peer certificates also work for clients.
 */
async function findClientKeyPair(folder: string, files: Files): Promise<ContextFields | undefined> {
  for (const name of ['healthcheck-client', 'server', 'peer']) {
    const [cert, key] = [path.join(folder, `${name}.crt`), path.join(folder, `${name}.key`)]
    if ((await files.exists(cert)) && (await files.exists(key))) return { cert, key }
  }
  return undefined
}

async function readManifestFields(manifest: string, deps: KubeadmDeps): Promise<ContextFields> {
  const { endpoints, tlsFiles, isApiServer } = await readPod(manifest, deps)
  const { cacert } = tlsFiles
  const keyPair =
    !isApiServer && cacert && (await findClientKeyPair(path.dirname(cacert), deps.files))
  return { endpoints, ...tlsFiles, ...keyPair }
}

interface Pod {
  readonly endpoints: readonly string[]
  /** The paths of the TLS files on the host. */
  readonly tlsFiles: Readonly<Record<'cacert' | 'cert' | 'key', string | undefined>>
  /** Whether this is the API server's pod, whose TLS files are already those of a client. */
  readonly isApiServer: boolean
}

async function readPod(manifest: string, deps: KubeadmDeps): Promise<Pod> {
  const { containers, volumes } = parsePodSpec(await readYaml(manifest, { deps }))
  const findContainer = (program: string): Container | undefined =>
    containers.find(({ argv }) => path.basename(argv[0] ?? '') === program)
  const etcd = findContainer('etcd')
  const container = etcd ?? findContainer('kube-apiserver')
  if (container === undefined) {
    throw new UsageError(`${manifest} is not a pod that runs etcd or kube-apiserver`, 'failure')
  }
  const toHostPath = (file: string | undefined): string | undefined => {
    const mount = container.mounts.find(
      ({ mountPath }) => file === mountPath || file?.startsWith(`${mountPath}/`),
    )
    const folder = mount && volumes.get(mount.name)
    return mount && folder && file ? path.join(folder, file.slice(mount.mountPath.length)) : file
  }
  const argvFlags = parseFlags(container.argv)
  const configFile = toHostPath(argvFlags.get('config-file'))
  // With a configuration file, etcd ignores all other flags.
  const flags = configFile ? await readConfigFlags(configFile, { manifest, deps }) : argvFlags
  const hostPathOf = (flag: string): string | undefined => toHostPath(flags.get(flag))
  const isApiServer = etcd === undefined
  return {
    isApiServer,
    endpoints: isApiServer
      ? parseCsvList(flags.get('etcd-servers') ?? defaultEndpoint)
      : memberClientUrls(flags),
    tlsFiles: {
      cacert: hostPathOf(isApiServer ? 'etcd-cafile' : 'trusted-ca-file'),
      cert: hostPathOf(isApiServer ? 'etcd-certfile' : 'cert-file'),
      key: hostPathOf(isApiServer ? 'etcd-keyfile' : 'key-file'),
    },
  }
}

/**
 * Returns the member's client URLs. If some are loopback URLs, only those are returned, because the
 * other URLs lead to the same member.
 */
function memberClientUrls(flags: ReadonlyMap<string, string>): readonly string[] {
  const urls = flags.get('listen-client-urls') ?? flags.get('advertise-client-urls') ?? ''
  const loopbackUrls = parseCsvList(urls).filter((url) => /\/\/(127\.|localhost|\[::1\])/.test(url))
  return loopbackUrls.length > 0
    ? loopbackUrls
    : urls === ''
      ? [defaultEndpoint]
      : parseCsvList(urls)
}

/** Parses the flags of the forms `--name=value` and `--name value`. */
const parseFlags = (argv: readonly string[]): ReadonlyMap<string, string> =>
  new Map(
    argv.flatMap((arg, index) => {
      const [, name, value = argv[index + 1]] = /^--?([^=]+)(?:=(.*))?$/s.exec(arg) ?? []
      return name === undefined || value === undefined ? [] : [[name, value] as const]
    }),
  )

/** Returns the client settings in etcd's configuration file, under the names of their flags. */
async function readConfigFlags(
  file: string,
  { manifest, deps }: { manifest: string; deps: KubeadmDeps },
): Promise<ReadonlyMap<string, string>> {
  const subject = `${file}, the --config-file of etcd in ${manifest},`
  const config = await readYaml(file, { subject, deps })
  const security = objectAt(config, 'client-transport-security')
  const stringFields = (parent: Json | undefined, names: readonly string[]) =>
    names.flatMap((name) => {
      const value = stringAt(parent, name)
      return value ? [[name, value] as const] : []
    })
  const urls = stringFields(config, ['listen-client-urls', 'advertise-client-urls'])
  if (urls.length === 0) throw new UsageError(`${subject} has no client URLs`, 'failure')
  return new Map([...urls, ...stringFields(security, ['trusted-ca-file', 'cert-file', 'key-file'])])
}

/** Reads a YAML file. `subject` names the file in the error. */
async function readYaml(
  file: string,
  { subject = file, deps: { files } }: { subject?: string; deps: KubeadmDeps },
): Promise<Json> {
  try {
    return parseYamlSettings((await files.readFile(file)).toString(), file)
  } catch (error) {
    if (error instanceof UsageError) throw error
    const [line] = (systemErrorText(error) ?? errorMessage(error)).split('\n')
    throw new UsageError(`${subject} cannot be read: ${line}`, 'failure')
  }
}

interface Container {
  readonly argv: readonly string[]
  readonly mounts: readonly { readonly name: string; readonly mountPath: string }[]
}

/**
 * Extracts the containers and host path volumes from a pod manifest, tolerating any other
 * structure.
 */
function parsePodSpec(pod: Json) {
  const listAt = (parent: Json, name: string): readonly Json[] => {
    const value = valueAt(parent, [name])
    return Array.isArray(value) ? value : []
  }
  const containers = objectsAt(pod, 'spec', 'containers').map(
    (container): Container => ({
      argv: [...listAt(container, 'command'), ...listAt(container, 'args')].map(String),
      mounts: objectsAt(container, 'volumeMounts').map(({ name, mountPath }) => ({
        name: String(name),
        mountPath: String(mountPath).replace(/\/$/, ''),
      })),
    }),
  )
  const volumes = new Map(
    objectsAt(pod, 'spec', 'volumes').map((volume) => [
      String(volume.name),
      stringAt(volume, 'hostPath', 'path'),
    ]),
  )
  return { containers, volumes }
}
