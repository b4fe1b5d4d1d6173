// This module executes the code blocks of the recovery guides on a real cluster that is down, and
// then again. Only their paths, endpoints and the values of their variables are replaced.
import assert from 'node:assert/strict'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { readCodeBlocks } from '../../support/code-blocks.js'
import type { Member, Program } from '../stopped-member/member.js'
import { damages } from './damage.js'
import { withTranscript } from './drill.js'
import { Operator } from './operator.js'
import { type Layout, Site, type Variables } from './site.js'

export interface Procedure {
  readonly name: string
  /** Takes the cluster down, follows the guide, and returns the revision that must be restored. */
  run(site: Site): Promise<number>
}

export async function drillGuide(
  procedure: Procedure,
  { seed, server, layout }: { seed: number; server: Program; layout: Layout },
): Promise<string[]> {
  await using site = await Site.create(seed, { server, size: 3, layout })
  // The drill starts and stops the members itself, as these programs would.
  for (const name of ['systemctl', 'crictl', 'kubectl'])
    writeFileSync(`${site.dir}/bin/${name}`, '#!/bin/sh\n', { mode: 0o755 })
  await withTranscript(site, async () => {
    await site.startAll()
    for (let round = 0; round < 2; round++) {
      await site.writeKeys(15)
      await site.checkRecovered(await procedure.run(site))
    }
    await site.writeKeys(1)
  })
  return []
}

const recoveryBlocks = (heading: string): string[] =>
  readCodeBlocks('docs/guides/disaster-recovery.md', heading, 'sh')

function relocate(site: Site, member: Member, block: string | undefined): string {
  assert(block !== undefined, 'the guide lacks a block that the drill expects')
  return block
    .replaceAll('/var/lib/etcd', member.dataDir)
    .replaceAll('/etc/kubernetes', `${site.machineOf(member)}/kubernetes`)
    .replace(/\/backup\/prod|\/var\/backups\/etcd\/prod/g, site.backupDir)
}

/** Runs one block on the given machines, and returns the output of the last one. */
async function runBlock(
  site: Site,
  block: string | undefined,
  { on = site.members, variables = {} }: { on?: readonly Member[]; variables?: Variables },
): Promise<string> {
  let last = ''
  for (const member of on) {
    const { code, output } = await site.run(member, relocate(site, member, block), {
      ...{ NAME: member.name, PEER_URL: member.peerUrl },
      ETCDCTL_ENDPOINTS: member.clientUrl,
      ...variables,
    })
    assert.equal(code, 0, `the exit code on ${member.name}`)
    last = output
  }
  return last
}

/** Runs the block that saves the file, copies that, and returns the number in its name. */
async function saveAndCopy(site: Site, block: string | undefined) {
  const [home, ...others] = site.members
  assert(home !== undefined)
  const output = await runBlock(site, block, { on: [home] })
  const [file, REVISION] = /restore-(\d+)\.db/.exec(output) ?? []
  for (const other of others)
    cpSync(`${site.machineOf(home)}/${file}`, `${site.machineOf(other)}/${file}`)
  return { REVISION }
}

const stopAll = (site: Site): Promise<unknown> =>
  Promise.all(site.members.map((member) => member.stop('SIGKILL')))

/**
 * Restores the members that have their files with the block `restore`. If `empty` has lost them,
 * that block must fail there, and `restoreEmpty` gets the list that another member has printed.
 */
async function restoreAll(
  site: Site,
  { restore, restoreEmpty }: Record<'restore' | 'restoreEmpty', string | undefined>,
  { empty, variables }: { empty: Member | undefined; variables: Variables },
): Promise<void> {
  const intact = site.members.filter((member) => member !== empty)
  const output = await runBlock(site, restore, { on: intact, variables })
  if (empty === undefined) return
  const refused = await site.run(empty, relocate(site, empty, restore), variables)
  assert.match(refused.output, /is empty/)
  const [, CLUSTER] = /--initial-cluster (\S+)/.exec(output) ?? []
  await runBlock(site, restoreEmpty, { on: [empty], variables: { ...variables, CLUSTER } })
}

function loseDisk(site: Site): Member {
  const member = site.choices.pick(site.members)
  damages.disk.apply(member)
  return member
}

async function restoreFrom(
  site: Site,
  { source, losesDisk }: { source: 'backup' | 'snapshot'; losesDisk: boolean },
): Promise<number> {
  const [save, stop, restore, restoreEmpty, start, check] = recoveryBlocks(
    'Restore the cluster from a backup',
  )
  const snapshot = `${site.dir}/backup.db`
  if (source === 'backup') await site.backUp()
  else await site.shell(`tsctl --endpoints ${site.named('m1').clientUrl} snapshot save ${snapshot}`)
  const revision = site.lastRevision
  const before = source === 'snapshot' && readFileSync(snapshot)
  // Clients have seen revisions that the source lacks.
  await site.stopBackup()
  await site.writeKeys(10)
  // A restore into the wrong directory leaves a healthy cluster, which the last step must reject.
  const unrestored = await site.run(site.named('m1'), /tsctl get .*/.exec(check ?? '')?.[0] ?? '', {
    ENDPOINTS: site.endpoints,
    REVISION: `${site.lastRevision + 1}`,
  })
  assert.match(unrestored.output, /future revision/)
  await stopAll(site)
  const empty = losesDisk ? loseDisk(site) : undefined

  const saved = await saveAndCopy(site, before ? save?.replace('/backup/prod', snapshot) : save)
  await runBlock(site, stop, {})
  const asOwner = restoreEmpty?.replace('chown etcd:', `chown ${userInfo().uid}`)
  await restoreAll(site, { restore, restoreEmpty: asOwner }, { empty, variables: saved })
  await runBlock(site, start, {})
  await site.startAll()
  await runBlock(site, check?.replace(/http:\S+/, site.endpoints), {
    on: site.members.slice(0, 1),
    variables: { ...saved, ETCDCTL_ENDPOINTS: '' },
  })
  if (before) assert(before.equals(readFileSync(snapshot)), 'the snapshot is unchanged')
  return revision
}

async function restoreKubernetesFromBackup(site: Site): Promise<number> {
  await site.backUp()
  const revision = site.lastRevision
  await site.writeKeys(10)
  await site.backUp()
  await stopAll(site)

  await restoreControlPlane(site, { source: `/var/backups/etcd/prod@${revision}` })
  return revision
}

async function restoreKubernetesFromSnapshot(site: Site): Promise<number> {
  const home = site.named('m1')
  const snapshot = `${site.machineOf(home)}/backup.db`
  await site.shell(`tsctl --endpoints ${home.clientUrl} snapshot save ${snapshot}`)
  const revision = site.lastRevision
  const before = readFileSync(snapshot)
  // Clients have seen revisions that the snapshot lacks.
  await site.writeKeys(10)
  await stopAll(site)

  await restoreControlPlane(site, { source: 'backup.db', empty: loseDisk(site) })
  assert(before.equals(readFileSync(snapshot)), 'the snapshot is unchanged')
  return revision
}

async function restoreControlPlane(
  site: Site,
  { source, empty }: { source: string; empty?: Member },
): Promise<void> {
  const [save, , restore, restoreEmpty] = recoveryBlocks('Restore the cluster from a backup')
  const [stop, startEtcd, start] = readCodeBlocks(
    'docs/guides/kubernetes.md',
    'Restore the whole cluster',
    'sh',
  )
  const saved = await saveAndCopy(site, save?.replace('/backup/prod', source))
  const manifestsOf = (member: Member) => `${site.machineOf(member)}/kubernetes/manifests`
  const components = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler']
  for (const dir of site.members.map(manifestsOf)) {
    mkdirSync(dir, { recursive: true })
    for (const name of components) writeFileSync(`${dir}/${name}.yaml`, '')
  }
  await runBlock(site, stop, {})
  const withoutChown = restoreEmpty?.replace(/ && chown .*/, '')
  await restoreAll(site, { restore, restoreEmpty: withoutChown }, { empty, variables: saved })
  await runBlock(site, startEtcd, {})
  await site.startAll(site.members.filter((it) => existsSync(`${manifestsOf(it)}/etcd.yaml`)))
  await runBlock(site, start, {})
  for (const member of site.members) assert.equal(readdirSync(manifestsOf(member)).length, 4)
}

async function recoverQuorum(site: Site): Promise<number> {
  const [stop, doctor, exportKeys] = recoveryBlocks('Recover from a lost quorum')
  const [survivor, ...lost] = site.members
  assert(survivor !== undefined)
  const keys = await site.shell(`tsctl --endpoints ${survivor.clientUrl} export ''`)
  await Promise.all(lost.map((member) => member.stop('SIGKILL')))
  // A member that is killed may not have recorded that its last entries are committed.
  await survivor.stop('SIGTERM')
  await runBlock(site, stop, { on: [survivor] })
  await runBlock(site, exportKeys, { on: [survivor] })
  const exported = readFileSync(`${site.machineOf(survivor)}/keys.jsonl`, 'utf8')
  // The first line names the source.
  assert.deepEqual(exported.split('\n').slice(1), keys.split('\n').slice(1))
  const operator = new Operator(site)
  await operator.runDoctor(survivor, relocate(site, survivor, doctor))
  for (const member of lost) {
    damages.disk.apply(member)
    const endpoints = site.running.map(({ clientUrl }) => clientUrl)
    const add = `member add ${member.name} --learner --peer-urls ${member.peerUrl}`
    await operator.join(member, `tsctl --endpoints ${endpoints} ${add}`)
  }
  return site.lastRevision
}

async function recoverMembers(site: Site): Promise<number> {
  const [stop, doctor] = recoveryBlocks('Recover members that do not start')
  await stopAll(site)
  const operator = new Operator(site)
  const [first, second] = site.members
  assert(first !== undefined && second !== undefined)
  for (const member of [first, second]) {
    damages.metaPages.apply(member)
    operator.damaged.add(member)
  }
  await runBlock(site, stop, { on: [first] })
  await operator.runDoctor(first, relocate(site, first, doctor))
  return site.lastRevision
}

export const procedures: readonly Procedure[] = [
  { name: 'the guide for members that do not start', run: recoverMembers },
  { name: 'the guide for a lost quorum', run: recoverQuorum },
  {
    name: 'the guide for a continuous backup',
    run: (site) => restoreFrom(site, { source: 'backup', losesDisk: true }),
  },
  {
    name: 'the guide for a snapshot',
    run: (site) => restoreFrom(site, { source: 'snapshot', losesDisk: false }),
  },
  {
    name: 'the guide for an empty directory and a snapshot',
    run: (site) => restoreFrom(site, { source: 'snapshot', losesDisk: true }),
  },
  { name: 'the Kubernetes guide for a continuous backup', run: restoreKubernetesFromBackup },
  { name: 'the Kubernetes guide for a snapshot', run: restoreKubernetesFromSnapshot },
]
