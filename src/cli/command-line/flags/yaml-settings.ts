// This module parses the YAML files of Kubernetes from which commands take a few settings. It is
// loaded lazily, together with the YAML library.
import { parse } from 'yaml'
import { findSpaceProblem } from '../../../data/documents/yaml-errors.js'
import { UsageError } from '../../errors.js'

/**
 * Parses the text of `file`.
 * @throws UsageError for a misplaced special space, or else the library's error
 */
export function parseYamlSettings(text: string, file: string) {
  const problem = findSpaceProblem(text)
  if (problem === undefined) return parse(text)
  throw new UsageError(`${file}, line ${problem.line}: ${problem.message}`, 'failure')
}
