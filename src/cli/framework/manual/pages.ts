// pages.ts: all pages of the manual by the words of their command. Loaded for help alone.
import { browsing } from './browsing.js'
import { cluster } from './cluster.js'
import { contexts } from './contexts.js'
import { keys } from './keys.js'
import { moving } from './moving.js'
import { pagesIn } from './page.js'
import { snapshots } from './snapshots.js'
import { tools } from './tools.js'
import { users } from './users.js'

export const pages = pagesIn(
  [keys, moving, browsing, cluster, snapshots, users, contexts, tools].join('\n'),
)
