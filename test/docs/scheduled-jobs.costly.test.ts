// Runs each scheduled job of the guides as written, with the policy and the profile of its guide:
// once with a healthy cluster, and once with the cluster down. The second run must fail, and leave
// the previous backup intact. Only that run has its time limit shortened.
import assert from 'node:assert'
import { readFileSync } from 'node:fs'
import { readdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { longTimeoutEnv } from '../support/cli/run.js'
import { readCodeBlocks } from '../support/code-blocks.js'
import { freePorts } from '../support/network/free-ports.js'
import { findProgram } from '../support/programs/find-program.js'
import { needsGnuTimeout } from '../support/programs/system-programs.js'
import { needsInstalled, needsLinux } from '../support/runner/skipping.js'
import { describeWithS3, type S3Server, startS3Server } from '../support/s3/s3-server.js'
import { eventually } from '../support/servers/cluster.js'
import { type Job, type JobHost, startJobHost, type Variables } from './job-host.js'
import { pages } from './pages.js'

const readPage = (page: string) =>
  readFileSync(path.join(import.meta.dirname, '../..', page), 'utf8')

const jobPatterns = [
  /^ *([\d*][\d*/,-]* +){3}\S+ \S+ \S/gm, // A line of a crontab.
  /^ *@(hourly|daily|weekly|monthly) /gm,
  /^ *(\[Service\]|\[Timer\]|kind: CronJob|- cron:)/gm,
  /CI_PIPELINE_SOURCE == "schedule"/g,
  /(cron|scheduled) job.*:$/gm, // Advice to schedule the block that follows.
]

test('every scheduled job of the guides has a test', () => {
  const jobs = pages
    .filter((page) => page === 'README.md' || page.startsWith('docs/guides/'))
    .flatMap((page) =>
      readPage(page)
        .split(/^## /m)
        .flatMap((section) => {
          const name = `${path.basename(page)}: ${section.split('\n')[0]}`
          return jobPatterns.flatMap((pattern) => section.match(pattern) ?? []).map(() => name)
        }),
    )
  expect(jobs).toEqual([
    'backup-to-s3.md: Save a snapshot every night',
    'backup.md: Save a snapshot every night',
    'backup.md: Run it as a service',
    'backup.md: Set up alerts',
    // pipelines.costly.test.ts runs these two.
    'config-from-git.md: Run it on GitHub Actions',
    'config-from-git.md: Run it in GitLab CI',
    'database-size.md: Free space',
    'kubernetes.md: Save a daily snapshot',
  ])
})

function blocksOf(guide: string, heading: string, language: 'sh' | 'yaml' | 'json' | 'ini' = 'sh') {
  const blocks = readCodeBlocks(`docs/guides/${guide}.md`, heading, language)
  return (index: number): string => blocks.at(index) ?? assert.fail(`${heading} lacks a block`)
}

const parseAssignments = (text: string): Variables =>
  Object.fromEntries([...text.matchAll(/\b([A-Z_]+)=(\S+)/g)].map((match) => match.slice(1)))

/** Returns the last job of a crontab, which has only the variables that the crontab sets. */
function parseCrontab(crontab: string): Job {
  const lines = crontab.trimEnd().split('\n')
  const command = lines.at(-1)?.split(' ').slice(5).join(' ') ?? ''
  expect(command, 'cron ends a command at an unescaped %').not.toMatch(/(?<!\\)%/)
  const assignments = lines.filter((line) => /^\w+=/.test(line)).join('\n')
  const env = { PATH: '/usr/bin:/bin', ...parseAssignments(assignments) }
  return { script: command.replaceAll('\\%', '%'), env }
}

/** Matches the duration after `timeout` or `--command-timeout`. */
const limitPattern = /(?<=timeout[ =])\d+[mh]\b/

async function expectTimelyFailure(host: JobHost, job: Job): Promise<void> {
  // `snapshot save --keep` limits its own waits, by the default of --command-timeout.
  const hasLimit = limitPattern.test(job.script)
  if (!hasLimit) expect(job.script).toContain(' --keep ')
  const { code, output } = await host.run({
    script: job.script.replace(limitPattern, '2s'),
    env: { ...job.env, ...(!hasLimit && { ETCDCTL_COMMAND_TIMEOUT: '1s' }) },
  })
  expect(code, output).not.toBe(0)
}

/** Runs a job with and without the cluster. After each run, `read` must find the cluster's key. */
async function expectBackupToSurvive(host: JobHost, job: Job, read: Job): Promise<void> {
  await host.succeed(job)
  expect(await host.succeed(read)).toContain('/app/name\nshop\n')
  await host.stopCluster()
  await expectTimelyFailure(host, job)
  expect(await host.succeed(read)).toContain('/app/name\nshop\n')
}

/** Runs the unit and the checks of backup.md, with `location` in place of the folder. */
async function expectAlertsOnlyWithoutCluster(host: JobHost, location: string, env: Variables) {
  const relocate = (text: string): string => text.replaceAll('/backup/prod', location)
  const unit = relocate(blocksOf('backup', 'Run it as a service', 'ini')(0))
  const [port] = await freePorts(1)
  const command = /^ExecStart=(.*)/m.exec(unit)?.[1]?.replace(':9379', `:${port}`)
  const environmentFile = {
    ...longTimeoutEnv,
    ...env,
    ETCDCTL_ENDPOINTS: host.endpoint,
    ETCDCTL_CACERT: '/pki/ca.crt',
    ETCDCTL_CERT: '/pki/healthcheck-client.crt',
    ETCDCTL_KEY: '/pki/healthcheck-client.key',
    ...(host.s3Endpoint !== undefined && { ETCDCTL_S3_ENDPOINT: host.s3Endpoint }),
  }
  await using _agent = host.start({ script: `exec ${command}`, env: environmentFile })
  await host.succeed({ script: `tsctl context set prod --backup ${location}` })
  const checks = relocate(blocksOf('backup', 'Set up alerts')(0))
  const [status = '', verify = '', ...others] = checks.trimEnd().split('\n')
  expect(others).toEqual([])
  await eventually('the first snapshot', () => host.succeed({ script: status, env }))
  await host.succeed({ script: verify, env })

  await host.stopCluster()
  await expectTimelyFailure(host, { script: verify, env })
  expect(status).toMatch(limitPattern)
  const script = status.replace('--max-lag 1m', '--max-lag 1s')
  await eventually('the alert', async () => (await host.run({ script, env })).code || undefined)
  const read = `tsctl --context prod get /app/name --from ${location}`
  expect(await host.succeed({ script: read, env })).toContain('/app/name\nshop\n')
}

const crontab = blocksOf('backup', 'Save a snapshot every night')(0)
const readSavedFile = {
  script: `f=$(ls /backup/etcd-*.db | tail -n 1) &&
    tsctl snapshot verify "$f" && tsctl get /app/name --from "$f"`,
}

/** Fills /backup with 14 earlier files of the host's cluster, and returns their names. */
async function addOldFiles(host: JobHost): Promise<string[]> {
  const status = await host.succeed({ script: 'tsctl --context prod get /app/name -w json' })
  const id = BigInt(/"cluster_id":(\d+)/.exec(status)?.[1] ?? 0).toString(16)
  const nameOf = (day: number) => `etcd-${id}-199901${day}T023000Z-r1.db`
  const names = Array.from({ length: 14 }, (_, index) => nameOf(11 + index))
  for (const name of names) await writeFile(path.join(host.root, 'backup', name), '')
  return names
}

const listBackup = async (host: JobHost) => (await readdir(path.join(host.root, 'backup'))).sort()

describe('on a machine', needsLinux, () => {
  test('the crontab keeps 14 snapshots, and removes none after a failure', async () => {
    await using host = await startJobHost()
    const old = await addOldFiles(host)
    await expectBackupToSurvive(host, parseCrontab(crontab), readSavedFile)
    expect(await listBackup(host)).toEqual([...old.slice(1), expect.stringMatching(/-r2\.db$/)])
  })

  test('the crontab fails and removes nothing if the cluster has lost its keys', async () => {
    await using host = await startJobHost()
    const old = await addOldFiles(host)
    await host.succeed({ script: 'tsctl --context prod del /app/name' })
    const { script, env } = parseCrontab(crontab)
    expect((await host.run({ script, env: { ...longTimeoutEnv, ...env } })).code).toBe(7)
    expect(await listBackup(host)).toEqual(old)
  })

  test('the checks of the service', needsGnuTimeout, async () => {
    await using host = await startJobHost()
    await expectAlertsOnlyWithoutCluster(host, '/backup/prod', {})
  })

  test('the defragmentation', async () => {
    await using host = await startJobHost()
    const job = { script: blocksOf('database-size', 'Free space')(-1) }
    await host.succeed({ script: 'tsctl context use prod' })
    await host.succeed(job)
    await host.stopCluster()
    await expectTimelyFailure(host, job)
  })

  test('the CronJob', async () => {
    const { spec } = parse(blocksOf('kubernetes', 'Save a daily snapshot', 'yaml')(0))
    const { activeDeadlineSeconds, backoffLimit, podFailurePolicy, template } =
      spec.jobTemplate.spec
    const [{ command = ['tsctl'], args, env }] = template.spec.containers
    const script = [...command, ...args].join(' ')
    // The deadline also ends a Pod that never starts, and must leave time for every attempt.
    const attemptSeconds = 60 * Number(/--command-timeout=(\d+)m/.exec(script)?.[1])
    expect(activeDeadlineSeconds).toBeGreaterThan((backoffLimit + 1) * attemptSeconds)
    const onExitCodes = { operator: 'In', values: expect.arrayContaining([7]) }
    expect(podFailurePolicy.rules).toEqual([{ action: 'FailJob', onExitCodes }])
    expect(template.spec.restartPolicy).toBe('Never')
    await using host = await startJobHost()
    const variables: { name: string; value: string }[] = env
    const job = {
      script,
      env: Object.fromEntries(variables.map(({ name, value }) => [name, value])),
    }
    await expectBackupToSurvive(host, job, readSavedFile)
    const listing = blocksOf('backup', 'Save a snapshot every night')(1)
    expect(await host.succeed({ script: listing })).toMatch(/etcd-.*-r2\.db/)
  })
})

function testBucketJobs(): void {
  const connect = 'Connect to a bucket'
  const keys = { accessKey: 'backup', secretKey: 'secret-of-backup' }
  const env = parseAssignments(blocksOf('backup-to-s3', connect)(0))
  const save = blocksOf('backup-to-s3', 'Save a snapshot')
  const nightly = blocksOf('backup-to-s3', 'Save a snapshot every night')(0)
  const restore = blocksOf('backup-to-s3', 'Restore a nightly snapshot')
  let s3: S3Server
  beforeAll(async () => {
    s3 = await startS3Server('minio')
    await s3.createBucket('backups')
    await s3.addUser(keys, blocksOf('backup-to-s3', connect, 'json')(0))
  })
  afterAll(() => s3[Symbol.asyncDispose]())
  const startHost = () => startJobHost({ endpoint: s3.endpoint, keys })

  test('the crontab, after the commands that precede it', async () => {
    await using host = await startHost()
    await host.succeed({ script: save(0), env })
    await host.succeed({ script: save(1), env })
    const job = parseCrontab(nightly)
    expect(job.env).toMatchObject(env)
    // The policy must allow the removal, which the second run needs if it keeps only one file.
    await host.succeed(job)
    const output = await host.succeed({
      ...job,
      script: job.script.replace('--keep 14', '--keep 1'),
    })
    expect(output).toContain('Removed s3://backups/nightly/etcd-')
    const script = `tsctl --context prod get /app/name --from ${/saved at (.*)/.exec(output)?.[1]}`
    await expectBackupToSurvive(host, job, { script, env })
  })

  test('a restore after a mass deletion needs only the prefix', async () => {
    await using host = await startHost()
    // Every host has the same cluster ID, so this test needs a prefix of its own.
    const relocate = (block: string) => block.replace('/nightly', '/nightly/three')
    const job = parseCrontab(relocate(nightly))
    for (const value of ['first', 'second', 'third']) {
      await host.succeed({ script: `tsctl --context prod put /app/name ${value}` })
      await host.succeed(job)
    }
    await host.succeed({ script: 'tsctl --context prod del /app/name' })
    expect((await host.run({ ...job, env: { ...longTimeoutEnv, ...job.env } })).code).toBe(7)
    await host.stopCluster()
    const listing = await host.succeed({ script: relocate(restore(0)), env })
    const listed = listing.match(/s3:\S+/g) ?? []
    expect(listed).toHaveLength(3)
    await host.succeed({ script: restore(1), env: { ...env, snapshot: listed[1] } })
    const read = { script: 'tsctl get /app/name --from new.etcd && rm -r new.etcd' }
    expect(await host.succeed(read)).toBe('/app/name\nsecond\n')

    const snapshot = 's3://backups/nightly/three'
    const { code, output } = await host.run({ script: restore(1), env: { ...env, snapshot } })
    expect([code, output]).toEqual([1, expect.stringContaining(listed.join('\n  '))])
    await host.succeed({ script: /: (tsctl .*)/.exec(output)?.[1] ?? 'false', env })
    expect(await host.succeed(read)).toBe('/app/name\nthird\n')
  })

  test('the checks of the service', async () => {
    await using host = await startHost()
    await expectAlertsOnlyWithoutCluster(host, 's3://backups/prod', env)
  })

  const hasPrograms = findProgram('age') !== undefined && findProgram('aws') !== undefined

  test('age, and the way back', needsInstalled(hasPrograms, 'age or the AWS CLI'), async () => {
    await using host = await startHost()
    const step = blocksOf('backup-to-s3', 'Encrypt a snapshot with age')
    await host.succeed({ script: step(0) })
    const read = `rm -f prod.db* && ${step(2).trimEnd()} && tsctl get /app/name --from prod.db`
    await expectBackupToSurvive(host, { script: step(1), env }, { script: read, env })
  })
}

describe('with a bucket', needsLinux, () => describeWithS3('MinIO', testBucketJobs, 'minio'))

test('every command of the S3 guide names the context that has the endpoint', () => {
  const commands = readPage('docs/guides/backup-to-s3.md').match(/tsctl \S.* .?s3:\/\/.*/g) ?? []
  expect(commands.length).toBeGreaterThan(0)
  expect(commands.filter((it) => !/^tsctl (--context|context set) prod /.test(it))).toEqual([])
})
