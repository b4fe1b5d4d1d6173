// Tests that a secret appears in no output, log, metric, stored key or file, whichever command is
// given it, in whichever way, and whether the server accepts it, rejects it or is absent.
//
// The suite runs a seeded sample in which every command, way and server occurs.
// `SECRETS=all` runs all combinations, and `SECRETS=PATTERN` all those of the matching ways.
import dns from 'node:dns'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { listCommandCases } from './commands.js'
import { findMarkedLines, mark } from './mark.js'
import { contextsFile, listWays, type Way } from './ways.js'
import { createWorld, type Finding, type ServerKind, serverKinds, type Trial } from './world.js'

const commands = await listCommandCases()
const ways = listWays(commands)
const modes = ['debug', 'terminal'] as const

/** Where a secret may appear. The statements about etcdctl are true of its version 3.7.4. */
const exceptions: { reason: string; covers(trial: Trial, finding: Finding): boolean }[] = [
  {
    reason: 'The user asks for a token.',
    covers: ({ command }, { location, text }) =>
      command.name === 'auth token' && location === 'output' && !text.includes(mark),
  },
  {
    reason: 'The user saves the secret in a context, or has done so.',
    covers: ({ command }, { location }) =>
      command.name.startsWith('context ') && location === contextsFile,
  },
  {
    reason: 'etcdctl quotes a flag with the wrong number of dashes in the same words.',
    covers: (_, { text }) => /(unknown shorthand flag: '.' in -|bad flag syntax: ---)/.test(text),
  },
  {
    reason: 'With --new-user-password, the whole argument is the name, which etcdctl prints too.',
    covers: (_, { text }) => text.includes(`whole-name:${mark}`),
  },
]

// A parser may take a part of a malformed URL for the host, which must not be looked up.
beforeAll(() => {
  const refuse = (host: string, ...rest: unknown[]): void => {
    const error = Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' })
    process.nextTick(rest.at(-1) as (error: Error) => void, error)
  }
  const { lookup } = dns
  vi.spyOn(dns, 'lookup').mockImplementation(((host: string, ...rest: unknown[]) =>
    Reflect.apply(host === '127.0.0.1' ? lookup : refuse, dns, [host, ...rest])) as never)
})
afterAll(() => void vi.restoreAllMocks())

async function findLeaks(kind: ServerKind, trials: readonly Trial[]): Promise<string[]> {
  await using world = await createWorld(kind)
  const leaks: string[] = []
  for (const trial of trials) {
    const { command, way, mode } = trial
    const { findings } = await world.run(trial)
    const isLeak = (finding: Finding) => !exceptions.some((it) => it.covers(trial, finding))
    for (const { location, text } of findings.filter(isLeak))
      leaks.push(`${command.line} | ${way.name} | ${mode} | ${location}: ${text}`)
  }
  return leaks
}

const commandsOf = (way: Way) => commands.filter((command) => way.appliesTo?.(command) ?? true)

/** Returns the item at a position that depends on the seed. */
function pick<T>(items: readonly T[], position: number): T {
  const item = items[(position * 7919 + Number(process.env.SEED ?? 1) * 104_729) % items.length]
  if (item === undefined) throw new Error('a way applies to no command')
  return item
}

/**
 * Each command runs once with a login, which lets it do its work, and each way once with one of its
 * commands. A third of the ways go to each server, and so do a few of the commands.
 */
function sample(kind: ServerKind): Trial[] {
  const logins = ways.filter(({ logsIn }) => logsIn)
  const commandKinds = [...serverKinds, ...Array<ServerKind>(5).fill('accepting')]
  const byCommand = commands
    .map((command, index) => ({ command, way: pick(logins, index), mode: pick(modes, index) }))
    .filter((_, index) => pick(commandKinds, index) === kind)
  // A way has only one run, which therefore uses the mode that prints the most.
  const mode = 'debug in a terminal' as const
  const byWay = ways
    .map((way, index) => ({ command: pick(commandsOf(way), index), way, mode }))
    .filter((_, index) => pick(serverKinds, index) === kind)
  return [...byCommand, ...byWay]
}

const selection = process.env.SECRETS

if (selection === undefined) {
  test.concurrent.for(serverKinds)('a sample, with a server that is %s', async (kind) => {
    expect(await findLeaks(kind, sample(kind))).toEqual([])
  })
} else {
  const pattern = new RegExp(selection === 'all' ? '' : selection)
  const selected = ways.filter(({ name }) => pattern.test(name))
  describe.for(modes)('%s', (mode) => {
    describe.for(serverKinds)('%s', (kind) => {
      test.concurrent.for(selected)('$name', async (way) => {
        const trials = commandsOf(way).map((command) => ({ command, way, mode }))
        expect(await findLeaks(kind, trials)).toEqual([])
      })
    })
  })
}

describe('the test itself', () => {
  test.for(['accepting', 'rejecting'] as const)(
    'gives its secrets to the %s server',
    async (kind) => {
      await using world = await createWorld(kind)
      const command = pick(
        commands.filter(({ name }) => name === 'get'),
        0,
      )
      for (const way of ways.filter(
        ({ logsIn, name }) => logsIn && !name.startsWith('user info'),
      )) {
        const { code, output } = await world.run(
          { command, way, mode: 'debug' },
          { isPatient: true },
        )
        expect(code === 0, `${way.name}: ${output}`).toBe(kind === 'accepting')
      }
    },
  )

  test('finds the mark in the output, a key and a file', async () => {
    await using world = await createWorld('accepting')
    const way = pick(
      ways.filter(({ name }) => name === '--password'),
      0,
    )
    const locationsOf = async (line: string): Promise<string[]> => {
      const command = { name: '', line, valueFlags: [], isServer: false }
      const { findings } = await world.run({ command, way, mode: 'terminal' }, { isPatient: true })
      return [...new Set(findings.map(({ location }) => location))]
    }
    expect(await locationsOf(`put a ${mark}`)).toEqual(['keys'])
    expect(await locationsOf('get a -w json')).toEqual(['output'])
    expect(await locationsOf('get a --hex')).toEqual(['output'])
    expect(await locationsOf('snapshot save HOME/saved.db')).toEqual(['saved.db'])
  })

  test.for(['', 'a', 'ab'])('finds the mark in base64 after %j', (prefix) => {
    expect(findMarkedLines(btoa(`${prefix}${mark}`))).toHaveLength(1)
  })
})
