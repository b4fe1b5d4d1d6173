// This script follows docs/guides/kubernetes.md on a real control plane. Each story causes an
// accident, and undoes it with the guide's commands. The script needs a build, and on the PATH
// openssl, etcd, kube-apiserver, kube-controller-manager, kube-scheduler and kubectl.
//
//     npx tsx scripts/check/kubernetes-drill.ts [--keep]
//
// Everything listens on loopback and lives in a temporary folder, which --keep does not remove.
//
// The drill is written for Kubernetes 1.34, which conda-forge has as kubernetes-server and
// kubernetes-client. The control plane has one node, with stand-ins for the kubelet and crictl, and
// encrypts Secrets at rest. After each restore, these must hold:
//
// - A deleted namespace has identical Secrets, ConfigMaps and specs, its claims are bound to their
//   old volumes, and no finished Job has run again.
// - A deleted object is identical, and so are a CustomResourceDefinition, its objects and what they
//   owned.
// - A reverted Deployment has its old spec, and the next `kubectl apply` keeps the fields of other
//   writers.
// - A server-side apply gets a conflict before `--field-managers`, and succeeds afterwards.
// - After a restore or a salvage of the whole cluster, all objects have their old uids.
import '../../test/support/s3/aws-isolation.mjs'
import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { backupSection, startBackupAgent } from '../../test/support/kubernetes-drill/backup.js'
import {
  type ControlPlane,
  startControlPlane,
} from '../../test/support/kubernetes-drill/control-plane.js'
import { codeBlocks, follow } from '../../test/support/kubernetes-drill/manual.js'
import { createShop } from '../../test/support/kubernetes-drill/shop.js'
import { drillBadChange } from '../../test/support/kubernetes-drill/stories/bad-change.js'
import { drillCluster } from '../../test/support/kubernetes-drill/stories/cluster.js'
import { drillDefinition } from '../../test/support/kubernetes-drill/stories/definition.js'
import { drillNamespace } from '../../test/support/kubernetes-drill/stories/namespace.js'
import {
  deployFirstRelease,
  drillNextDeployment,
} from '../../test/support/kubernetes-drill/stories/next-deployment.js'
import { drillPowerLoss } from '../../test/support/kubernetes-drill/stories/power-loss.js'
import { drillSingleObject } from '../../test/support/kubernetes-drill/stories/single-object.js'
import { drillSnapshotFile } from '../../test/support/kubernetes-drill/stories/snapshot-file.js'

const { values: flags } = parseArgs({ options: { keep: { type: 'boolean', default: false } } })

async function checkManifests(node: ControlPlane): Promise<void> {
  for (const section of [backupSection, 'Save a daily snapshot', 'Run tsctl in a Pod']) {
    await node.shell('kubectl apply --dry-run=server -f -', codeBlocks(section, 'yaml')[0])
  }
}

await using node = await startControlPlane({ keepsFolder: flags.keep })
await follow(node, codeBlocks('Connect', 'sh')[0])
await startBackupAgent(node)
await createShop(node)
await checkManifests(node)
const secret = await node.shell('tsctl get /registry/secrets/shop/orders-credentials')
assert.match(secret.stdout, /k8s:enc:aescbc:/)
await deployFirstRelease(node)
await drillNextDeployment(node, await drillNamespace(node))
await drillSingleObject(node)
await drillBadChange(node)
await drillDefinition(node)
await drillSnapshotFile(node)
await drillCluster(node)
await drillPowerLoss(node)
