// This module defines the data set of the browsing benchmark. It is written as a snapshot file,
// because 1,500,000 transactions would take minutes:
//
//     /reg/name00/0000000 … /reg/name49/0999999    a million keys in 50 directories
//     /often                                       500,000 changes to one key
//     /seldom                                      ten changes, spread evenly among those
import { encodeKeyValue, type Records } from '../../scripts/generate/big-snapshot.js'
import { encodeRevision } from '../../src/storage/schema.js'

export const keyCount = Number(process.env.BENCH_BROWSE_KEYS ?? 1_000_000)
const changeCount = keyCount / 2
const directoryCount = 50
export const seldomCount = 10

const firstRevision = 2
const value = Buffer.from('a value of some seventy-five bytes, as settings and small objects have')

export const browsedStore: Records = {
  count: keyCount + changeCount,
  recordOf(index) {
    const revision = firstRevision + index
    const { key, version, createRevision } =
      index < keyCount ? listingKeyAt(index) : changeAt(index - keyCount)
    const revisions = { create_revision: `${createRevision}`, mod_revision: `${revision}` }
    const kv = { key: Buffer.from(key), value, version: `${version}`, ...revisions }
    return { key: encodeRevision(revision, 0), value: encodeKeyValue(kv) }
  },
}

interface KeyVersion {
  key: string
  version: number
  createRevision: number
}

function listingKeyAt(index: number): KeyVersion {
  const name = String(Math.floor((index * directoryCount) / keyCount)).padStart(2, '0')
  const key = `/reg/name${name}/${String(index).padStart(7, '0')}`
  return { key, version: 1, createRevision: firstRevision + index }
}

/**
 * Returns the change at `index`. The first change in each tenth goes to `/seldom`, and the rest go
 * to `/often`.
 */
function changeAt(index: number): KeyVersion {
  const changesPerTenth = changeCount / seldomCount
  const seldomVersion = Math.floor(index / changesPerTenth) + 1
  const firstChangeRevision = firstRevision + keyCount
  if (index % changesPerTenth === 0)
    return { key: '/seldom', version: seldomVersion, createRevision: firstChangeRevision }
  return {
    key: '/often',
    version: index + 1 - seldomVersion,
    createRevision: firstChangeRevision + 1,
  }
}
