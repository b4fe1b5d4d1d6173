// This module parses the YAML files of Kubernetes from which commands take a few settings. It is
// loaded lazily, together with the YAML library.
import { parse } from 'yaml'
import { WrittenWarning } from '../../data/documents/document.js'
import { findSpecialSpaces, summarizeYamlSpaces } from '../../data/documents/yaml-spaces.js'
import { UsageError } from './errors.js'

/**
 * Parses the text of `file`. It warns first, because a special space may explain a later error.
 * @throws UsageError if a line is indented with a special space, or else the library's error
 */
export function parseYamlSettings(
  text: string,
  { file, warning }: { file: string; warning(text: string): void },
) {
  const problem = summarizeYamlSpaces(findSpecialSpaces(text))
  if (problem !== undefined) {
    const message = `${file}, line ${problem.line}: ${problem.message}`
    // The names of these files are fixed, so none of them starts with a space.
    if (!(problem instanceof WrittenWarning)) throw new UsageError(message, 'failure')
    warning(message)
  }
  return parse(text)
}
