// existing.ts: whether there is a file. An empty one may count as none.
export { existsSync as isThere } from 'node:fs'
