// Runs correct jobs twice in a row under each level of --strict. A seed varies their data as it
// varies from day to day, and no line may fail.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { createTsctl } from '../../../support/cli/tsctl.js'
import { withContexts } from '../../../support/cli/with-contexts.js'
import { firstSeeds, repetitions } from '../../../support/runner/repetitions.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

interface Job {
  /** Runs a line whose arguments have no spaces, and requires one of the exit `codes`. */
  tsctl(line: string, options?: { codes?: number[]; stdin?: string }): Promise<string>
  pick<T>(...choices: T[]): T
  folder: string
}

const mayFindNothing = { codes: [0, 7] }

const pickValue = ({ pick }: Job): string =>
  pick('{"state":"done"}', '{"state":"failed","error":"磁盘已满"}', '{}', '[1]', 'größe', "''")

/** Writes each key on some days. */
async function putSome(job: Job, ...keys: string[]): Promise<void> {
  for (const key of keys) if (job.pick(true, false)) await job.tsctl(`put ${key} ${pickValue(job)}`)
}

async function deployAndRollBack(job: Job): Promise<void> {
  const { tsctl, pick } = job
  const lease = await tsctl('lease grant 6000 --columns id')
  await tsctl(`put /shop/instances/1 old --lease ${lease}`)
  await tsctl('put /shop/config/v1/image good')
  await tsctl(`put /staging/config/${pick('v1', 'v2')}/image bad`)
  await putSome(job, '/shop/config', '/shop/config/v1', '/shop/checks/1', '/shopping')
  const before = await tsctl('get /shop/config --prefix')
  const revision = await tsctl('endpoint status --columns revision')
  await tsctl('diff /staging/config /shop/config --exit-code', mayFindNothing)
  await tsctl('copy /staging/config /shop/config --prune --yes')
  if (pick(true, true, false)) await tsctl(`lease revoke ${lease}`)
  if (pick(true, false)) await tsctl(`put /shop/instances/${pick(1, 2)} new --ttl 6000`)
  await tsctl('wait /shop/checks/1 --where value.state=done --timeout 1ms', mayFindNothing)
  await tsctl('get /shop/checks/ --prefix --where value.error!= --exit-code', mayFindNothing)
  await tsctl(`rollback /shop --from ${revision} --prune --yes${pick('', '', ' --leases keep')}`)
  expect(await tsctl('get /shop/config --prefix')).toBe(before)
}

async function cleanUp(job: Job): Promise<void> {
  const { tsctl } = job
  const keys = ['/flags/search', '/certs/*.example.com']
  await putSome(job, ...keys, '/flags/search/owner', '/log/2025-03', '/jobs/1', '/jobs/2')
  for (const key of keys) {
    await tsctl(`ls ${key}`)
    await tsctl(`del ${key}`)
    await tsctl(`txn`, { stdin: `\ndel ${key}\n\n\n` })
    await tsctl(`wait ${key} --deleted --prefix=false`)
    await tsctl(`get ${key} --raw`, { codes: [7] })
  }
  await tsctl('get /log/2025 /log/2026')
  await tsctl('del /log/2025 /log/2026 --range')
  await tsctl('find /jobs --columns key,value.error')
  await tsctl('del /jobs/ --prefix --where value.state!=failed')
  await tsctl('del /jobs/ --prefix')
  expect(await tsctl('find /jobs')).toBe('')
}

async function backUp(job: Job): Promise<void> {
  const { tsctl, pick, folder } = job
  await tsctl('del /app --prefix')
  await tsctl('put /app/name shop')
  await putSome(job, '/app', '/app/db', '/app/db/host', '/application')
  if (pick(true, false)) await tsctl('put /app/leader a --ttl 6000')
  await tsctl('snapshot save DIR/etcd.db')
  await tsctl('snapshot verify DIR/etcd.db')
  await tsctl('get /app/db --snapshot DIR/etcd.db --exit-code', mayFindNothing)
  await tsctl('export /app --to-dir DIR/app/. --prune')
  expect(await tsctl('diff /app --from DIR/app --exit-code')).toBe('')
  if (pick(true, false)) writeFileSync(path.join(folder, 'app/added'), 'by hand')
}

async function bootstrapUsers(job: Job): Promise<void> {
  const { tsctl } = job
  await putSome(job, '/team', '/team/mode', '/team/mode/owner')
  if ((await tsctl('role list')) === '') await tsctl('role add team')
  await tsctl('role grant-permission team read /team/ --prefix')
  await tsctl('role grant-permission team write /team/mode')
  const command = (await tsctl('user list')) === '' ? 'add' : 'passwd'
  await tsctl(`user ${command} ann --interactive=false`, { stdin: job.pick('pw\n', 'pä$$\r\n') })
  await tsctl('user grant-role ann team')
  expect(await tsctl('user get ann')).toContain('Roles: team')
}

const seeds = firstSeeds(repetitions({ always: 2, all: 50 }))

test.each(seeds.flatMap((seed) => ['1', 'all'].map((level) => ({ level, seed }))))(
  'no job fails with TSCTL_STRICT=$level and seed $seed',
  async ({ level, seed }) => {
    await using server = await startEmbedded({ storage: 'memory' })
    using contexts = await withContexts()
    const numbers = fc.sample(fc.noBias(fc.nat()), { seed, numRuns: 200 })
    const env = { ...contexts.env, TSCTL_STRICT: level }
    const tsctl = createTsctl({ server, env, placeholders: { DIR: contexts.folder } })
    const job: Job = {
      folder: contexts.folder,
      pick: (...choices) => choices[Number(numbers.pop()) % choices.length],
      async tsctl(line, { codes = [0], stdin = '' } = {}) {
        const result = await tsctl(line, { stdin })
        expect(codes, `${line}: ${result.stderr}`).toContain(result.code)
        return result.stdout.trim()
      },
    }
    for (const run of [deployAndRollBack, cleanUp, backUp, bootstrapUsers]) {
      await run(job)
      await run(job)
    }
  },
)
