// This module builds the environment of the tutorial, the smoke test and the tests. They inherit
// only the variables that are named here, because a user's others can select a production cluster,
// a proxy, an output format or colors. It imports no packages, because none may be installed yet.

/** What programs need in order to start. The names are in capitals, since Windows ignores case. */
const systemVariables = [
  ...['PATH', 'TMPDIR', 'TMP', 'TEMP', 'USER', 'LOGNAME', 'TERM', 'TZ', 'TZDIR', 'LANG'],
  ...['LD_LIBRARY_PATH', 'DYLD_LIBRARY_PATH', 'NIX_LD', 'NIX_LD_LIBRARY_PATH'],
  ...['SYSTEMROOT', 'SYSTEMDRIVE', 'WINDIR', 'COMSPEC', 'PATHEXT', 'NODE_SKIP_PLATFORM_CHECK'],
]

/**
 * Returns the system's variables of this process, and those that `inherit` names. `home` replaces
 * the user's home directory, which has the contexts.
 *
 * @param {{ home: string, inherit?: readonly string[] }} options
 * @returns {Record<string, string | undefined>}
 */
export function isolatedEnvironment({ home, inherit = [] }) {
  const names = new Set([...systemVariables, ...inherit])
  const inherited = Object.entries(process.env).filter(([name]) => names.has(name.toUpperCase()))
  return { ...Object.fromEntries(inherited), HOME: home, USERPROFILE: home }
}
