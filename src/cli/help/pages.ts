// This module collects all manual pages, keyed by command name. It is loaded only for help.

import { parsePages } from './page.js'
import { browsingPages } from './pages/browsing.js'
import { bulkPages } from './pages/bulk.js'
import { clusterPages } from './pages/cluster.js'
import { contextPages } from './pages/contexts.js'
import { keyPages } from './pages/keys.js'
import { mirrorPages } from './pages/mirror.js'
import { snapshotPages } from './pages/snapshots.js'
import { toolPages } from './pages/tools.js'
import { userPages } from './pages/users.js'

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
