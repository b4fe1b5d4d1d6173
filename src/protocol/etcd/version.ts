// This module defines the version numbers that this build reports. The server identifies itself as
// etcd 3.7.4, because clients use that number to decide which features to use.

import { readFileSync } from 'node:fs'

/** The build replaces this name with the version. It is undefined when the source runs directly. */
declare const BUILT_VERSION: string | undefined

/** The version of the tsctl package, which is set only in package.json. */
export const tsctlVersion: string =
  typeof BUILT_VERSION === 'string'
    ? BUILT_VERSION
    : JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')).version

/** The version of the etcd API and tools that this build is compatible with. */
export const etcdVersion = '3.7.4'

/** The cluster version and storage version of a cluster whose members run this build. */
export const clusterVersion = '3.7.0'

/**
 * The major and minor parts of `etcdVersion`, which the `version` command prints as the API
 * version.
 */
export const apiVersion = '3.7'
