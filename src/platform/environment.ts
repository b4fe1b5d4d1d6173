// environment.ts: the variables of this process, for those whom main does not pass them to.
export const systemEnvironment: Readonly<Record<string, string | undefined>> = process.env

/** For the programs and workers that this process starts from now on. */
export const setEnvironmentVariables = (variables: Readonly<Record<string, string>>): void =>
  void Object.assign(process.env, variables)
