import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { scratch } from '../data/_sets.ts'
import { DebianPackages } from './debian-packages.ts'
import { debOf, type MiniPackage, testMirror } from './_mirror.ts'

const PACKAGES: MiniPackage[] = [
  { name: 'bash', fields: { Essential: 'yes', Depends: 'libc6 (>= 2.36), awk | mawk' } },
  { name: 'libc6' },
  { name: 'mawk', fields: { Provides: 'awk' } },
  { name: 'gawk', fields: { Provides: 'awk' } },
  { name: 'ffmpeg', version: '7.1', fields: { 'Pre-Depends': 'libc6', Depends: 'libav (= 7.1), awk, libnone | libx' } },
  { name: 'libav', version: '7.1', fields: { Depends: 'ffmpeg | libc6 (>= 2.14)', Recommends: 'gawk' } },
  { name: 'libx' },
  { name: 'git' }
]

function tempDir(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'apt-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  return dir
}

test('the packages and all that they need are listed, and nothing that every system has', async (t) => {
  const mirror = await testMirror(PACKAGES)
  const packages = new DebianPackages({ dir: tempDir(t), mirror: mirror.url })
  t.teardown(() => (packages.close(), mirror.close()))
  const { list, asked } = await packages.resolve('ffmpeg')
  const names = list.files.map(({ path }) => path.split('/').at(-1))
  t.deepEqual(names, ['ffmpeg_7.1_amd64.deb', 'libav_7.1_amd64.deb', 'libx_1.0-1_amd64.deb', 'mawk_1.0-1_amd64.deb'])
  t.is(list.name, 'ffmpeg 7.1')
  t.is((await packages.resolve('git, ffmpeg')).list.digest, (await packages.resolve('ffmpeg,git')).list.digest)
  t.is(mirror.asked.filter((path) => path.includes('/by-hash/')).length, 3, 'each list is fetched once')

  // All later trials and replicas get the same packages.
  mirror.publish([{ name: 'ffmpeg', version: '8.0' }])
  t.is((await packages.resolve(asked)).list.digest, list.digest)
  t.is((await (await packages.reopen(list.digest)).manifest()).digest, list.digest)
})

test('a name that the release lacks is refused with the nearest one', async (t) => {
  const mirror = await testMirror(PACKAGES)
  const packages = new DebianPackages({ dir: tempDir(t), mirror: mirror.url })
  t.teardown(() => (packages.close(), mirror.close()))
  const refused = async (asked: string, message: RegExp) =>
    await t.throwsAsync(packages.resolve(asked), { code: 'ERR_APT_UNKNOWN', message })
  await refused('git,ffmpg', /no package 'ffmpg': did you mean --apt ffmpeg\?/)
  await refused('awk', /did you mean --apt mawk or --apt gawk\?/)
  await refused('zsh-completions', /packages\.debian\.org/)
})

test('a mirror that lacks the release or sends another list is named', async (t) => {
  const mirror = await testMirror(PACKAGES)
  const open = (url: string) => new DebianPackages({ dir: tempDir(t), mirror: url })
  const packages = open(mirror.url)
  const lost = open(`${mirror.url}/debian`)
  t.teardown(() => (packages.close(), lost.close(), mirror.close()))
  const refused = async (from: DebianPackages, message: RegExp) =>
    await t.throwsAsync(from.resolve('git'), { code: 'ERR_APT_MIRROR', message })
  await refused(lost, /returned HTTP 404 for dists\/bookworm\/Release.*SWARM_APT_MIRROR/)
  await packages.resolve('git')
  mirror.wrong.set(mirror.asked.find((path) => path.includes('/by-hash/'))!, Buffer.from('another'))
  const other = open(mirror.url)
  t.teardown(() => other.close())
  await refused(other, /a package list that does not match its release file/)
})

test('a provider asks its mirror for packages alone', async (t) => {
  const mirror = await testMirror(PACKAGES)
  const packages = new DebianPackages({ dir: tempDir(t), mirror: mirror.url })
  t.teardown(() => (packages.close(), mirror.close()))
  const { list } = await packages.resolve('git')
  t.truthy(packages.source(list))
  const named = (path: string) => ({ ...list, files: [{ ...list.files[0]!, path }] })
  for (const path of ['dists/bookworm/Release', '../admin.deb', 'pool/x?y=.deb'])
    t.is(packages.source(named(path)), undefined)
  t.is(packages.source({ ...list, hub: 'OWNER/MODEL@1' }), undefined)
})

async function opened(t: ExecutionContext, published: MiniPackage[]) {
  const mirror = await testMirror(published)
  const packages = new DebianPackages({ dir: await scratch(t), mirror: mirror.url })
  t.teardown(() => (packages.close(), mirror.close()))
  return { mirror, packages }
}

test('a library is listed even if an essential package needs it, since later releases may lack it', async (t) => {
  const { packages } = await opened(t, [
    { name: 'util-linux', fields: { Essential: 'yes', 'Pre-Depends': 'libc6, libgcrypt20' } },
    { name: 'ffmpeg', fields: { Depends: 'libc6, libgcrypt20, util-linux' } },
    { name: 'libgcrypt20', fields: { Depends: 'libc6' } },
    { name: 'libc6' }
  ])
  const { list } = await packages.resolve('ffmpeg')
  t.deepEqual(
    list.files.map(({ path }) => path.split('/')[3]),
    ['ffmpeg', 'libgcrypt20']
  )
})

const withXz = spawnSync('xz', ['--version']).status === 0 ? test : test.skip

withXz('[needs xz] the newest version counts, and security updates come from their own archive', async (t) => {
  const { packages } = await opened(t, [
    { name: 'git', version: '1:2.39.5-0+deb12u9', fields: { Depends: 'libold' } },
    { name: 'git', version: '1:2.39.5-0+deb12u10', suite: 'security', fields: { Depends: 'curl, tzdata, editor' } },
    { name: 'curl', version: '7.88-10' },
    { name: 'curl', version: '7.88-10~deb12u1', suite: 'security' },
    { name: 'tzdata', version: '2025a-1', fields: { Provides: 'editor' } },
    { name: 'tzdata', version: '2025b-1', suite: 'updates' },
    { name: 'vim', fields: { Provides: 'editor' } },
    { name: 'libold' }
  ])
  const { list, holding } = await packages.resolve('git')
  t.is(list.name, 'git 1:2.39.5-0+deb12u10')
  t.deepEqual(
    list.files.map(({ path }) => path),
    [
      'pool/main/c/curl/curl_7.88-10_amd64.deb',
      'pool/updates/main/g/git/git_2.39.5-0+deb12u10_amd64.deb',
      'pool/main/t/tzdata/tzdata_2025b-1_amd64.deb',
      'pool/main/v/vim/vim_1.0-1_amd64.deb'
    ]
  )
  const fetched = await Array.fromAsync(packages.source(list)!.read('', list.chunks, new AbortController().signal))
  for (const { bytes } of fetched) t.true(debOf({}).equals(bytes!))
  t.true(debOf({}).equals((await holding.read(1))!), 'the requester passes it on to providers that do not find it')
})

test('a mirror without the security archive still works, and the name of the packages warns of it', async (t) => {
  const { mirror, packages } = await opened(t, PACKAGES)
  mirror.absent = /-(security|updates)\//
  t.regex((await packages.resolve('git')).list.name, /^git 1\.0-1 \(without security updates: set SWARM_APT_MIRROR /)
})
