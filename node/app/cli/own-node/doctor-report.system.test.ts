import { appendFileSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { createIdentity } from '../../../network/p2p/identity.ts'
import { makePlace, swarm } from '../_harness.ts'

interface BugReport {
  versions: { node: string }
  node: { runs: boolean }
  settings: object
  checks: Array<{ id: string; findings: object[] }>
  events: Array<{ event: string }>
}

test('a report has no names, keys, variables or commands, and is also written if the node cannot start', async (t) => {
  const place = makePlace(t)
  const dataDir = join(place.dir, 'Plantedfirst Plantedlast', 'data')
  const env = {
    ...place.env,
    SWARM_DATA_DIR: dataDir,
    SWARM_NETWORK: 'plantednet',
    SWARM_NAME: 'plantednode',
    SWARM_PROFILE: 'testnet',
    SWARM_MDNS: 'false',
    SWARM_MAP_PORTS: 'false',
    SWARM_PUBLIC_DHT: 'false',
    SWARM_OFFER: 'false',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
    SWARM_PYTHON: '/srv/Planted (x)/planted/python',
    TOKEN: 'plantedtoken'
  }
  const run = (...args: string[]) => swarm(args, { cwd: place.workDir, env })
  t.teardown(async () => void (await run('stop', '--force')))
  const report = async (...file: string[]): Promise<[string, BugReport]> => {
    const { code, stdout, stderr } = await run('doctor', '--report', ...file)
    t.is(code, 0, stderr)
    const text = readFileSync(stdout.trim(), 'utf8')
    t.notRegex(text, /planted|12D3Koo|swarm-friend|train\.py/i)
    t.false(text.includes(place.dir))
    return [text, JSON.parse(text) as BugReport]
  }
  t.is((await run('start', '--detach')).code, 0)
  const job = ['--name', 'plantedjob', '--env', 'PLANTED=plantedvalue', '--', 'python', 'train.py', '--plantedflag']
  const [invited, submitted] = await Promise.all([
    run('invite', 'plantedfriend'),
    run('run', '--detach', '--wait', '1m', '--requirements', 'none', ...job)
  ])
  t.deepEqual([invited.code, submitted.code], [0, 0], submitted.stderr)
  const failure = { t: 1, event: 'transfer:failed', peer: createIdentity().peer, reason: 'ENOSPC: /home/planted/x' }
  appendFileSync(join(dataDir, 'events.ndjson'), `${JSON.stringify({ ...failure, code: 'planted', planted: 1 })}\n`)

  const [text, running] = await report()
  t.like(running, { versions: { node: process.version }, node: { runs: true } })
  t.regex(text, /"event": "job:/)
  t.like(
    running.events.find(({ event }) => event === 'transfer:failed'),
    { peer: 1, causes: ['ENOSPC'] }
  )

  t.is((await run('stop', '--force')).code, 0)
  writeFileSync(join(dataDir, 'config.json'), '{"name": planted}')
  writeFileSync(join(dataDir, 'people.json'), '')
  symlinkSync('target', join(place.workDir, 'link'))
  const [written, broken] = await report('link')
  t.is(readFileSync(join(place.workDir, 'target'), 'utf8'), written, 'a link is not replaced')
  t.like(broken, {
    node: { runs: false },
    settings: { unreadable: ['config.json', 'is not accepted', 'one JSON object'] }
  })
  t.regex(JSON.stringify(broken.checks.find(({ id }) => id === 'saved-state')), /damaged.*people\.json/)
  // The last command of the test needs settings too.
  writeFileSync(join(dataDir, 'config.json'), '{}')
})
