// This module has the checks that start a real etcd. Each returns its failures.
import { setPassword } from '../../../../src/data/snapshot/member/set-password.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { systemRandom } from '../../../../src/platform/random.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import type { KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import { run } from '../../../support/cli/run.js'
import type { Scenario } from '../damage/scenario.js'
import { writeDirectory } from '../directory.js'
import {
  allKeys,
  type EtcdOptions,
  EtcdStartError,
  restoreMember,
  startEtcd,
} from '../etcd-process.js'
import { passwords, type State, toKeyState } from '../model.js'
import { differingEntries } from './differences.js'

/**
 * If `doctor` accepts the directory `damagedDir`, etcd must start on a copy of it. It must also
 * serve the keys of `exactState`, which is the result of the salvage if that is exact.
 */
export async function checkDoctor(
  scenario: Scenario,
  { damagedDir, exactState }: { damagedDir: string; exactState: State | undefined },
  copy: EtcdOptions,
): Promise<string[]> {
  const { code, shown } = await run(['doctor', '--from', damagedDir])
  if (code !== 0) {
    return scenario.damage.size > 0 ? [] : [`doctor: it rejects an undamaged directory: ${shown}`]
  }
  writeDirectory(copy.dataDir, scenario.files)
  try {
    await using etcd = await startEtcd(copy)
    if (exactState === undefined) return []
    const user = exactState.settings.has('authentication') ? 'root' : undefined
    await using client = await etcd.connect(user)
    const { kvs } = await client.kv.range(allKeys, { deadlineMs: 60_000 })
    return differingEntries(exactState.keys, toKeyStates(kvs)).map(
      (it) => `doctor: it exits with 0, but etcd serves another key: ${JSON.stringify(it)}`,
    )
  } catch (error) {
    if (!(error instanceof EtcdStartError)) throw error
    return [`doctor: it exits with 0, but etcd does not start: ${error.message}`]
  }
}

const toKeyStates = (kvs: readonly KeyValue[]) =>
  new Map(kvs.map((record) => [record.key.toString(), toKeyState(record)]))

/** etcd must start from the restored snapshot `file`, serve its keys and accept a write. */
export async function checkRestore(
  file: string,
  state: State,
  options: EtcdOptions & { bumpRevision: number },
): Promise<string[]> {
  const { dataDir, bumpRevision } = options
  await restoreMember(file, { dataDir, bumpRevision })
  // If root was lost, the salvage says to set its password in this way.
  if (
    state.settings.has('authentication') &&
    !state.settings.get('user root')?.includes(passwords[0])
  ) {
    const deps = { files: systemFiles, clock: systemClock, random: systemRandom }
    await setPassword(dataDir, { user: 'root', password: passwords[0] }, deps)
  }
  await using etcd = await startEtcd(options)
  await using client = await etcd.connect(state.settings.has('authentication') ? 'root' : undefined)
  const callOptions = { deadlineMs: 60_000 }
  const { kvs, header } = await client.kv.range(allKeys, callOptions)
  await client.kv.put({ key: Buffer.from('/probe') }, callOptions)
  const failures = differingEntries(state.keys, toKeyStates(kvs)).map(
    (difference) => `restore: etcd serves another key: ${JSON.stringify(difference)}`,
  )
  if (bumpRevision === 0 && Number(header?.revision) !== state.revision) {
    failures.push(`restore: etcd is at revision ${header?.revision}, not ${state.revision}`)
  }
  return failures
}
