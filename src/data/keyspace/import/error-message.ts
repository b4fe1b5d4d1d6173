// This module recognizes settings that are really the output of a failed command or request. Such
// output, as in `Error: no leader` or `404: Not Found`, is often valid YAML or JSON.

interface Setting {
  /** The key without the prefix of the import. */
  readonly name: string
  readonly value: Buffer
}

/** No error message has more fields than this. */
export const errorFieldsMax = 10

/** The fields that accompany an error in the responses of HTTP APIs. */
const detailPattern = /^(\d+|message|code|status(_?code)?|error_description|documentation_url)$/i

export function isErrorMessage(settings: readonly Setting[], separator: string): boolean {
  if (settings.length > errorFieldsMax) return false
  const fields = settings.map(({ name, value }) => ({ path: name.split(separator), value }))
  const hasOnlyErrorFields = fields.every(({ path }) =>
    path.every((segment) => /^(errors?|fatal)$/i.test(segment) || detailPattern.test(segment)),
  )
  if (!hasOnlyErrorFields) return false
  return fields.some(({ path: [name = '', child], value }) => {
    const text = value.toString()
    if (/^[45]\d\d$/.test(name)) return fields.length === 1 && /^[A-Z][A-Za-z -]+$/.test(text)
    if (/^errors$/i.test(name)) return child === undefined ? text.startsWith('[') : child === '0'
    if (/^message$/i.test(name)) return /^[45]\d\d:? [A-Z]/.test(text)
    // `error/404` is more likely the setting for an error page.
    return /^(error|fatal|documentation_url)$/i.test(name) && !/^\d/.test(child ?? '')
  })
}
