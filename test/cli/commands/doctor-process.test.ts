// Runs `doctor` in the built program, where the HTTP probe loads `node:http` with `import()`.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { programArgv } from '../../support/program.js'

test('the built program diagnoses an endpoint that speaks only HTTP/1.1', async () => {
  const server = createServer((_request, response) => response.end()).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const [program = '', ...programArgs] = programArgv()
  const args = [...programArgs, '--endpoints', endpoint, 'doctor']
  const output = await new Promise<string>((resolve) => {
    const env = { PATH: process.env.PATH }
    execFile(program, args, { env }, (_error, stdout, stderr) => resolve(stdout + stderr))
  })
  expect(output).toContain(`${endpoint} speaks HTTP/1.1: it is not etcd`)
})
