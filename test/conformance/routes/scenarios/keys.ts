// The scenarios of the commands that read, write, watch and transfer keys.
import { writeFile } from 'node:fs/promises'
import { expect } from 'vitest'
import { type Scenario, withoutNewWatches } from '../scenario.js'
import { writeAppKeys } from './app-keys.js'

/** An export names the endpoints from which it was read. */
const sourcePattern = /"from":"[^"]*"/g

export const keyScenarios: readonly Scenario[] = [
  {
    name: 'reading keys',
    commands: ['get', 'ls', 'find', 'du', 'env'],
    async run(trial) {
      await writeAppKeys(trial)
      expect((await trial.tsctl('get /app/a')).stdout).toBe('/app/a\n2\n')
      await trial.tsctl('get /app/a --rev 2 --consistency s')
      await trial.tsctl('get /app/ --prefix --limit 2 --keys-only --order DESCEND')
      await trial.tsctl('get /app/ --prefix --min-mod-rev 6 --sort-by MODIFY')
      await trial.tsctl('ls /app')
      await trial.tsctl('find /app -l --sort-by revision')
      await trial.tsctl('du /app')
      const leased = await trial.tsctl('get /app/ --prefix --keys-only --where ttl!= --columns key')
      expect(leased.stdout).toBe('/app/leased\n')
      await writeFile(`${trial.dir}/check.sh`, 'test "$B" = 3')
      await trial.tsctl('env /app/dir -- sh DIR/check.sh')
    },
  },
  {
    // grpc-proxy has a cache, which does not see the writes of clients that bypass it.
    name: 'reading keys again after another client has changed them',
    commands: ['get', 'ls', 'find', 'du', 'export', 'wait'],
    async run(trial) {
      for (const value of ['first', 'second']) {
        await trial.put('/app/a', value)
        await trial.put(`/app/${value}`, value)
        expect((await trial.tsctl('get /app/a')).stdout).toBe(`/app/a\n${value}\n`)
        for (const line of ['ls /app', 'find /app', 'du /app', `wait /app/a --value ${value}`]) {
          await trial.tsctl(line)
        }
        await trial.tsctl('export /app/', { varying: sourcePattern })
      }
    },
  },
  {
    name: 'writing keys',
    commands: ['put', 'del', 'txn', 'edit'],
    async run(trial) {
      await writeAppKeys(trial)
      await trial.tsctl('put /app/a 3 --prev-kv') // 9
      await trial.tsctl('put /app/a 4 --if-rev 9') // 10
      await trial.tsctl('put /app/a 5 --if-rev 9', { code: 7 })
      await trial.tsctl('put /app/a 5 --if-absent', { code: 7 })
      await trial.tsctl('put /app/leased m --ignore-lease')
      await trial.tsctl('txn', { stdin: 'value("/app/a") = "4"\n\nput /t 1\nget /app/a\n\n\n' })
      await trial.tsctl('txn', { stdin: 'mod("/t") = "0"\n\nput /t 2\n\ndel /t\n\n' })
      await trial.tsctl('edit /app/a', { env: { VISUAL: 'sed -i.old s/4/edited/' } })
      await trial.tsctl('del /app/dir/ --prefix --prev-kv')
      expect((await trial.state()).keys).toEqual([
        '/app/a=edited, version 5',
        '/app/leased=m, version 2, leased',
        '/zebra=4, version 1',
      ])
    },
  },
  {
    name: 'reading past changes',
    commands: ['history', 'find', 'diff'],
    async run(trial) {
      await writeAppKeys(trial)
      await trial.tsctl('history /app/a --diff')
      expect((await trial.tsctl('history /app/gone')).stdout).toContain('last')
      await trial.tsctl('history /app/')
      expect((await trial.tsctl('find /app --deleted')).stdout).toContain('/app/gone')
      await trial.tsctl('diff /app --from 2')
    },
  },
  {
    name: 'undoing changes',
    commands: ['rollback'],
    async run(trial) {
      await writeAppKeys(trial)
      await trial.tsctl('rollback /app/ --deleted')
      await trial.tsctl('rollback --changes 3 --yes')
      await trial.tsctl('rollback /app/dir --from 6 --prune --yes')
      expect((await trial.state()).keys).toEqual([
        '/app/a=1, version 3',
        '/app/gone=last, version 1',
        '/app/leased=l, version 1, leased',
        '/zebra=4, version 1',
      ])
    },
  },
  {
    name: 'compacting the history',
    commands: ['compaction', 'get', 'watch', 'history'],
    async run(trial) {
      await writeAppKeys(trial)
      await trial.tsctl('get /app/a --rev 2')
      await trial.tsctl('compaction 4 --physical')
      for (const { connection } of trial.members.all) {
        const read = connection.kv.range({ key: Buffer.from('/app/a'), revision: '3' })
        await expect(read).rejects.toThrow('compacted')
      }
      await trial.tsctl('get /app/a --rev 2', { code: 1 })
      await trial.tsctl('watch /app/a --rev 2', { code: 5 })
      await trial.tsctl('history /app/')
    },
  },
  {
    name: 'watching keys',
    commands: ['watch', 'wait'],
    hasOverlappingWatches: true,
    async run(trial) {
      await writeAppKeys(trial)
      await trial.tsctl('watch /app/ --prefix --rev 2 --count 6 --prev-kv')
      await trial.tsctl('watch /app/ --prefix --rev 2 --only delete --count 1')
      const wait = trial.start('wait /app/a --value 3')
      const watch = trial.start('watch /app/ --prefix --initial')
      await watch.waitForOutput(/leased\nl\n/)
      await trial.put('/app/a', '3')
      await watch.waitForOutput(/\/app\/a\n3\n/)
      expect(await wait.code).toBe(0)
      await trial.kill(watch)
    },
  },
  {
    name: 'watching several keys on one stream',
    commands: ['watch'],
    async run(trial) {
      await writeAppKeys(trial)
      const watch = trial.start('watch -i')
      watch.type('watch /app/dir/b --rev 2\n')
      await watch.waitForOutput(/b\n3\n/)
      await trial.expireTokens()
      watch.type('watch /zebra --rev 2\n')
      await watch.waitForOutput(/zebra\n4\n/)
      await trial.put('/app/dir/b', '5')
      await watch.waitForOutput(/b\n5\n/)
      await trial.put('/zebra', '6')
      await watch.waitForOutput(/zebra\n6\n/)
      await trial.kill(watch)
    },
    refusal: {
      on: withoutNewWatches,
      async run(trial) {
        await writeAppKeys(trial)
        const watch = trial.start('watch /app/dir/b --rev 2')
        await watch.waitForOutput(/b\n3\n/)
        await trial.expireTokens()
        // The proxy does create such a watch in some runs, and its result must then be right.
        const { code, stdout, stderr } = await trial.attempt('watch /zebra --rev 2 --count 1')
        const refusal = [1, '', expect.stringMatching(/grpc-proxy .* creates no watch/)]
        expect([code, stdout, stderr]).toEqual(code === 0 ? [0, 'PUT\n/zebra\n4\n', ''] : refusal)
      },
    },
  },
  {
    name: 'exporting and importing keys',
    commands: ['export', 'import', 'diff'],
    async run(trial) {
      await writeAppKeys(trial)
      const { stdout } = await trial.tsctl('export /app/', { varying: sourcePattern })
      await writeFile(`${trial.dir}/app.jsonl`, stdout)
      await trial.put('/app/a', 'changed')
      await trial.put('/app/extra', 'added')
      await trial.tsctl('diff /app/ --from DIR/app.jsonl --exit-code', { code: 7 })
      await trial.tsctl('import DIR/app.jsonl --prune --yes')
      await trial.tsctl('diff /app/ --from DIR/app.jsonl --exit-code')
      expect((await trial.state()).keys).toContain('/app/a=2, version 4')
    },
  },
  {
    name: 'importing and reading more keys than one request holds',
    commands: ['import', 'export', 'copy', 'del'],
    async run(trial) {
      const entries = Array.from({ length: 300 }, (_, at) => [`k${at}`, 'v'.repeat(4000)])
      await writeFile(`${trial.dir}/many.json`, JSON.stringify(Object.fromEntries(entries)))
      await trial.tsctl('import DIR/many.json --to-prefix /many/')
      await trial.tsctl('copy /many/ /moved/ --move --yes')
      expect((await trial.state()).keys).toHaveLength(300)
      await trial.tsctl('export /moved/', { varying: sourcePattern })
      await trial.tsctl('del /moved/ --prefix --regex k1 --where size=4000')
      await trial.tsctl('del /moved/ --prefix')
    },
  },
  {
    name: 'copying keys within and between clusters',
    commands: ['copy', 'diff'],
    async run(trial) {
      await writeAppKeys(trial)
      await trial.startOther()
      await trial.tsctl('copy /app/ /kept/ --leases keep')
      await trial.tsctl('copy /app/ --to other --leases renew')
      await trial.tsctl('diff /app/ --from routed --context other --exit-code')
      await trial.tsctl('copy /app/ /back/ --to routed --context other --leases renew')
      expect((await trial.state()).keys).toContain('/back/leased=l, version 1, leased')
    },
  },
]
