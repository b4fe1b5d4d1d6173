// This module has the one rule for special spaces in YAML files. Unquoted text is refused if it has
// such a space at an edge, or after its colon or hyphen. In the value of `name: value`, only the
// edges count, so that prose passes. `_` stands for such a space:
//
//     _ port: 1     port: 1_     port: 1_# note     port:_1     -_item     refused
//     price: Prix_:_10_EUR       "_port": 1         # a_note               accepted
//
// The module reads tokens, so it also works on a file with errors.
import { CST, Lexer } from 'yaml'
import { describeSpecialSpace, hasSpecialSpace, specialSpace } from './special-spaces.js'

export const misplacedSpaceMessage = describeSpecialSpace('quote the text')

/**
 * Text seems to end before a `#`, although YAML starts no comment after a special space. A further
 * line of a value may be a setting that is indented too far.
 */
const valuePattern = new RegExp(
  String.raw`(?:^|\n\s*[\w.-]+:)${specialSpace}|${specialSpace}(?:#|$)`,
)

/** Other text may have absorbed the lines below it, so the edges of each line count. */
const textPattern = new RegExp(
  String.raw`(?:^[ \t]*(?:[-?]|---)?|:)${specialSpace}|${specialSpace}(?:#|[ \t]*$)`,
  'm',
)

/** Such a token is not text, so a special space in it has joined it with the next one. */
const syntaxPattern = new RegExp(specialSpace)

/** Yields an offset for each token of `text` that breaks the rule. It is in the space's line. */
export function* findMisplacedSpaces(text: string): Generator<number, undefined, undefined> {
  if (!hasSpecialSpace(text)) return
  let offset = 0
  let isScalar = false
  let isBlockText = false
  let isValue = false
  for (const source of new Lexer().lex(text)) {
    const type: CST.TokenType | null = isScalar ? 'scalar' : CST.tokenType(source)
    // The lexer emits these markers in addition to the text.
    if (!isScalar && (type === 'scalar' || type === 'doc-mode' || type === 'flow-error-end')) {
      isScalar = type === 'scalar'
      continue
    }
    const isData = (isScalar && isBlockText) || type === 'comment' || type?.includes('quoted')
    const pattern = !isScalar ? syntaxPattern : isValue ? valuePattern : textPattern
    const index = isData ? -1 : source.search(pattern)
    // A match may begin with the line feed before the space's line.
    if (index >= 0) yield offset + index + Number(source[index] === '\n')
    offset += source.length
    if (type !== 'space' && type !== 'anchor' && type !== 'tag') isValue = type === 'map-value-ind'
    isBlockText = type === 'block-scalar-header' || (isBlockText && !isScalar)
    isScalar = false
  }
}
