// This module keeps each comment of the contexts file with the entry below it. The YAML library
// gives the comment of the first context to the whole mapping, and one that follows a more deeply
// indented comment to the context above.
import { isMap, isScalar, type Scalar, type YAMLMap } from 'yaml'
import { type ContextsDocument, parseContextsDocument } from './document.js'

/** Like `parseContextsDocument()`, but the comment above a context belongs to its name. */
export function parseWithOwnComments(text: string, file: string): ContextsDocument {
  const original = parseContextsDocument(text, file)
  const lines: (string | undefined)[] = text.split('\n')
  const positionOf = ({ range }: Scalar): { line: number; column: number } => {
    const linesBefore = text.slice(0, range?.[0]).split('\n')
    return { line: linesBefore.length - 1, column: linesBefore.at(-1)?.length ?? 0 }
  }
  const { names, nextKey } = listKeys(original)
  const [firstName] = names
  if (firstName === undefined) return original
  const comments = names.map((name) => takeCommentAbove(lines, positionOf(name)))
  const end = nextKey === undefined ? { line: lines.length, column: 0 } : positionOf(nextKey)
  const following = takeCommentAbove(lines, end)
  const last = takeCommentAbove(lines, { line: end.line, column: positionOf(firstName).column })

  const { yaml } = parseContextsDocument(lines.filter((it) => it !== undefined).join('\n'), file)
  const document = { ...original, yaml }
  const keys = listKeys(document)
  for (const [index, name] of keys.names.entries()) Object.assign(name, comments[index])
  if (keys.nextKey !== undefined) Object.assign(keys.nextKey, following)
  else if (following.commentBefore) yaml.comment = following.commentBefore.trimEnd()
  if (keys.contexts && last.commentBefore) keys.contexts.comment = last.commentBefore
  return document
}

/** Returns the names of the contexts, if each begins a line, and the key that follows them. */
function listKeys({ yaml }: ContextsDocument): {
  contexts?: YAMLMap
  names: Scalar[]
  nextKey?: Scalar | undefined
} {
  const contexts = yaml.get('contexts', true)
  if (!isMap(contexts) || contexts.flow || !isMap(yaml.contents)) return { names: [] }
  const topKeys = keysOf(yaml.contents)
  const nextKey = topKeys[topKeys.findIndex(({ value }) => value === 'contexts') + 1]
  return { contexts, names: keysOf(contexts), nextKey }
}

const keysOf = ({ items }: YAMLMap): Scalar[] => items.map(({ key }) => key).filter(isScalar)

/**
 * Removes the blank lines and comments above `line` that are not indented further than `column`,
 * and returns them as the library stores them.
 */
function takeCommentAbove(
  lines: (string | undefined)[],
  { line, column }: { line: number; column: number },
): { commentBefore: string | null; spaceBefore: boolean } {
  const pattern = new RegExp(`^(\\s*| {0,${column}}#.*)$`)
  const taken: string[] = []
  for (let at = line - 1; at >= 0 && pattern.test(lines[at] ?? ''); at--) {
    const text = lines[at]?.trim()
    if (text !== undefined) taken.unshift(text === '#' ? ' ' : text.slice(1))
    lines[at] = undefined
  }
  return {
    commentBefore: taken.join('\n').replace(/^\n+/, '') || null,
    spaceBefore: taken[0] === '',
  }
}

/**
 * Removes an entry with the comment directly above it. Comments that a blank line separates from
 * the entry stay, and so do all of them if `keepsComment` is set.
 */
export function removeEntry(
  map: unknown,
  name: string,
  { keepsComment }: { keepsComment: boolean },
): void {
  if (!isMap(map)) return
  const keys = keysOf(map)
  const index = keys.findIndex(({ value }) => value === name)
  const [key, next] = [keys[index], keys[index + 1]]
  if (key === undefined) return
  map.delete(name)
  const comment = key.commentBefore ?? ''
  const kept = keepsComment ? comment : (/^.*\n(?=\n|$)/s.exec(comment)?.[0] ?? '')
  const prepend = (other: string | null | undefined): string | null =>
    [kept, other].filter(Boolean).join('\n') || null
  if (next === undefined) {
    map.comment = prepend(map.comment)
    return
  }
  next.commentBefore = prepend(next.commentBefore)
  if (index === 0 || kept !== '') next.spaceBefore = key.spaceBefore === true
}
