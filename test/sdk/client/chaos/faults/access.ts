// These faults change the programs' password, permission and certificate.
import assert from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { EtcdError } from '../../../../../src/sdk/client/client.js'
import { readTlsFiles } from '../certificates.js'
import { appKeys, appPermission, appUser } from '../scene.js'
import { changeKeys, disconnect, type Fault, type FaultContext } from './fault.js'

/** The time in which the other programs and features can meet the first denial too. */
const deniedMs = 200

/** Disconnects the programs, and waits until one of them has been denied access. */
async function reconnectWithoutAccess(context: FaultContext, code: string): Promise<void> {
  const { journal } = context.scene
  await disconnect(context)
  const countErrors = (): number => journal.counts[`error ${code}`] ?? 0
  const formerCount = countErrors()
  await journal.waitFor(`the error ${code}`, () => countErrors() > formerCount)
  await delay(deniedMs)
}

export const password: Fault = {
  errorCodes: ['authFailed'],
  async inject(context) {
    const setPassword = (text: string) =>
      context.scene.cluster.call('a new password', ({ auth }, options) =>
        auth.userChangePassword({ name: appUser.user, password: text }, options),
      )
    await setPassword('another')
    await reconnectWithoutAccess(context, 'authFailed')
    await setPassword(appUser.password)
  },
}

export const permission: Fault = {
  errorCodes: ['permissionDenied'],
  async inject(context) {
    const { cluster } = context.scene
    await cluster.call('a revoked permission', ({ auth }, options) =>
      auth.roleRevokePermission({ role: appUser.user, ...appKeys }, options).catch((error) => {
        if (error instanceof EtcdError && error.code === 'permissionNotGranted') return true
        throw error
      }),
    )
    await reconnectWithoutAccess(context, 'permissionDenied')
    await cluster.call('a granted permission', ({ auth }, options) =>
      auth.roleGrantPermission(appPermission, options),
    )
  },
}

/** Renews the programs' certificate, and restarts all members so that they reject the old one. */
export const certificate: Fault = {
  async inject(context) {
    const { cluster, journal } = context.scene
    const { certificates } = cluster
    const former = readTlsFiles(certificates.programFiles)
    await cluster.killAll()
    certificates.renew()
    await Promise.all(cluster.members.map((member) => member.start()))
    await changeKeys(context)
    assert(await cluster.accepts(readTlsFiles(certificates.programFiles)))
    assert(!(await cluster.accepts(former)), 'the old certificate is still accepted')
    journal.count('old certificates rejected')
  },
}
