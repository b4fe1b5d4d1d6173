// This helper reads a text as `import` reads a file, for comparison with another parser.
import { InputError } from '../../../src/data/documents/file-text.js'
import { parseEntries } from '../../../src/data/keyspace/import/entries.js'

interface Reading {
  /** Undefined if the file is refused. */
  values?: Record<string, string>
  /** The refusal, or else the likely mistakes. */
  problems: string[]
}

export async function readSettings(text: string, file: string, lists?: 'index'): Promise<Reading> {
  const problems: string[] = []
  try {
    const { entries } = await parseEntries(text, {
      file,
      separator: '/',
      lists,
      onMistake: ({ line, message }) => problems.push(`${file}, line ${line}: ${message}`),
    })
    const values = Object.fromEntries(entries.map(({ key, value }) => [`${key}`, `${value}`]))
    return { values, problems }
  } catch (error) {
    if (!(error instanceof InputError)) throw error
    return { problems: [error.message] }
  }
}
