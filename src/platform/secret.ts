// `Secret` holds a password, a token or a key so that it cannot be printed by accident.

/**
 * A text without a printable form: template strings, `JSON.stringify` and `inspect` do not show it.
 * Call `reveal` only where the text is sent, or where the user has requested it.
 */
export class Secret {
  readonly #text: string

  constructor(text: string) {
    this.#text = text
  }

  get isEmpty(): boolean {
    return this.#text === ''
  }

  reveal(): string {
    return this.#text
  }

  toString(): string {
    return this.isEmpty ? '' : '***'
  }

  toJSON(): string {
    return this.toString()
  }
}

export const noSecret = new Secret('')
