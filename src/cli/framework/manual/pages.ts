// This module collects all manual pages, keyed by command name. It is loaded only for help.
import { browsingPages } from './browsing.js'
import { bulkPages } from './bulk.js'
import { clusterPages } from './cluster.js'
import { contextPages } from './contexts.js'
import { keyPages } from './keys.js'
import { mirrorPages } from './mirror.js'
import { parsePages } from './page.js'
import { snapshotPages } from './snapshots.js'
import { toolPages } from './tools.js'
import { userPages } from './users.js'

export const pages = parsePages(
  [
    keyPages,
    bulkPages,
    browsingPages,
    clusterPages,
    snapshotPages,
    mirrorPages,
    userPages,
    contextPages,
    toolPages,
  ].join('\n'),
)
