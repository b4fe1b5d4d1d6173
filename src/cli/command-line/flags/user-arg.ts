// This module parses `NAME[:PASSWORD]`, the value of --user and of --dest-user.

import { Secret } from '../../../platform/secret.js'

/** `reveal` returns the whole argument, which is the user's name if the password is given apart. */
export class UserArg extends Secret {
  /** The text before the first colon. */
  readonly name: string
  /** The text after the first colon, or undefined if there is no colon. */
  readonly password: Secret | undefined

  constructor(text: string) {
    super(text)
    const colon = text.indexOf(':')
    this.name = colon < 0 ? text : text.slice(0, colon)
    this.password = colon < 0 ? undefined : new Secret(text.slice(colon + 1))
  }

  override toString(): string {
    return this.password === undefined ? this.name : `${this.name}:***`
  }
}
