// This module declares the part of the UI protocol that describes a value and its changes.

/**
 * A point in a source's history: a revision such as `1800`, or a time. It has the same syntax as
 * the part after `@` in `--from backup@20m`. Undefined means the latest state.
 */
export type Moment = string | undefined

export type ChangeKind = 'added' | 'changed' | 'deleted'

export type ChangeCounts = Record<ChangeKind, number>

/**
 * The start of a value on one line. If `isDescription` is set, `text` describes the value instead,
 * as in `gzip` or `secret`.
 */
export interface Preview {
  text: string
  isDescription: boolean
}

export interface ValueDetails {
  key: string
  /** The type of the value, such as `JSON`, `text`, `v1 ConfigMap` or `PNG image`. */
  kind: string
  size: number
  /** The revision at which the key was created. */
  createRevision: number
  /** The revision of the key's last change. */
  revision: number
  version: number
  lease: { id: string } | undefined
  /**
   * The decoded, multi-line form of a structured value, or undefined if it would add nothing to
   * `stored`.
   */
  decoded: string | undefined
  /** The stored text, or a dump of the bytes of a binary value. */
  stored: string
  /** Whether writing `stored` back produces the same bytes, so that the value can be edited. */
  isText: boolean
  /** Whether `stored` has only the start of the value. `decoded` is always complete. */
  isTruncated: boolean
  /**
   * Whether the value is withheld because it is a secret. A request with `isRevealed` returns the
   * value.
   */
  isMasked: boolean
  /** For an object that only Kubernetes should change, the kubectl command that changes it. */
  kubectlHint: string | undefined
  /** The value as a `data:` URL, if it is an image. */
  imageUrl: string | undefined
}

export interface ValueComparison {
  lines: { mark: ' ' | '+' | '-'; text: string }[]
  /** Whether the stored bytes differ. `lines` does not show that for a secret, for example. */
  isChanged: boolean
  /** The mod revision of the key on the old side, or 0 if the key does not exist on that side. */
  from: number
  /** The mod revision of the key on the new side, or 0 if the key does not exist on that side. */
  to: number
}
