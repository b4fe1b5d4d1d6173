// This module defines the version numbers that this build reports. The server identifies itself as
// etcd 3.7.4, because clients use that number to decide which features to use.

/** The version of the tsctl package. */
export const tsctlVersion = '0.1.0'

/** The version of the etcd API and tools that this build is compatible with. */
export const etcdVersion = '3.7.4'

/** The cluster version and storage version of a cluster whose members run this build. */
export const clusterVersion = '3.7.0'

/**
 * The major and minor parts of `etcdVersion`, which the `version` command prints as the API
 * version.
 */
export const apiVersion = '3.7'
