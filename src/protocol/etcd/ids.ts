// This module formats the 64-bit IDs of members, clusters and leases. Messages carry them as
// decimal strings, and people read them in hexadecimal.

/** Formats an ID as Go's `%x` does: a negative lease ID keeps its minus sign. */
export const hexId = (id: string | bigint): string => BigInt(id).toString(16)

/** Formats a lease ID without a sign, as exports and the client library do. */
export const unsignedHexId = (id: string | bigint): string => hexId(BigInt.asUintN(64, BigInt(id)))
