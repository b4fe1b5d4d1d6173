// `npm run check:audit` fails if a bundled library has a known vulnerability. The audit of a user's
// project cannot see these libraries, and `npm audit` alone would also fail for a development tool.
import spawn from 'cross-spawn'
import { bundledPackages } from '../../packaging/bundled-packages.mjs'
import { root } from '../../packaging/options.mjs'

const args = ['audit', '--json', '--include=dev']
const { stdout } = spawn.sync('npm', args, { cwd: root, stdio: ['ignore', 'pipe', 'inherit'] })
// npm exits with 1 both for a finding and for a failure, so only the report tells them apart.
const { vulnerabilities, message } = JSON.parse(stdout)
if (vulnerabilities === undefined) {
  console.error(`Error: the libraries were not audited: ${message ?? stdout}`)
  process.exit(2)
}

const bundled = await bundledPackages()
// A string in `via` names a vulnerable dependency, which has its own entry.
const advisories = Object.values(vulnerabilities)
  .filter(({ nodes }) => nodes.some((folder) => bundled.has(folder)))
  .flatMap(({ via }) => via.filter((cause) => typeof cause !== 'string'))
for (const { name, range, severity, title, url } of advisories) {
  console.log(`${name} ${range} (${severity}): ${title} ${url}`)
}
console.log(`bundled packages: ${bundled.size}; advisories: ${advisories.length}`)
process.exitCode = advisories.length > 0 ? 1 : 0
