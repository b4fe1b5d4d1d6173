// This module runs `doctor`, `status` and other commands on given endpoints.
import { run } from '../../support/cli/run.js'
import { freePorts } from '../../support/network/free-ports.js'

export const runAt = (endpoints: readonly string[], ...args: string[]) =>
  run([...args, `--endpoints=${endpoints}`], { connection: 'real' })

export async function doctor(...endpoints: string[]) {
  const { code, stdout } = await runAt(endpoints, 'doctor', '--timeout=60s', '-w', 'json')
  const rows: { result: string; problem: string; remedy: string }[] = JSON.parse(`${stdout}`)
  const failures = rows.filter(({ result }) => result === 'failure')
  return { code, problems: failures.map(({ problem }) => problem), remedy: failures[0]?.remedy }
}

export const status = (...endpoints: string[]) => runAt(endpoints, 'status', '--timeout=60s')

export const freeUrls = async (count: number) =>
  (await freePorts(count)).map((port) => `http://127.0.0.1:${port}`)
