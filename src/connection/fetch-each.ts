// This module looks up many items where etcd has only a request for one, such as leases and users.

/** This many concurrent requests hide the latency, and stay below a proxy's limit of streams. */
const concurrentRequestsMax = 64

/** Returns the result for each name. It rejects with the first error. */
export async function fetchEach<T>(
  names: readonly string[],
  fetchOne: (name: string) => Promise<T>,
): Promise<ReadonlyMap<string, T>> {
  const results = new Map<string, T>()
  for (let start = 0; start < names.length; start += concurrentRequestsMax) {
    const batch = names.slice(start, start + concurrentRequestsMax)
    await Promise.all(batch.map(async (name) => results.set(name, await fetchOne(name))))
  }
  return results
}
