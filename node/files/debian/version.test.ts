import { spawnSync } from 'node:child_process'
import test from 'ava'
import { compareVersions } from './version.ts'

const VERSIONS =
  `1.0 1.0-0 1.00 0:1.0 1:0.1 10:0 9:9 1.0~rc1 1.0~~ 1.0~ 1.0a 1.0A 1.0+ 1.0. 1.0.0 1.0-1 1.0-1~bpo12+1 1.0-1+b1
1.0-1+deb12u9 1.0-1+deb12u10 1.0-1.1 1.0-a 1.0-2-1 1.0+dfsg-1 1.0+really0.9-1 1.9 1.10 2025b-0+deb12u1 2025a-1 1:2:3-1
1.20230101000000000001 1.20230101000000000002`.split(/\s+/)

const withDpkg = spawnSync('dpkg', ['--version']).status === 0 ? test : test.skip

withDpkg('[needs dpkg] versions are ordered as dpkg orders them', (t) => {
  const sorted = VERSIONS.toSorted(compareVersions)
  for (const [at, next] of sorted.slice(1).entries()) {
    const words = [sorted[at]!, compareVersions(sorted[at]!, next) === 0 ? 'eq' : 'lt', next]
    t.is(spawnSync('dpkg', ['--compare-versions', ...words]).status, 0, words.join(' '))
  }
})
