import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { makePlace, swarm } from '../cli/_harness.ts'
import { takeOwnership } from '../../core/store/ownership.ts'

/** Makes a home folder whose set-up has installed two Debian packages. Another package needs one of them by now. */
function setUpPlace(t: ExecutionContext): ReturnType<typeof makePlace> & { home: string; dpkgCalls: () => string } {
  const place = makePlace(t)
  const home = join(place.dir, '.local', 'share', 'swarm')
  mkdirSync(join(home, 'environments', 'ray'), { recursive: true })
  writeFileSync(join(home, 'setup.json'), '{"packages": ["wireguard-go", "iproute2"]}')
  const bin = join(place.dir, 'bin')
  mkdirSync(bin)
  const log = join(place.dir, 'dpkg.log')
  writeFileSync(join(bin, 'dpkg'), `#!/bin/sh\necho "$@" >> ${log}\n[ "$2" != iproute2 ]\n`)
  chmodSync(join(bin, 'dpkg'), 0o755)
  place.env['PATH'] = `${bin}:${place.env['PATH']}`
  // The copies of Swarm's files that other tests share have to stay.
  place.env['XDG_STATE_HOME'] = join(place.dir, 'state')
  return { ...place, home, dpkgCalls: () => (existsSync(log) ? readFileSync(log, 'utf8') : '') }
}

const root = process.getuid?.() === 0
const asRoot = root ? test : test.skip
const NEEDS = root ? '' : ' [needs root]'

asRoot(
  `--remove removes what the set-up installed, and keeps identity, settings and the user's own files${NEEDS}`,
  async (t) => {
    const { dataDir, workDir, env, home, dpkgCalls } = setUpPlace(t)
    takeOwnership(dataDir)
    for (const name of ['identity.key', 'config.json', 'thesis.txt']) writeFileSync(join(dataDir, name), '{}')
    const { code, stdout } = await swarm(['setup', '--remove'], { cwd: workDir, env })
    t.is(code, 0)
    t.is(dpkgCalls(), '--remove wireguard-go\n--remove iproute2\n')
    t.regex(stdout, /^removed wireguard-go;/m)
    t.regex(stdout, /^kept iproute2: other packages need them/m)
    t.regex(stdout, /^kept .*data: identity, settings and results/m)
    t.false(existsSync(join(home, 'environments')))
    t.true(existsSync(join(dataDir, 'identity.key')))

    // The second time no package is left to remove. `--data` removes only files of Swarm, even an invalid identity.
    const all = await swarm(['setup', '--remove', '--data', '--json'], { cwd: workDir, env })
    t.is(dpkgCalls().split('\n').length, 3)
    t.regex(all.stderr, /could not clean up after jobs on this host: .*identity\.key is not a node's key/)
    t.is(all.code, 0)
    t.false(existsSync(join(dataDir, 'identity.key')))
    t.false(existsSync(join(dataDir, 'config.json')))
    t.true(existsSync(join(dataDir, 'thesis.txt')))
  }
)

test('--data without --remove is refused and removes nothing', async (t) => {
  const { dataDir, workDir, env } = makePlace(t)
  writeFileSync(join(dataDir, 'config.json'), '{}')
  const { code, stderr } = await swarm(['setup', '--data'], { cwd: workDir, env })
  t.is(code, 2)
  t.regex(stderr, /--data requires --remove/)
  t.true(existsSync(join(dataDir, 'config.json')))
})
