// parsed.ts: values as programs want them: JSON that a schema has checked, or what a function makes
// of the text. Any library with the interface Standard Schema will do: zod, valibot, arktype.

/** What such a library gives; see standardschema.dev. */
export interface StandardSchema<T = unknown> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    validate(value: unknown): ValidationResult<T> | Promise<ValidationResult<T>>
    readonly types?: { readonly input: unknown; readonly output: T } | undefined
  }
}

type ValidationResult<T> =
  | { readonly value: T; readonly issues?: undefined }
  | { readonly issues: readonly Issue[] }

interface Issue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/** A value is not what the schema wants. */
export class ValueError extends Error {
  override readonly name = 'ValueError'
  readonly code = 'invalidValue'
  /** One text for each problem: `port: expected number`. */
  readonly problems: readonly string[]

  constructor(key: string, problems: readonly string[], options?: ErrorOptions) {
    super(`the value of ${JSON.stringify(key)} is invalid: ${problems.join('; ')}`, options)
    this.problems = problems
  }
}

/** @throws SyntaxError, which says of which key the value is */
export function parseJson<T>(key: string | Uint8Array, text: string): T {
  try {
    return JSON.parse(text) as T
  } catch (cause) {
    const name = JSON.stringify(typeof key === 'string' ? key : Buffer.from(key).toString())
    throw new SyntaxError(`the value of ${name} is no JSON: ${(cause as Error).message}`, { cause })
  }
}

/** The text as JSON, checked. @throws ValueError, also for what is no JSON */
export async function parseAndValidateJson<T>(
  key: string,
  text: string,
  schema: StandardSchema<T>,
): Promise<T> {
  let json: unknown
  try {
    json = JSON.parse(text)
  } catch (cause) {
    throw new ValueError(key, ['it is no JSON'], { cause })
  }
  const result = await schema['~standard'].validate(json)
  if (result.issues === undefined) return result.value
  throw new ValueError(key, result.issues.map(formatIssue))
}

function formatIssue({ message, path = [] }: Issue): string {
  const names = path.map((part) => String(typeof part === 'object' ? part.key : part))
  return names.length === 0 ? message : `${names.join('.')}: ${message}`
}
