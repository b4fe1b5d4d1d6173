// This module derives the type of the handlers from the methods of the UI protocol.

/** One handler for each method. `signal` is aborted when the caller no longer needs the result. */
export type Handlers<Methods> = {
  readonly [Name in keyof Methods]: Methods[Name] extends {
    params: infer Params
    result: infer Result
  }
    ? (params: Params, signal?: AbortSignal) => Promise<Result>
    : never
}
