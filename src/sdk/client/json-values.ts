// This module parses values as JSON and validates them. Any library that implements Standard Schema
// can supply the schema, such as zod, valibot or arktype.

import { errorMessage } from '../../platform/error-message.js'
import { OperatingError } from '../../platform/operating-error.js'

/**
 * A schema from any library that implements Standard Schema, such as zod or valibot. See
 * standardschema.dev.
 */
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

/** Thrown when a value does not match its schema. */
export class ValueError extends OperatingError {
  override readonly name = 'ValueError'
  readonly code = 'invalidValue'
  /** One message per problem, such as `port: expected number`. */
  readonly problems: readonly string[]

  constructor(key: string, problems: readonly string[], options?: ErrorOptions) {
    super(`the value of ${JSON.stringify(key)} is invalid: ${problems.join('; ')}`, options)
    this.problems = problems
  }
}

/** Parses a value as JSON. Throws a SyntaxError that names the key. */
export function parseJson<T>(key: string | Uint8Array, text: string): T {
  try {
    return JSON.parse(text) as T
  } catch (cause) {
    const name = JSON.stringify(typeof key === 'string' ? key : Buffer.from(key).toString())
    throw new SyntaxError(`the value of ${name} is not valid JSON: ${errorMessage(cause)}`, {
      cause,
    })
  }
}

/**
 * Parses a value as JSON and validates it. Throws a ValueError if it is not JSON or does not match
 * the schema.
 */
export async function parseAndValidateJson<T>(
  key: string,
  text: string,
  schema: StandardSchema<T>,
): Promise<T> {
  let json: unknown
  try {
    json = JSON.parse(text)
  } catch (cause) {
    throw new ValueError(key, ['it is not valid JSON'], { cause })
  }
  const result = await schema['~standard'].validate(json)
  if (result.issues === undefined) return result.value
  throw new ValueError(key, result.issues.map(formatIssue))
}

function formatIssue({ message, path = [] }: Issue): string {
  const names = path.map((part) => String(typeof part === 'object' ? part.key : part))
  return names.length === 0 ? message : `${names.join('.')}: ${message}`
}
