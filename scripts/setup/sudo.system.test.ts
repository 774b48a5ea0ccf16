import { cpSync, mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { makePlace } from '../../node/app/cli/_harness.ts'
import { ROOT } from '../root.ts'

const isRoot = process.getuid?.() === 0
const asRoot = isRoot ? test : test.skip
const NEEDS = isRoot ? '' : ' [needs root]'
const USER = 65534

/** A user's home with a small clone: the real bootstrap, one local package, and this program as `npm run gen`. */
async function usersClone(t: ExecutionContext, program: string) {
  const { dir, workDir: home } = makePlace(t)
  const clone = join(home, 'my clone')
  for (const path of ['scripts/bootstrap.mjs', 'scripts/setup', 'node/core/sudo.mjs', 'node/app/setup/progress.mjs'])
    cpSync(join(ROOT, path), join(clone, path), { recursive: true })
  mkdirSync(join(clone, 'part'))
  writeFileSync(join(clone, 'part/package.json'), '{"name": "part", "version": "1.0.0"}')
  writeFileSync(join(clone, 'package.json'), '{"type": "module", "dependencies": {"part": "file:part"}}')
  writeFileSync(join(clone, 'scripts/gen.ts'), `import fs from 'node:fs'\n${program}`)
  const env = { PATH: process.env['PATH'], npm_config_offline: 'true', npm_config_update_notifier: 'false' }
  await execa('npm', ['install', '--package-lock-only'], { cwd: clone, env: { ...env, HOME: dir }, extendEnv: false })
  await execa('chown', ['-R', `${USER}:${USER}`, home])
  // As with `sudo -E`.
  const options = { cwd: clone, env: { ...env, HOME: home, SUDO_UID: String(USER) }, extendEnv: false, reject: false }
  return { dir, home, clone, sudo: () => execa(process.execPath, ['scripts/bootstrap.mjs', 'gen'], options) }
}

asRoot(`under sudo, even a failed npm script leaves nothing of root's in the user's home${NEEDS}`, async (t) => {
  const program = `for (const path of ['demo-output/a', 'node_modules/.cache/a', 'node/__pycache__'])
    fs.mkdirSync(path, { recursive: true })
  process.exit(7)`
  const { home, sudo } = await usersClone(t, program)
  const { exitCode, stderr } = await sudo()
  t.is(exitCode, 7, stderr)
  t.regex(stderr, /MB in .*my clone\/node_modules/)
  t.is((await execa('find', [home, '-user', 'root'])).stdout, '')
})

asRoot(`root keeps its data directory in the clone, and what a link points to${NEEDS}`, async (t) => {
  const { dir, clone, sudo } = await usersClone(t, '')
  for (const name of ['data', 'swarm-results']) mkdirSync(join(clone, name))
  for (const name of ['out', 'swarm-results/link']) symlinkSync(dir, join(clone, name))
  t.is((await sudo()).exitCode, 0)
  const owners = [dir, join(clone, 'data'), join(clone, 'swarm-results')].map((path) => statSync(path).uid)
  t.deepEqual(owners, [0, 0, USER])
})
