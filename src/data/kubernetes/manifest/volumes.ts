// This module determines what a restored PersistentVolumeClaim needs to get its volume back. When a
// claim is deleted, its volume's reclaim policy applies. Retain leaves the volume Released, with
// the old claim's uid in `spec.claimRef`, and no new claim can bind it until that uid is removed.
// Delete and Recycle destroy the data.
import { type JsonObject, objectAt, stringAt } from '../json.js'

export interface BoundClaim {
  readonly name: string
  readonly namespace: string
  readonly uid: string
  readonly volumeName: string
}

export function toBoundClaim(claim: JsonObject): BoundClaim | undefined {
  const volumeName = stringAt(claim, 'spec', 'volumeName')
  if (!volumeName) return undefined
  const field = (name: string): string => stringAt(claim, 'metadata', name) ?? ''
  return { name: field('name'), namespace: field('namespace'), uid: field('uid'), volumeName }
}

export type VolumeState =
  /** The claim can bind the volume as it is. */
  | { readonly kind: 'free' }
  /** The volume refers to the old claim. `policy` is undefined if the volume is not known. */
  | { readonly kind: 'held'; readonly policy: string | undefined }
  /** The reclaim policy has deleted or erased the volume. */
  | { readonly kind: 'destroyed'; readonly policy: string }
  /** The volume's object is missing, but its storage may still exist. */
  | { readonly kind: 'missing' }
  /** The volume belongs to another claim, named as NAMESPACE/NAME. */
  | { readonly kind: 'taken'; readonly owner: string }

export interface VolumeVersions {
  /** The volume while the claim existed, if it is known. */
  readonly earlier: JsonObject | undefined
  /** The newest known state of the volume, or undefined if it does not exist then. */
  readonly latest: JsonObject | undefined
}

export function assessVolume(claim: BoundClaim, { earlier, latest }: VolumeVersions): VolumeState {
  const policy = stringAt(latest ?? earlier, 'spec', 'persistentVolumeReclaimPolicy')
  if (latest === undefined) {
    if (earlier === undefined) return { kind: 'held', policy }
    return policy === 'Delete' ? { kind: 'destroyed', policy } : { kind: 'missing' }
  }
  const reference = objectAt(latest, 'spec', 'claimRef')
  if (reference?.uid === claim.uid) return { kind: 'held', policy }
  const wasBound = stringAt(earlier, 'spec', 'claimRef', 'uid') === claim.uid
  if (policy === 'Recycle' && wasBound) return { kind: 'destroyed', policy }
  if (reference === undefined) return { kind: 'free' }
  const isSameName = reference.namespace === claim.namespace && reference.name === claim.name
  if (isSameName && reference.uid === undefined) return { kind: 'free' }
  return { kind: 'taken', owner: `${reference.namespace}/${reference.name}` }
}

/**
 * Returns the arguments of the kubectl command that frees a volume for the restored claim. The
 * volume stays reserved for the claim's name. The patch first tests the old uid, so it changes
 * nothing in another cluster or after the volume has been bound again.
 */
export function freeVolumeArgs({ volumeName, uid }: BoundClaim): string[] {
  const path = '/spec/claimRef/uid'
  const patch = [
    { op: 'test', path, value: uid },
    { op: 'remove', path },
  ]
  return ['patch', 'pv', volumeName, '--type', 'json', '-p', JSON.stringify(patch)]
}

/** Returns the arguments of the kubectl command that protects a volume's data. */
export function retainVolumeArgs({ volumeName }: BoundClaim): string[] {
  const patch = { spec: { persistentVolumeReclaimPolicy: 'Retain' } }
  return ['patch', 'pv', volumeName, '-p', JSON.stringify(patch)]
}
