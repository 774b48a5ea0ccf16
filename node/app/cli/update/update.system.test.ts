/** Nodes of a clone go on with their jobs while the clone gets other versions, and `swarm update` starts one of them again. */
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { addPackages, git, makeClone } from '../_clone.ts'
import { makePlace, swarm } from '../_harness.ts'

/** Whether this machine can run jobs, as `swarm doctor` says. */
const { can } = JSON.parse((await swarm(['doctor', '--json'], { cwd: '/', env: { ...process.env } })).stdout) as {
  can: { provide: boolean }
}
const onProvider = can.provide ? test : test.skip

/** Runs until it is told to go on. */
const WAITS = `
import os, swarm, time
print('ready', flush=True)
while not os.path.exists(os.environ['SWARM_OUTPUT'] + '/go'):
    time.sleep(0.1)
print(6 * 7)
`

onProvider(
  '[needs root, wireguard, ray] jobs that run and wait go on after an update of their node, at a provider whose files are replaced',
  async (t) => {
    const place = makePlace(t)
    const upstream = join(place.dir, 'upstream')
    const clone = join(place.dir, 'clone')
    makeClone(upstream)
    git(place.dir, 'clone', '--quiet', upstream, clone)
    addPackages(clone)
    const nodeOf = (name: string, more: NodeJS.ProcessEnv) => {
      const env = {
        ...place.env,
        SWARM_DATA_DIR: join(place.dir, name),
        SWARM_NETWORK: `update-${process.pid}`,
        SWARM_PROFILE: 'testnet',
        SWARM_ONLY: 'anyone',
        SWARM_CONFINE: 'false',
        SWARM_MDNS: 'false',
        SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
        ...more
      }
      const at = { cwd: place.workDir, env }
      const run = (...args: string[]) => swarm(args, at)
      t.teardown(async () => void (await run('stop', '--force')))
      return { run, runInClone: (...args: string[]) => swarm(args, { ...at, clone }) }
    }
    const home = process.env['XDG_DATA_HOME'] ?? join(process.env['HOME'] ?? '/root', '.local/share')
    const provider = nodeOf('provider', { XDG_DATA_HOME: home, SWARM_CLAIM_GPUS: 'A100:80GB:1', SWARM_ALLOW: '*' })
    t.is((await provider.runInClone('start', '--detach')).code, 0)
    const { addrs } = JSON.parse((await provider.run('status', '--json')).stdout) as { addrs: string[] }
    const requester = nodeOf('requester', { SWARM_OFFER: 'false', SWARM_BOOTSTRAP: addrs[0] })
    t.is((await requester.runInClone('start', '--detach')).code, 0)

    const flags = ['--ray', 'none', '--gpus', 'A100', '--accept-claimed', '--wait', '10m', '--detach', '--no-in-place']
    const submit = async (program: string): Promise<string> =>
      (await requester.run('run', ...flags, '--', 'python', '-c', program)).stdout.trim()
    const running = await submit(WAITS)
    for (let log = ''; !log.includes('ready'); ) log = (await requester.run('job', 'logs', running)).stdout
    const waiting = await submit('import swarm; print(6 * 7)')

    const log = join(upstream, 'CHANGELOG.md')
    const added = '## Unreleased\n\n- Something new.\n\n### Security\n\n- Something safer.\n'
    writeFileSync(log, readFileSync(log, 'utf8').replace('## Unreleased\n', added))
    writeFileSync(join(upstream, 'node', 'added.ts'), '')
    git(upstream, 'add', '.')
    git(upstream, 'commit', '--quiet', '--message=second')
    const updated = await requester.runInClone('update', '--yes')
    t.is(updated.code, 0, updated.stderr)
    t.regex(updated.stdout, /^Security\n- Something safer\.\nChanges\n- Something new\.\nupdated swarm .* → .*\n$/)
    t.regex(updated.stderr, /the node is running .* now \(pid \d+\); 2 jobs of yours keep running/)
    t.regex((await provider.run('status')).stdout, /newer version +\S+ \(\w+\) is in .*clone/)

    for (const file of globSync(['{node,protocol}/**/*.ts', 'proto/gen/*.js'], { cwd: upstream }))
      writeFileSync(join(upstream, file), 'export const another = 1\n')
    for (const file of globSync('node/**/*.py', { cwd: upstream }))
      writeFileSync(join(upstream, file), 'raise SystemExit("another version")\n')
    git(upstream, 'commit', '--quiet', '--all', '--message=third')
    git(clone, 'pull', '--quiet', '--ff-only')
    rmSync(join(clone, 'node_modules'), { recursive: true })
    const told = await requester.run('job', 'exec', running, '--', 'sh', '-c', 'touch "$SWARM_OUTPUT/go"')
    t.is(told.code, 0, told.stderr)
    for (const id of [running, waiting]) {
      const ended = await requester.run('job', 'wait', id)
      t.is(ended.code, 0, ended.stderr)
      t.regex(ended.stdout + ended.stderr, /42/)
    }
  }
)
