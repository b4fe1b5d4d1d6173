// This script moves a real Kubernetes control plane to another etcd and back, with the commands of
// docs/guides/mirror.md. It needs the same programs as kubernetes-drill.ts.
//
//     npx tsx scripts/check/kubernetes-move.ts [--keep]
//
// Everything listens on loopback and lives in temporary folders. --keep leaves the logs.
//
// The promotion must be refused until the revision of the destination is raised. After each move,
// the objects have their old uids, a watch from before it must list again or sees the next change,
// and the controllers that kept running act on a new Deployment.
import '../../test/support/s3/aws-isolation.mjs'
import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { startControlPlane } from '../../test/support/kubernetes-drill/control-plane.js'
import { follow } from '../../test/support/kubernetes-drill/manual.js'
import { byName, listObjects } from '../../test/support/kubernetes-drill/objects.js'
import { readSteps } from '../../test/support/mirror-guide.js'
import { eventually } from '../../test/support/servers/cluster.js'
import { startRealEtcd } from '../../test/support/servers/real-etcd.js'

const { values: flags } = parseArgs({ options: { keep: { type: 'boolean', default: false } } })

await using node = await startControlPlane({ keepsFolder: flags.keep })
await using dr = await startRealEtcd()
const urls = { prod: node.relocate('https://127.0.0.1:2379'), dr: `http://${dr.endpoint}` }
let agentCount = 0

/** Runs a step for /registry. A script confirms with --yes where a person would type "y". */
async function execute(step: readonly string[] = []): Promise<void> {
  assert(step.length > 0, 'the guide lacks a step that this script expects')
  for (const line of step.map((text) => text.replace('/app', '/registry'))) {
    if (line.includes(' follow ')) node.startProcess(`agent-${++agentCount}`, line.split(' '))
    else await follow(node, / reset (?!.*--dry-run)/.test(line) ? `${line} --yes` : line)
  }
}

/** Stops a static Pod, and returns a function that starts it, optionally with other flags. */
async function stopPod(name: string) {
  const file = node.relocate(`/etc/kubernetes/manifests/${name}.yaml`)
  const manifest = readFileSync(file, 'utf8')
  rmSync(file)
  await node.shell(`while crictl ps -q --name '^${name}$'; do sleep 0.2; done`)
  return (edit = (text: string) => text): void => writeFileSync(file, edit(manifest))
}

async function raiseRevision(cluster: keyof typeof urls): Promise<void> {
  const [save = [], restore] = readSteps('Move Kubernetes')
  Object.assign(node.env, {
    DATA_DIR: cluster === 'dr' ? `${dr.dir}/data` : node.relocate('/var/lib/etcd'),
  })
  await execute(save.map((line) => line.replace('--context dr', `--context ${cluster}`)))
  const start = cluster === 'dr' ? await dr.stop().then(() => dr.start) : await stopPod('etcd')
  await execute(restore)
  await start()
  await eventually('etcd', () => node.shell(`tsctl --context ${cluster} endpoint health`))
}

const configMapsPath = '/api/v1/namespaces/shop/configmaps'
const readUids = async () =>
  byName(await listObjects(node, 'namespaces,secrets,configmaps'), ({ metadata }) => metadata.uid)

/** Switches the API server to `cluster`. The controllers keep running, and resume their watches. */
async function switchApiServer(cluster: keyof typeof urls, promote?: string[]): Promise<void> {
  await node.shell(`kubectl create configmap -n shop before-${cluster}`)
  const uids = await readUids()
  const list = await node.shell(`kubectl get --raw ${configMapsPath}`)
  const { resourceVersion } = JSON.parse(list.stdout).metadata
  const start = await stopPod('kube-apiserver')
  // The lease of the API server may expire during the comparison.
  await eventually('the promotion', () => execute(promote).then(() => true))
  start((manifest) => manifest.replace(/(?<=--etcd-servers=)[^"]+/, urls[cluster]))
  await eventually('the API server', () => node.shell('kubectl get --raw /readyz'))
  assert.deepEqual(await readUids(), uids)

  const name = `after-${cluster}`
  await node.shell(`kubectl create configmap -n shop ${name}`)
  await node.shell(`tsctl --context ${cluster} wait /registry/configmaps/shop/${name} --timeout 5s`)
  const query = `watch=true&resourceVersion=${resourceVersion}&timeoutSeconds=10`
  const { stdout } = await node.shell(`kubectl get --raw '${configMapsPath}?${query}'`)
  const isExpired = stdout.includes('"code":410')
  assert(isExpired || stdout.includes(name), `a resumed watch has missed a change: ${stdout}`)
  await node.shell(`kubectl create deployment -n shop ${name} --image=none`)
  await node.shell(`kubectl wait -n shop --for=create replicaset -l app=${name} --timeout=3m`)
  console.log(
    `ok: ${cluster} has all ${Object.keys(uids).length} objects, a watch from resource version ` +
      `${resourceVersion} ${isExpired ? 'must list again' : 'sees the next change'}, ` +
      'and the running controllers act on a new Deployment',
  )
}

const pki = '/etc/kubernetes/pki/etcd'
await node.shell(
  node.relocate(`tsctl context set dr --endpoints ${urls.dr}
    tsctl context set prod --endpoints https://127.0.0.1:2379 \\
      --cacert ${pki}/ca.crt --cert ${pki}/ca.crt --key ${pki}/ca.key
    kubectl create namespace shop
    kubectl create secret generic -n shop credentials --from-literal=password=1
    kubectl wait -n shop --for=create configmap/kube-root-ca.crt --timeout=3m`),
)

const [start, check, rehearse, promote] = readSteps('Move an application')
await execute(start?.slice(0, 1))
await assert.rejects(execute(rehearse), /not compacted beyond/)
console.log('ok: the promotion is refused while the revision of dr is low')
await raiseRevision('dr')
await execute(start)
await eventually('the first copy', () => execute(check).then(() => true))
await switchApiServer('dr', promote)

const [preview, reverse, promoteBack] = readSteps('Fail back')
await raiseRevision('prod')
await follow(node, 'tsctl --context prod del /registry/events/ --prefix')
await execute(preview?.map((line) => line.replace(' --diff', '')))
await execute(reverse)
await switchApiServer('prod', promoteBack)
