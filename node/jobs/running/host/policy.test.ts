import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { environmentKey } from '../../../lease/environment/versions.ts'
import { HostPaths } from '../../../machine/privileged/arguments/host-paths.ts'
import { policyOf } from './policy.ts'

const root = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-policy-')))
process.env['XDG_DATA_HOME'] = join(root, 'share')
test.after.always(() => rmSync(root, { recursive: true }))

const REFUSED = { code: 'bad-argument' }
const CANNOT = { code: 'ERR_CANNOT_CONFINE' }

function newDataDir(): string {
  const dataDir = mkdtempSync(join(root, 'data-'))
  mkdirSync(join(dataDir, 'host'))
  return dataDir
}

async function pathsOf(dataDir: string, confine: boolean, environmentsDir?: string): Promise<HostPaths> {
  const settings = { dataDir, confine, environmentsDir, python: undefined, meshPorts: { first: 2000, last: 2001 } }
  return new HostPaths(join(dataDir, 'host'), await policyOf(settings))
}

/** A managed environment whose pip finds links in `root`. */
function setUp(dataDir: string, basePrefix: string): string {
  const path = join(dataDir, 'environments', environmentKey('3.11', 'x86_64'))
  const python = join(path, 'bin', 'python')
  mkdirSync(join(path, 'bin'), { recursive: true })
  writeFileSync(python, `#!/bin/sh\necho "global.find-links='${root}/'"\n`, { mode: 0o755 })
  writeFileSync(join(path, 'swarm-environment.json'), JSON.stringify({ path, python, basePrefix }))
  return path
}

test('the data directory may be a link, and a directory in it only without confinement', async (t) => {
  const dataDir = newDataDir()
  const disk = newDataDir()
  const link = `${dataDir}-link`
  symlinkSync(dataDir, link)
  t.is((await pathsOf(link, true)).locate('volume', `${link}/volumes/a`), `${dataDir}/volumes/a`)
  symlinkSync(disk, join(dataDir, 'volumes'))
  const moved = newDataDir()
  symlinkSync(moved, join(disk, 'a'))
  t.is((await pathsOf(link, false)).locate('volume', `${link}/volumes/a`), moved)
  await t.throwsAsync(pathsOf(link, true), { ...CANNOT, message: /bind mount/ })
})

test("--environments-dir opens no way to root's directories", async (t) => {
  const dataDir = newDataDir()
  const paths = await pathsOf(dataDir, false, root)
  t.is(paths.locate('build', `${root}/new`), `${root}/new`)
  for (const path of [root, dataDir, `${dataDir}/host/jobs`]) t.throws(() => paths.locate('build', path), REFUSED)
  for (const dir of [root, dataDir, `${dataDir}/host/layers`, `${dataDir}/environments`])
    await t.throwsAsync(pathsOf(dataDir, true, dir), CANNOT)
  await t.throwsAsync(pathsOf(root, true), { ...CANNOT, message: /--data-dir/ })
})

test("a confined node may show the owner's Python and pip's paths, and give only venvs to a job", async (t) => {
  const dataDir = newDataDir()
  const base = newDataDir()
  const venv = setUp(dataDir, base)
  const paths = await pathsOf(dataDir, true)
  const built = `${dataDir}/confined/environments/ray-1`
  for (const path of [venv, base, root, built]) t.is(paths.locate('readOnly', path), path)
  for (const path of [venv, built]) t.is(paths.locate('venv', path), path)
  for (const path of [base, root]) t.throws(() => paths.locate('venv', path), REFUSED)
  t.throws(() => paths.locate('readOnly', dataDir), REFUSED)
  for (const path of [venv, `${root}/share/swarm/environments/layers/new`])
    t.throws(() => paths.locate('build', path), REFUSED)
})

test('root runs no Python that a confined node can change', async (t) => {
  const dataDir = newDataDir()
  const venv = setUp(dataDir, `${dataDir}/environments/python-3.11`)
  const paths = await pathsOf(dataDir, true)
  const ssh = join(import.meta.dirname, '../../../python/_swarm_attach/ssh.py')
  paths.checkServed([`${venv}/bin/python`, ssh, `${dataDir}/environments/asyncssh-1`])
  for (const dir of ['confined/environments/ray-1', 'environments/layers', 'environments/ray-1/../layers']) {
    t.throws(() => paths.checkServed([`${dataDir}/${dir}/bin/python`, ssh]), REFUSED)
    t.throws(() => paths.checkServed([`${venv}/bin/python`, ssh, `${dataDir}/${dir}`]), REFUSED)
  }
  setUp(dataDir, `${dataDir}/conda`)
  await t.throwsAsync(pathsOf(dataDir, true), { ...CANNOT, message: /could change/ })
})
