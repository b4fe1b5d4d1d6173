// This script builds the Dockerfile in the engine that `docker info` finds, and runs the commands
// of the install guide and of the first comment of docker-compose.yml. It needs Compose.
//
//     npx tsx scripts/check/containers.ts
//
//     BASE_IMAGE   replaces the base image of the Dockerfile
//     ETCD_IMAGE   replaces etcd's image, as it does for users
//
// The commands get a tag, a project, a volume and a port of their own. The script removes what it
// has made, except for the images that the engine has pulled, and the builder's cache.
import '../../test/support/s3/aws-isolation.mjs'
import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import path from 'node:path'
import { eventually } from '../../test/support/servers/cluster.js'
import { isolateCommand, readComposeCommands, readGuideCommands } from './containers/commands.js'
import { createSandbox } from './containers/sandbox.js'

using sandbox = await createSandbox()
const { name: image, run } = sandbox

const serverVariables =
  '-e ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 -e ETCD_DATA_DIR=/etcd-data ' +
  '-e ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379'

/** Runs a line that starts a server in the background, and returns the ID of its container. */
async function startServer(line: string): Promise<string> {
  const id = (await run(line)).trim()
  await eventually('a healthy server', () => run(`docker exec ${id} etcdctl endpoint health`))
  return id
}

/** A server that did not get the signal would be killed, and exit with 137. */
async function stopServer(id: string): Promise<void> {
  await run(`docker stop -t 60 ${id}`)
  assert.equal(await run(`docker wait ${id}`), '0\n')
  await run(`docker rm --volumes ${id}`)
}

async function buildImage(): Promise<void> {
  const [[build] = []] = readGuideCommands('Build the container image')
  assert(build !== undefined, 'the install guide has no command that builds the image')
  // Without a value, the flag takes the value of the variable.
  const baseFlag = process.env.BASE_IMAGE ? ' --build-arg BASE_IMAGE' : ''
  await run(`${isolateCommand(build, sandbox)}${baseFlag}`)
  // Docker's legacy builder leaves the first stage as an image without a tag.
  sandbox.adoptImage((await run(`docker build --quiet --target build .${baseFlag}`)).trim())
}

/**
 * Gives the image to every service that would build the same one. Without BuildKit, Compose shares
 * no cache with `docker build`, and would compile the executable again for each service.
 */
async function tagServiceImages(): Promise<void> {
  const { services }: { services: Record<string, { build?: unknown }> } = JSON.parse(
    await run('docker compose config --format json'),
  )
  for (const [service, { build }] of Object.entries(services)) {
    if (build === undefined) continue
    assert.deepEqual(build, { context: sandbox.folder, dockerfile: 'Dockerfile' })
    await run(`docker tag ${image} ${sandbox.name}-${service}`)
  }
}

/** The second round finds the volume and the file of the first. */
async function checkGuide(): Promise<void> {
  const [[server] = [], clients = []] = readGuideCommands('Run the container image')
  assert(server !== undefined, 'the install guide has no command that starts a server')
  for (const round of [1, 2]) {
    const id = await startServer(isolateCommand(server, sandbox))
    let output = ''
    for (const command of clients) output += await run(isolateCommand(command, sandbox))
    assert.match(output, /^OK\n\/app\/name\nshop\nSnapshot saved/)
    assert.equal(statSync(path.join(sandbox.folder, 's.db')).uid, process.getuid?.())
    const get = 'get --snapshot s.db /app/name -w json'
    const saved = await run(`docker run --rm --user "$(id -u)" -v "$PWD:/data" ${image} ${get}`)
    assert.equal(JSON.parse(saved).kvs[0].version, round)
    await stopServer(id)
  }
}

async function checkEntryPoint(): Promise<void> {
  const start = 'docker run --rm --network none'
  const help = await run(`${start} ${image} --help`)
  assert.equal(await run(`${start} ${image}`), help)
  assert.equal(await run(`${start} ${image} tsctl --help`), help)
  // A `command:` of Kubernetes replaces the entry point.
  assert.equal(await run(`${start} ${serverVariables} --entrypoint tsctl ${image}`), help)
  assert.match(await run(`${start} ${image} etcdctl version`), /^etcdctl version: /)
  assert.match(await run(`${start} ${image} etcdutl version`), /^etcdutl version: /)
  await run(`${start} ${image} /missing`, { exitCode: 127 })
  await run(`${start} ${image} /tmp`, { exitCode: 126 })

  // The shell is process 1, has the input and its arguments, and ignores no signal.
  const script = 'echo "$$ $1,$2"; grep SigIgn /proc/self/status; exit 42'
  const shell = `echo '${script}' | ${start} -i ${image} sh -s é ''`
  assert.match(await run(shell, { exitCode: 42 }), /^1 é,\nSigIgn:\s0+\n$/)

  // A shell as the entry point would drop or change these variables.
  const variables = ['db.host=a', 'log-level=b', 'IFS=c', 'PWD=d']
  const flags = variables.map((variable) => `-e ${variable}`).join(' ')
  for (const args of ['run -- env', '/bin/env']) {
    const lines = (await run(`${start} ${flags} ${image} ${args}`)).split('\n')
    for (const variable of variables) assert(lines.includes(variable), `${args} lacks ${variable}`)
  }

  const restrictions = '--network none --read-only --user 4711 -v /etcd-data'
  for (const args of ['', '/usr/local/bin/etcd', 'server']) {
    const id = await startServer(
      `docker run -d ${restrictions} ${serverVariables} ${image} ${args}`,
    )
    await stopServer(id)
  }
}

/** Restores the file that the commands of the Compose file have copied, and returns a value. */
async function readRestoredKey(key: string): Promise<string> {
  const volume = `${image}-restored`
  const mounts = `--user "$(id -u)" -v "$PWD:/data" -v ${volume}:/etcd-data`
  const restore = 'etcdutl snapshot restore snapshot.db --data-dir /etcd-data'
  await run(`docker run --rm ${mounts} ${image} ${restore}`)
  const id = await startServer(`docker run -d ${mounts} ${serverVariables} ${image}`)
  const value = await run(`docker exec ${id} etcdctl get ${key} --print-value-only`)
  await stopServer(id)
  await run(`docker volume rm ${volume}`)
  return value
}

/** `server` distinguishes the snapshot of this call from that of an earlier one. */
async function checkCompose(server: string, env: Record<string, string>): Promise<void> {
  const composeRun = (args: string, exitCode = 0) =>
    run(`docker compose run --rm ${args}`, { env, exitCode })

  await composeRun(`tsctl put /server ${server}`)
  const getFromHost = `--endpoints ${sandbox.address} get /server --print-value-only`
  assert.equal(await run(`docker run --rm --network host ${image} ${getFromHost}`), `${server}\n`)
  const wget = `/bin/wget -O- --post-data '{"key":"YQ=="}' http://${sandbox.address}/v3/kv/range`
  const callGateway = `docker run --rm --network host ${image} ${wget} 2>&1`
  assert.match(await run(callGateway, { exitCode: 1 }), / 404 /)
  await composeRun('tsctl-secure put /message hello')
  // The set-up of the users can be repeated, and passwords are checked after it.
  await composeRun('enable-auth')
  // Docker would take a minute to notice that the health check lacks the password.
  await run('docker compose exec -T etcd-secure etcdctl endpoint health', { env })
  assert.match(await composeRun('tsctl-secure --user root:wrong get /message 2>&1', 2), /invalid/)

  let output = ''
  for (const command of readComposeCommands()) output += await run(`${command} 2>&1`, { env })
  assert.equal(output.match(/ is healthy/g)?.length, 3)
  assert.match(output, /^\/message\nhello$/m)
  assert.equal(await readRestoredKey('/server'), `${server}\n`)

  // The last command was `down`, which keeps the keys and the working folder.
  assert.equal(await composeRun('tsctl get mykey'), 'mykey\nmyvalue\n')
  for (const service of ['tsctl', 'tsctl-cluster', 'tsctl-secure']) {
    const get = 'get --snapshot snapshot.db mykey --print-value-only'
    assert.equal(await composeRun(`${service} ${get}`), 'myvalue\n')
  }
  await run('docker compose down', { env })
}

/** Each arrangement must still have the key that the server of the other image has stored. */
async function checkImageChange(from: Record<string, string>, to: Record<string, string>) {
  const value = from.ETCD_IMAGE ?? 'etcd'
  for (const service of ['tsctl', 'tsctl-cluster', 'tsctl-secure']) {
    const tsctl = `docker compose run --rm ${service}`
    await run(`${tsctl} put image ${value}`, { env: from })
    await run('docker compose down', { env: from })
    assert.equal(await run(`${tsctl} get image --print-value-only`, { env: to }), `${value}\n`)
    await run('docker compose down', { env: to })
  }
}

async function checkFailover(env: Record<string, string>): Promise<void> {
  await run('docker compose run --rm tsctl-cluster put /before kill', { env })
  // Without --no-deps, Compose would start the killed member again.
  const tsctl = (args: string, exitCode = 0) =>
    run(`docker compose run --rm --no-deps tsctl-cluster ${args}`, { env, exitCode })
  const leader = await eventually(
    'a leader',
    async () => /^(\S+) +leader /m.exec(await tsctl('status'))?.[1],
  )
  await run(`docker kill "$(docker compose ps --quiet ${leader})"`, { env })

  await eventually('a write after the election', () => tsctl('put /after kill'))
  assert.equal(await tsctl('get / --prefix'), '/after\nkill\n/before\nkill\n')
  // On a busy machine, a running member can also miss the short deadline of `status`.
  const status = await eventually('two healthy members', async () => {
    const table = await tsctl('status', 1)
    return table.includes('2 of 3 members healthy') ? table : undefined
  })
  assert.match(status, new RegExp(`^${leader} +- `, 'm'))
  assert.doesNotMatch(status, new RegExp(`^${leader} +\\S+ +healthy`, 'm'))
}

await buildImage()
await tagServiceImages()
await checkGuide()
await checkEntryPoint()
await checkCompose('etcd', {})
await checkImageChange({}, { ETCD_IMAGE: image })
await checkCompose('bundled', { ETCD_IMAGE: image })
await checkImageChange({ ETCD_IMAGE: image }, {})
await checkFailover({ ETCD_IMAGE: image })
console.log('The image and docker-compose.yml work.')
