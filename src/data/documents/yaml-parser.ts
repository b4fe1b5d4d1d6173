// This module runs the stages of the YAML library, and stops as soon as the nesting is too deep.
// The library has no limit of its own, and needs gigabytes to fail on 500 kB of brackets.
import assert from 'node:assert'
import * as yaml from 'yaml'
import { depthMax, tooDeepMessage, WrittenProblem } from './document.js'
import { lineAt } from './yaml-errors.js'

type Options = Omit<yaml.ParseOptions, 'prettyErrors'> & yaml.DocumentOptions & yaml.SchemaOptions

/** Besides the levels of nesting, the stack holds the document, its root and a scalar. */
const stackLengthMax = depthMax + 3

function* readTokens(text: string, lineCounter?: yaml.LineCounter): Generator<yaml.CST.Token> {
  const parser = new yaml.Parser(lineCounter?.addNewLine)
  lineCounter?.addNewLine(0)
  for (const lexeme of new yaml.Lexer().lex(text)) {
    yield* parser.next(lexeme)
    if (parser.stack.length > stackLengthMax)
      throw new WrittenProblem(lineAt(text, parser.offset), tooDeepMessage)
  }
  yield* parser.end()
}

/**
 * Like the library's `parseAllDocuments`, without `prettyErrors`.
 * @throws WrittenProblem
 */
export const parseYamlDocuments = (text: string, options: Options = {}): yaml.Document.Parsed[] =>
  Array.from(new yaml.Composer(options).compose(readTokens(text, options.lineCounter)))

/**
 * Like the library's `parseDocument`, without `prettyErrors`.
 * @throws WrittenProblem
 */
export function parseYamlDocument(text: string): yaml.Document.Parsed {
  const [first, second] = new yaml.Composer().compose(readTokens(text), true, text.length)
  assert(first !== undefined, 'the composer was told to create a document for any text')
  if (second !== undefined) {
    const [start, end] = second.range
    first.errors.push(new yaml.YAMLParseError([start, end], 'MULTIPLE_DOCS', 'a second document'))
  }
  return first
}
