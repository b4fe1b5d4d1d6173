// `SeenRevision` tracks the newest revision that a client has seen in a response. The value
// normally only increases, but it drops to the cluster's lower revision after a restore.

export class SeenRevision {
  #value = 0

  get value(): number {
    return this.#value
  }

  /**
   * Records the revision of a response. For a linearizable request, `valueAtRequest` is the value
   * from before it was sent: the response can be behind that only if the cluster was restored.
   */
  record(revision: number, valueAtRequest = 0): void {
    // If the value is below `valueAtRequest`, another response has already lowered it.
    const isRestored = revision < valueAtRequest && valueAtRequest <= this.#value
    if (isRestored || revision > this.#value) this.#value = revision
  }
}
