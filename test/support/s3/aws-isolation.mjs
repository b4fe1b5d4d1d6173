// Importing this module keeps the process and all of its children away from AWS. The test suite,
// the scripts and the benchmark import it before they run anything.
//
// It replaces the developer's AWS variables with ones that point every AWS service and the metadata
// service at a closed loopback port. Many tests build the environment of a child process
// themselves, so the variables are also added wherever a process is started. A variable that the
// test has set, such as the endpoint of its own S3 server, is kept.
import childProcess from 'node:child_process'
import { syncBuiltinESMExports } from 'node:module'
import { devNull } from 'node:os'

const closedPort = 'http://127.0.0.1:9'

const isolatingEnv = {
  AWS_ENDPOINT_URL: closedPort,
  AWS_EC2_METADATA_DISABLED: 'true',
  // A profile with `credential_source = Ec2InstanceMetadata` ignores the previous variable.
  AWS_EC2_METADATA_SERVICE_ENDPOINT: closedPort,
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
  BOTO_CONFIG: devNull,
}

function isolateThisProcess() {
  for (const name of Object.keys(process.env)) {
    if (name.startsWith('AWS_')) delete process.env[name]
  }
  Object.assign(process.env, isolatingEnv)
}

/** `spawn`, `exec`, `execFile` and `fork` all call this method, with variables as `NAME=VALUE`. */
function isolateAsynchronousChildren() {
  const { prototype } = childProcess.ChildProcess
  const { spawn } = prototype
  prototype.spawn = function (options) {
    const missingPairs = Object.entries(isolatingEnv)
      .filter(([name]) => !options.envPairs.some((pair) => pair.startsWith(`${name}=`)))
      .map(([name, value]) => `${name}=${value}`)
    return spawn.call(this, { ...options, envPairs: [...options.envPairs, ...missingPairs] })
  }
}

function isolateSynchronousChildren() {
  const isolateOptions = (argument) =>
    argument?.env ? { ...argument, env: { ...isolatingEnv, ...argument.env } } : argument
  for (const name of ['spawnSync', 'execSync', 'execFileSync']) {
    const original = childProcess[name]
    childProcess[name] = (...args) => original(...args.map(isolateOptions))
  }
  syncBuiltinESMExports()
}

isolateThisProcess()
// Vitest evaluates a setup file again for each test file that runs in the same process.
const areChildrenIsolated = Symbol.for('tsctl.areChildrenIsolated')
if (!globalThis[areChildrenIsolated]) {
  globalThis[areChildrenIsolated] = true
  isolateAsynchronousChildren()
  isolateSynchronousChildren()
}
