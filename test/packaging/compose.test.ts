// These tests check the declarations of docker-compose.yml. scripts/check/containers.ts runs its
// services, and `npm run check:install` validates it against the Compose schema.
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'

interface Service {
  image?: string
  build?: string
  user?: string
  environment?: Record<string, string>
  ports?: string[]
  volumes?: string[]
}

interface ComposeFile {
  services: Record<string, Service>
  volumes: Record<string, unknown>
}

const checkout = path.join(import.meta.dirname, '../..')
const text = readFileSync(path.join(checkout, 'docker-compose.yml'), 'utf8')
const { services, volumes: namedVolumes }: ComposeFile = parse(text, { merge: true })

test('publishes ports only on loopback, and every mounted directory or volume exists', () => {
  const all = Object.values(services)
  const published = all.flatMap(({ ports = [] }) => ports)
  expect(published).toEqual(['127.0.0.1:2379:2379'])
  const mounted = all.flatMap(({ volumes = [] }) => volumes).map((each) => each.split(':')[0] ?? '')
  const exists = (source: string): boolean =>
    source.startsWith('.') ? existsSync(path.join(checkout, source)) : source in namedVolumes
  expect(mounted.filter((source) => !exists(source))).toEqual([])
})

const members = Object.entries(services).filter(([, { image }]) => image !== undefined)

test.each(members)(
  '%s keeps its data in its own volume, as root in both images',
  (name, member) => {
    expect(member.volumes).toContain(`${name}:${member.environment?.ETCD_DATA_DIR}`)
    expect(member.user).toBe('0:0')
  },
)

test('the published member has no JSON gateway', () => {
  const published = Object.values(services).filter(({ ports }) => ports !== undefined)
  expect(published).toMatchObject([{ environment: { ETCD_ENABLE_GRPC_GATEWAY: 'false' } }])
})

test('no two services build the same tag', () => {
  const built = Object.entries(services).filter(([, { build }]) => build !== undefined)
  const tags = built.map(([name, { image }]) => image ?? name)
  expect(tags).toContain('tsctl')
  expect(tags).toEqual([...new Set(tags)])
})

test.each(['tsctl', 'tsctl-cluster', 'tsctl-secure'])('%s keeps its working folder', (name) => {
  expect(services[name]?.volumes).toContain('work:/data')
})
