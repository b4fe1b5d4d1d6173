// This module gives access to the process's environment variables, for code that does not receive
// them from `main`.
export const systemEnvironment: Readonly<Record<string, string | undefined>> = process.env

/**
 * Sets environment variables for the child processes and workers that this process starts from now
 * on.
 */
export const setEnvironmentVariables = (variables: Readonly<Record<string, string>>): void =>
  void Object.assign(process.env, variables)

/** Returns whether the terminal lacks colors and cursor movement. Windows does not set TERM. */
export const isDumbTerminal = ({ TERM }: typeof systemEnvironment): boolean =>
  TERM === undefined ? process.platform !== 'win32' : TERM === 'dumb'

/** Runs a synchronous function with additional variables, which child processes do not inherit. */
export function withEnvironmentVariables<T>(
  variables: Readonly<Record<string, string>>,
  work: () => T,
): T {
  const previous = Object.keys(variables).map((name) => [name, process.env[name]] as const)
  setEnvironmentVariables(variables)
  try {
    return work()
  } finally {
    for (const [name, value] of previous) {
      if (value === undefined) delete process.env[name]
      else process.env[name] = value
    }
  }
}
