// This module formats the warning for a plan that writes Kubernetes objects directly to etcd.
import type { KubernetesKeys } from '../../../data/keyspace/plans/plan-checks.js'
import { displayText } from '../../output/display-text.js'

export function formatKubernetesWarning({ firstKey, count }: KubernetesKeys): string {
  const others = count === 2 ? '1 other key' : `${count - 1} other keys`
  const subject = `${displayText(firstKey)} ${count === 1 ? 'belongs' : `and ${others} belong`}`
  return (
    `${subject} to Kubernetes, and writing to etcd bypasses the API server's checks; ` +
    'to restore objects safely, use `export --manifest`, which prints the kubectl commands'
  )
}
