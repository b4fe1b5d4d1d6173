// Tests the examples of the manual that use a second cluster, whose processes elect a leader and
// lose a member. UPDATE_GOLDEN=1 writes the actual output into the pages.
import { test } from 'vitest'
import { startSyntheticBackup } from '../support/backups/synthetic-backup.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { testDir } from '../support/disks/test-dirs.js'
import { startProcessCluster } from '../support/servers/cluster.js'
import { compareOrUpdate, inputsOf, pagesWithProd } from './page-examples.js'
import { recordTranscripts } from './transcript.js'

// `prod` has three members, of which m3 is dead, and a backup that recorded the deletion of its
// orders at 14:05.
test('the examples that use two clusters print what is shown', async () => {
  const flags = ['--strict-reconfig-check=false', '--heartbeat-interval=50']
  await using prod = await startProcessCluster({ programs: ['tsctl', 'tsctl', 'tsctl'], flags })
  const folder = testDir()
  const endpoints = prod.endpoints.join(',')
  const tsctl = createTsctl({ server: endpoints })
  await tsctl("put /orders/1 'two lamps'")
  await tsctl("put /orders/2 'a chair'")
  const backup = await startSyntheticBackup(folder, prod.endpoints[0] ?? '')
  await tsctl('del /orders/ --prefix')
  const deletedMs = Date.now() - 3_600_000
  await backup.follow((revision) => deletedMs - (revision === 4 ? 0 : 3_600_000))
  await prod.members[2]?.stop('SIGKILL')

  const minuteBefore = new Date(deletedMs - 60_000).toISOString()
  const toActualInput = (line: string) =>
    line.replace('@14:04', `@${minuteBefore}`).replace('/backup/prod', folder)
  const toDocumentedOutput = (text: string) =>
    prod.members.reduce(
      (text, { endpoint, peerUrl }, index) =>
        text
          .replaceAll(endpoint, `10.0.0.${index + 1}:2379`)
          .replaceAll(/:\d+$/.exec(endpoint)?.[0] ?? endpoint, ':2379')
          .replaceAll(peerUrl, `http://10.0.0.${index + 1}:2380`),
      text.replaceAll(`@${minuteBefore}`, '@14:04').replaceAll(folder, '/backup/prod'),
    )
  const setupCommands = [
    'tsctl context set staging',
    'unset ETCDCTL_ENDPOINTS',
    `tsctl context set prod --endpoints ${endpoints}`,
    'tsctl context use staging',
  ]
  for (const page of pagesWithProd) {
    const examples = inputsOf(page).map((input) => input.map(toActualInput))
    const [, ...printed] = await recordTranscripts([setupCommands, ...examples])
    compareOrUpdate(page, printed.map(toDocumentedOutput))
  }
})
