// words.ts: what a change did to a value, on one line:
//
//     requests.burst 400 → 1200, + queue 64        objects, field by field
//     5m → 30s                                     short texts
//     +3 −1 lines                                  long ones
import { isKubernetesObject } from '../../../data/kubernetes/object.js'
import type { ValueDiff } from '../../output/value-diff.js'
import { bytesKind } from './preview.js'

interface Versions {
  readonly key: Buffer
  readonly before: Buffer | undefined
  readonly after: Buffer | undefined
}

export type Words = (versions: Versions) => string

/** Longer lines are cut on every screen. */
const shownMax = 300

/** Nobody reads the line of a larger value, and comparing takes time. */
const comparedBytesMax = 256 * 1024

export async function newWords(): Promise<Words> {
  const [{ newValueDiff }, { decodedValue }] = await Promise.all([
    import('../../output/value-diff.js'),
    import('../../output/decode.js'),
  ])
  const diff = newValueDiff({ decode: decodedValue })
  const ready = await diff
  return (versions) => wordsOf(versions, ready).slice(0, shownMax)
}

function wordsOf({ key, before, after }: Versions, diff: ValueDiff): string {
  if (after === undefined) return 'deleted'
  const kind = bytesKind(after)
  if (before === undefined) return kind ?? firstLine(after)
  if (kind !== undefined && !isKubernetesObject(after)) return `${kind}, other bytes`
  if (before.length + after.length > comparedBytesMax) {
    return `${before.length} → ${after.length} bytes`
  }
  const lines = diff({ key, before, after })
  const fields = lines.filter((line) => /^[~+-] /.test(line))
  if (fields.length > 0 && fields.length === lines.length) return fields.map(fieldWords).join(', ')
  const [gone, added] = ['-', '+'].map((mark) => lines.filter((line) => line.startsWith(mark)))
  const [older, newer] = [gone?.[0]?.slice(1), added?.[0]?.slice(1)]
  const isOneLine = gone?.length === 1 && added?.length === 1
  if (isOneLine) return `${older} → ${newer}`
  return lines.length === 0 ? 'the same value again' : `+${added?.length} −${gone?.length} lines`
}

/** `~ a.b: 1 -> 2` as value-diff.ts has it. */
function fieldWords(line: string): string {
  const [, mark = '', name = '', rest = ''] = /^(.) (.*?): (.*)$/s.exec(line) ?? []
  if (mark === '-') return `− ${name}`
  return mark === '+' ? `+ ${name} ${rest}` : `${name} ${rest.replace(' -> ', ' → ')}`
}

const firstLine = (value: Buffer): string =>
  value.toString('utf8', 0, shownMax).replace(/\s+/g, ' ').trim()
