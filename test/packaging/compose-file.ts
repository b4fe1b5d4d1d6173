// This module reads the services of docker-compose.yml.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { parse } from 'yaml'

export const checkout = path.join(import.meta.dirname, '../..')

export interface Service {
  image?: string
  build?: string
  entrypoint?: string[]
  command?: string[]
  environment: Record<string, string>
  ports?: string[]
  volumes?: string[]
  network_mode?: string
  healthcheck?: { test: string[] }
}

const file = readFileSync(path.join(checkout, 'docker-compose.yml'), 'utf8')
export const { services }: { services: Record<string, Service> } = parse(file, { merge: true })
