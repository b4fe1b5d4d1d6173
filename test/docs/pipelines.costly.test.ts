// Tests the CI pipelines of docs/guides/config-from-git.md: their shell steps run against a server,
// in a project that has the files of the page, and actionlint checks the GitHub workflow.

import { execFile, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { startServer } from '../../src/sdk/test-server/library.js'
import { longTimeoutEnv } from '../support/cli/run.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { programArgv } from '../support/programs/program.js'
import { needsBash } from '../support/programs/system-programs.js'

const page = readFileSync(
  path.join(import.meta.dirname, '../../docs/guides/config-from-git.md'),
  'utf8',
)

/** Returns the YAML block of the page whose first line names `file`. */
function blockOf(file: string): string {
  const block = page.split('```').find((text) => text.startsWith(`yaml\n# ${file}\n`))
  if (block === undefined) throw new Error(`the page has no block for ${file}`)
  return block.slice('yaml\n'.length)
}

const workflow = blockOf('.github/workflows/etcd.yml')
const secrets = { ETCD_ROOT_PASSWORD: 's3cret-root', SHOP_PASSWORD: 's3cret-shop' }

const project = suiteDir()
beforeAll(async () => {
  // The dependency is a local package that starts the build, so that `npm ci` needs no registry.
  const manifest = { dependencies: { tsctl: 'file:tool' } }
  const tool = { name: 'tsctl', version: '0.0.0', bin: { tsctl: 'tsctl' } }
  const packages = { '': manifest, 'node_modules/tsctl': { resolved: 'tool', link: true }, tool }
  const contents = {
    'package.json': JSON.stringify(manifest),
    'package-lock.json': JSON.stringify({ lockfileVersion: 3, packages }),
    '.npmrc': 'offline=true\naudit=false\nfund=false\nupdate-notifier=false\n',
    'tool/package.json': JSON.stringify(tool),
    'tool/tsctl': `#!/bin/sh\nexec '${programArgv().join("' '")}' "$@"\n`,
    'etcd/app.yaml': 'token: s3cret-value\n',
    'etcd/access.yaml': blockOf('etcd/access.yaml'),
  }
  for (const [name, content] of Object.entries(contents)) {
    await mkdir(path.dirname(path.join(project, name)), { recursive: true })
    await writeFile(path.join(project, name), content, { mode: 0o755 })
  }
})

type Variables = Record<string, string>

const globalPrefix = path.join(project, 'global')
const runnerPath = `${globalPrefix}/bin:${process.env.PATH}`

/**
 * Runs a script as both CI systems do, and returns its exit code and output. The local package also
 * replaces the published one, to which docs/internals/releasing.md switches the pipelines.
 */
function runScript(documented: string, variables: Variables): Promise<string> {
  const script = documented.replace(/tsctl-linux-x64@\S+/, './tool')
  const runnerEnv = { PATH: runnerPath, HOME: project, npm_config_prefix: globalPrefix }
  const env = { ...runnerEnv, ...longTimeoutEnv, ...variables }
  return new Promise((resolve) => {
    const options = { cwd: project, env, maxBuffer: Number.POSITIVE_INFINITY }
    execFile('bash', ['-eo', 'pipefail', '-c', script], options, (error, ...output) =>
      resolve(`${error?.code ?? 0}\n${output.join('')}`),
    )
  })
}

type Stage = 'plan' | 'apply' | 'drift'
type RunStage = (stage: Stage, variables?: Variables) => Promise<string>

async function prepareGitHub(endpoint: string): Promise<RunStage> {
  const job: { env: Variables; steps: { name?: string; run: string; env?: Variables }[] } =
    parse(workflow).jobs.etcd
  const values: Variables = { ...secrets, ETCD_ENDPOINTS: endpoint }
  const [pathFile, summaryFile] = [path.join(project, 'path'), path.join(project, 'summary')]
  const runStep = async (name: string, variables: Variables): Promise<string> => {
    const step = job.steps.find((candidate) => candidate.name === name)
    if (step === undefined) throw new Error(`the workflow has no step ${name}`)
    const env = Object.entries({ ...job.env, ...step.env }).map(([variable, text]) => [
      variable,
      text.replace(/\$\{\{ (?:secrets|vars)\.(\w+) \}\}/, (_all, key: string) => values[key] ?? ''),
    ])
    await writeFile(summaryFile, '')
    const files = { GITHUB_PATH: pathFile, GITHUB_STEP_SUMMARY: summaryFile, RUNNER_TEMP: project }
    const output = await runScript(step.run, { ...Object.fromEntries(env), ...files, ...variables })
    return output + (await readFile(summaryFile, 'utf8'))
  }
  await writeFile(pathFile, '')
  expect(await runStep('Install tsctl', {})).toMatch(/^0/)
  const PATH = (await readFile(pathFile, 'utf8')).replaceAll('\n', ':') + runnerPath
  const names = { plan: 'Plan', apply: 'Apply', drift: 'Check for drift' }
  return async (stage, variables = {}) => {
    const check = await runStep('Check the endpoints', variables)
    return check === '0\n' ? runStep(names[stage], { PATH, ...variables }) : check
  }
}

async function prepareGitLab(endpoint: string): Promise<RunStage> {
  const jobs = parse(blockOf('.gitlab-ci.yml'))
  const { variables, before_script: setup } = jobs['.etcd']
  const { ETCD_ROOT_PASSWORD: ETCDCTL_PASSWORD, SHOP_PASSWORD } = secrets
  const env = { ...variables, ETCDCTL_ENDPOINTS: endpoint, ETCDCTL_PASSWORD, SHOP_PASSWORD }
  // The installation is slow, so it runs only once.
  const install = setup.find((line: string) => line.startsWith('npm '))
  const otherSetup = setup.filter((line: string) => line !== install)
  expect(await runScript(install, env)).toMatch(/^0/)
  return (stage, overrides) =>
    runScript([...otherSetup, ...jobs[stage].script].join('\n'), { ...env, ...overrides })
}

const systems = [
  ['GitHub', prepareGitHub],
  ['GitLab', prepareGitLab],
] as const

test.each(systems)(
  'the steps for %s plan, apply, find drift, and fail without the cluster',
  needsBash,
  async (_system, prepare) => {
    await using server = await startServer({ config: { bcryptCost: 4 } })
    const runStage = await prepare(server.endpoint)
    const outputs = [await runStage('plan'), await runStage('apply'), await runStage('drift')]
    const root = await server.etcd({ user: 'root', password: secrets.ETCD_ROOT_PASSWORD })
    await root.put('/app/extra', '1')
    outputs.push(await runStage('drift'))
    expect(outputs).toEqual([
      expect.stringMatching(/^0\n.*\/app\/token.*readwrite \/shop\//s),
      expect.stringMatching(/^0\n.*authentication: enabled\n1 written/s),
      '0\n',
      '7\n- /app/extra\n',
    ])
    expect(outputs.join('')).not.toContain('s3cret')
    await server.stop()
    const shortTimeouts = { ETCDCTL_COMMAND_TIMEOUT: '1s', ETCDCTL_DIAL_TIMEOUT: '1s' }
    expect(await runStage('drift', shortTimeouts)).toMatch(/^[12]\n.*nothing listens/s)
  },
)

test.each(systems)('the steps for %s fail without endpoints', needsBash, async (_, prepare) => {
  const runStage = await prepare('')
  // Without the check, this function keeps the step from reaching the default endpoint.
  const fakeTsctl = { 'BASH_FUNC_tsctl%%': '() { echo "tsctl ran"; }' }
  expect(await runStage('apply', fakeTsctl)).toMatch(/^[1-9]\d*\n.*ETCDCTL_ENDPOINTS: .*\n$/)
})

test("a new push cancels GitHub's job only for the same pull request", () => {
  const expression = (text: string) => `\${{ ${text} }}`
  expect(parse(workflow).jobs.etcd.concurrency).toEqual({
    group: `etcd-${expression('github.event_name')}-${expression('github.ref')}`,
    'cancel-in-progress': expression("github.event_name == 'pull_request'"),
  })
})

test('every job has a time limit', () => {
  const limits = (jobs: object, field: string) => Object.values(jobs).map((job) => job[field])
  expect(limits(parse(workflow).jobs, 'timeout-minutes')).toEqual([15])
  const { '.etcd': template, ...jobs } = parse(blockOf('.gitlab-ci.yml'))
  expect(template.timeout).toBe('15m')
  expect(new Set(limits(jobs, 'extends'))).toEqual(new Set(['.etcd']))
})

/** Runs GitHub's step Plan with a shell function in place of tsctl. */
async function runPlanStep(tsctlBody: string): Promise<{ log: string; summary: string }> {
  const steps: { name?: string; run: string }[] = parse(workflow).jobs.etcd.steps
  const script = `tsctl() { ${tsctlBody}; }\n${steps.find(({ name }) => name === 'Plan')?.run}`
  const summaryFile = path.join(project, 'summary')
  await writeFile(summaryFile, '')
  const log = await runScript(script, { GITHUB_STEP_SUMMARY: summaryFile, RUNNER_TEMP: project })
  return { log, summary: await readFile(summaryFile, 'utf8') }
}

test(
  "a plan that exceeds GitHub's limit is cut off in the summary, and whole in the log",
  needsBash,
  async () => {
    const { log, summary } = await runPlanStep('seq 100000; echo "end of $1"')
    expect(log).toMatch(/^0\n.*end of import.*end of auth/s)
    expect(Buffer.byteLength(summary)).toBeLessThanOrEqual(1024 * 1024)
    expect(summary).toMatch(/^\*\*This plan is cut off.*### Keys/s)
  },
)

test('the step Plan fails if its first command fails', needsBash, async () => {
  expect((await runPlanStep('[ "$1" = auth ]')).log).toMatch(/^1\n/)
})

test('actionlint accepts the workflow', ({ skip }) => {
  const { error, status, stdout } = spawnSync('actionlint', ['-'], { input: workflow })
  skip(
    error !== undefined && 'code' in error && error.code === 'ENOENT',
    'actionlint is not installed',
  )
  expect([status, stdout.toString()]).toEqual([0, ''])
})
