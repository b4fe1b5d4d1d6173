// This module combines abort signals. It replaces `AbortSignal.any`, which leaves some memory
// attached to each of its sources for as long as that source lives. The signal of a connection
// lives as long as the program, and may be combined millions of times.
import { toCallSignal } from './call-signal.js'

/**
 * The controllers that are linked to each source signal. They share one listener, because adding a
 * listener takes time in proportion to the number of listeners, and Node warns about more than ten.
 */
const linksBySource = new WeakMap<AbortSignal, Set<AbortController>>()

function abortLinks(this: AbortSignal): void {
  for (const link of linksBySource.get(this) ?? []) link.abort(this.reason)
}

/**
 * A controller that is also aborted when one of its sources is, with the reason of that source.
 * Call `abort()` when the work has ended, which removes it from its sources.
 */
export class LinkedAbortController extends AbortController {
  readonly #sources: readonly AbortSignal[]

  constructor(...sources: readonly (AbortSignal | undefined)[]) {
    super()
    this.#sources = sources.map(toCallSignal).filter((source) => source !== undefined)
    const aborted = this.#sources.find((source) => source.aborted)
    if (aborted !== undefined) super.abort(aborted.reason)
    else for (const source of this.#sources) addLink(source, this)
  }

  override abort(reason?: unknown): void {
    for (const source of this.#sources) removeLink(source, this)
    super.abort(reason)
  }
}

function addLink(source: AbortSignal, link: AbortController): void {
  const links = linksBySource.get(source) ?? new Set()
  if (links.size === 0) source.addEventListener('abort', abortLinks)
  linksBySource.set(source, links.add(link))
}

function removeLink(source: AbortSignal, link: AbortController): void {
  const links = linksBySource.get(source)
  if (links?.delete(link) && links.size === 0) source.removeEventListener('abort', abortLinks)
}
