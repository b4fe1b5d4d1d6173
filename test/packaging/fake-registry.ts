// This module runs a script of the project with a real npm that talks only to a local registry.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { testDir } from '../support/disks/test-dirs.js'

type Respond = (request: IncomingMessage, body: string) => [status: number, json: unknown]

/** Starts a registry for the current test, and returns a function that runs a program with it. */
export async function startFakeRegistry(respond: Respond) {
  const server = createServer(async (request, response) => {
    const [status, json] = respond(request, await text(request))
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(json))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const home = testDir()
  onTestFinished(() => {
    server.close()
  })
  const registry = `//127.0.0.1:${(server.address() as AddressInfo).port}/`
  // No other variable is inherited, so the script sees no real credentials and no real workflow.
  const baseEnv = {
    PATH: process.env.PATH,
    HOME: home,
    npm_config_registry: `http:${registry}`,
    npm_config_update_notifier: 'false',
  }
  return (args: string[], env = {}, { hasToken = true, program = process.execPath } = {}) =>
    new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
      const login = hasToken && { [`npm_config_${registry}:_authToken`]: 'npm-token' }
      execFile(program, args, { env: { ...baseEnv, ...login, ...env } }, (error, stdout, stderr) =>
        resolve({ code: error === null ? 0 : error.code, stdout, stderr }),
      )
    })
}
