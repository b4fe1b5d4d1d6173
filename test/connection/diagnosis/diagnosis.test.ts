// Tests the diagnosis table, and where a command prints the explanation of a failure.
import { describe, expect, test } from 'vitest'
import { metricSteps } from '../../../src/cli/commands/doctor/metrics.js'
import { quoteForLocalShell } from '../../../src/cli/runtime/suggested/suggested-command.js'
import {
  diagnose,
  diagnosisTable,
  formatExplanation,
  type Symptom,
} from '../../../src/connection/diagnosis/diagnosis.js'
import { type RunOptions, run } from '../../support/cli/run.js'
import { scenarios } from './all-scenarios.js'
import { explanationPattern } from './explanation-patterns.js'

const signs = Object.keys(diagnosisTable) as Symptom[]

test('a terminal shows the cause as the error, while scripts and etcdctl mode keep the etcdctl error line', async () => {
  const flags = ['--endpoints=127.0.0.1:1', '--command-timeout=1ms']
  const stderrLines = async (environment: RunOptions): Promise<readonly string[]> => {
    const { stderr } = await run(['get', 'k', ...flags], { connection: 'real', ...environment })
    return stderr.trimEnd().split('\n')
  }
  const terminal = { columns: 200 }
  const cause = explanationPattern('refused').source.slice(1)
  const [interactiveLine, ...more] = await stderrLines({ terminal })
  expect([interactiveLine, more]).toEqual([expect.stringMatching(`^Error: ${cause}`), []])
  for (const environment of [{}, { terminal, program: 'etcdctl' } as const]) {
    const [above, last] = await stderrLines(environment)
    expect([above, last]).toEqual([
      expect.stringMatching(`^${cause}`),
      'Error: context deadline exceeded',
    ])
  }
})

describe('the diagnosis table', () => {
  test('has no duplicate cause or remedy', () => {
    for (const part of ['cause', 'remedy'] as const) {
      const texts = signs.map((sign) => diagnosisTable[sign][part])
      expect(texts.filter((text, index) => texts.indexOf(text) !== index)).toEqual([])
    }
  })

  test('never advises running `doctor` on the cluster, which prints the same remedies', () => {
    expect(signs.filter((sign) => /\{\w+\} doctor/.test(diagnosisTable[sign].remedy))).toEqual([])
  })

  test('names kubeadm only with its TLS files, and never `tsctl server`', () => {
    const naming = (pattern: RegExp, tlsFiles: string) =>
      signs.filter((symptom) => pattern.test(formatExplanation({ symptom, facts: { tlsFiles } })))
    expect(naming(/kubeadm|kubernetes|tsctl\}? server/i, '/etc/etcd/ca.crt')).toEqual([])
    expect(naming(/kubeadm certs renew/, '/etc/kubernetes/pki/etcd/ca.crt')).toEqual([
      'expired',
      'ownExpired',
      'expiresSoon',
      'peerExpiresSoon',
    ])
  })

  test('substitutes the observed facts, and shell-quotes them inside commands', () => {
    const facts = { file: "it's" }
    expect(diagnose({ symptom: 'keyEncrypted', facts }, quoteForLocalShell)).toMatchObject({
      cause: "the private key it's is encrypted",
      remedy: expect.stringContaining("-in 'it'\\''s' -out"),
    })
    expect(formatExplanation({ symptom: 'refused', facts: {} })).toMatch(
      /^nothing listens at \{where\}; /,
    )
  })

  test('describes the side effects of a disruptive command before suggesting it', () => {
    const announced: readonly (readonly [RegExp, RegExp])[] = [
      [/\} compaction | --compact /, /remove/],
      [/ \{?defrag\b/, /pauses one member|remove/],
      [/ alarm disarm/, /disarm the alarm|allow writes again|which removes|add it again/],
      [/ auth enable/, /locks out every client without a user/],
      [/ passwd /, /set a new password/],
    ]
    for (const [command, args] of announced) {
      const remedies = signs
        .map((sign) => diagnosisTable[sign].remedy)
        .filter((text) => command.test(text))
      expect(remedies).not.toEqual([])
      for (const text of remedies) expect(text.slice(0, text.search(command))).toMatch(args)
    }
  })

  test('has a test scenario for nearly every problem', () => {
    const coveredProblems = new Set(scenarios.flatMap(({ get, doctor }) => [get, doctor]))
    // The first two need a real network, and the third is the fallback for unknown errors.
    // The others are tested in test/cli/commands/doctor/, as are the variants for a full database.
    // A backup's problems are tested in backup-health.test.ts and context-backup.costly.test.ts.
    // scripts/check/health.ts creates the faults of single members on real etcd clusters.
    // Those that follow a restore are tested in incomplete-restore*.test.ts.
    // Those that depend on how credentials are given are tested in advice/login-causes.test.ts.
    // A proxy that does not respond is tested in cluster/proxy-url.costly.test.ts.
    // Rare faults of certificates are tested in test/conformance/runtimes/.
    // The HTTP statuses of a proxy are tested in ../http-proxy.test.ts.
    // A request that a proxy does not forward is tested in test/conformance/routes/.
    // Silent members behind a tunnel are tested in advice/route-remedies.test.ts.
    // A cluster of which no member responds is tested in status.costly.test.ts.
    // A range that is only partly permitted is tested in advice/grant-commands.costly.test.ts.
    // Those that come from metrics are tested in doctor/metrics.costly.test.ts.
    const otherSteps: readonly string[] = ['backup', 'consistency', ...metricSteps]
    const clusterSigns = signs.filter((sign) => {
      const { step, variantOf = '' } = diagnosisTable[sign]
      return !otherSteps.includes(step) && !['noSpace', 'quotaNearlyFull'].includes(variantOf)
    })
    expect(clusterSigns.filter((sign) => !coveredProblems.has(sign))).toEqual([
      'noRoute',
      'noAnswer',
      'noAnswerThroughProxy',
      'other',
      'authorityExpired',
      'addressAsName',
      'noSignatureUsage',
      'ownChainIncomplete',
      'ownWrongPurpose',
      'ownExpiresSoon',
      'peerExpiresSoon',
      'gatewayBadRequest',
      'gatewayDenied',
      'gatewaySizeLimit',
      'gatewayRateLimit',
      'gatewayFailed',
      'grpcOnly',
      'unknownRequest',
      'rootAuthFailed',
      'passwordLineBreak',
      'noPasswordUser',
      'certificateWithoutUser',
      'passwordIgnored',
      'passwordCommandFailed',
      'loginTokenRejected',
      'loginTimeout',
      'slowLogin',
      'rangeTooWide',
      'noSuchUser',
      'overlappingClusters',
      'memberCopies',
      'noMajorityFromHere',
      'noMemberResponds',
      'memberDownFromHere',
      'memberNotStarted',
      'memberStalled',
      'memberNotServing',
      'notServing',
      'separateCluster',
      'otherClusterAtUrl',
      'loginWithoutLeader',
      'checkFailed',
      'dataDirLost', // See test/server/lost-directory.test.ts.
    ])
  })
})

test.each([
  ['learnerOnly', 'is a learner'],
  ['loginTimeout', 'responds, but'],
  ['notEtcd', 'speaks HTTP/2'],
  ['badGateway', 'is a proxy'],
] as const)('%s is attributed to at least one of several endpoints', (symptom, predicate) => {
  const causeAt = (where: string) => diagnose({ symptom, facts: { where } }).cause
  expect(causeAt('a:1')).toMatch(new RegExp(`^a:1 ${predicate}`))
  expect(causeAt('a:1, b:2')).toMatch(new RegExp(`^at least one of a:1, b:2 ${predicate}`))
})

test('a remedy has each of its commands on a line of its own', () => {
  const lines = signs.flatMap((symptom) => diagnosisTable[symptom].remedy.split('\n'))
  const countCommands = (line: string) => line.match(/\{(tsctl|root|anyone|defrag)\}/g)?.length ?? 0
  expect(lines.filter((line) => countCommands(line) > 1)).toEqual([])
})
