// This module publishes the files and the notes as a release on GitHub.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { checksumOf } from './checksums.mjs'
import { isLatest } from './npm-registry.mjs'
import { run } from './programs.mjs'
/** @import { Release } from './release.mjs' */

/**
 * A new release stays a draft until every file is uploaded. The release already exists after a
 * failed attempt, or if the owner has created the tag on GitHub's page for releases.
 * A file that GitHub already has is not replaced, because users may be downloading it, and because
 * an immutable release refuses uploads.
 * @param {Release} release
 */
export function publishOnGitHub(release) {
  const { tag, assets, notes, isPrerelease, repository } = release
  const args = (action, ...flags) => ['release', action, tag, `--repo=${repository.url}`, ...flags]
  const text = [`--title=${tag}`, `--notes-file=${notes}`]
  const view = spawnSync('gh', args('view', '--json=assets'), { encoding: 'utf8' })
  const exists = view.status === 0
  if (!exists) run('gh', args('create', '--draft', '--verify-tag', ...text))
  const uploaded = exists ? JSON.parse(view.stdout).assets : []
  const digests = new Map(uploaded.map(({ name, digest }) => [name, digest]))
  const files = fs
    .readdirSync(assets)
    .map((name) => path.join(assets, name))
    .filter((file) => digests.get(path.basename(file)) !== `sha256:${checksumOf(file)}`)
  if (files.length > 0) run('gh', args('upload', '--clobber', ...files))
  const state = ['--draft=false', `--prerelease=${isPrerelease}`, `--latest=${isLatest(release)}`]
  run('gh', args('edit', ...state, ...text))
}
