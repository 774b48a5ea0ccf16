/** What a requester knows of a provider. Both are real nodes, with real sandboxes. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { ProviderQueryResult } from '../../jobs/node.ts'
import { makePlace, start, swarm } from './_harness.ts'

/** Whether this machine can run jobs, as `swarm doctor` says. */
const { can } = JSON.parse((await swarm(['doctor', '--json'], { cwd: '/', env: { ...process.env } })).stdout) as {
  can: { provide: boolean }
}
const onProvider = can.provide ? test : test.skip

function setUp(t: ExecutionContext, name: string, more: NodeJS.ProcessEnv = {}) {
  const place = makePlace(t)
  const env = {
    ...place.env,
    XDG_DATA_HOME: process.env['XDG_DATA_HOME'] ?? join(process.env['HOME'] ?? '/root', '.local/share'),
    SWARM_NETWORK: `known-${process.pid}`,
    SWARM_PROFILE: 'testnet',
    SWARM_ONLY: 'anyone',
    SWARM_CONFINE: 'false',
    SWARM_MDNS: 'false',
    SWARM_NAME: name,
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
    ...more
  }
  const at = { cwd: place.workDir, env }
  return { ...place, at, run: async (...args: string[]) => await swarm(args, at) }
}

onProvider(
  '[needs root, wireguard, ray] a requester measures a provider in sandboxes, and later sees what ran there',
  async (t) => {
    const provider = setUp(t, 'alice', { SWARM_ALLOW: '*' })
    const terminal = start(['start'], provider.at)
    t.teardown(async () => {
      terminal.kill('SIGTERM')
      await terminal.ended
    })
    await terminal.printed('stderr', /running; Ctrl\+C stops it/)
    const { addrs } = JSON.parse((await provider.run('status', '--json')).stdout) as { addrs: string[] }
    const requester = setUp(t, 'rita', { SWARM_BOOTSTRAP: addrs[0] })
    t.teardown(async () => void (await requester.run('stop')))
    writeFileSync(join(requester.workDir, 'hello.py'), 'print("hello")')
    const ran = await requester.run('run', '--ray', 'none', '--wait', '1m', 'python', 'hello.py')
    t.is(ran.code, 0, ran.stderr)
    const found = await requester.run('providers', '--measure', '--json')
    const { providers } = JSON.parse(found.stdout) as ProviderQueryResult
    const alice = providers.find(({ advert }) => advert.name === 'alice')
    t.like(alice?.known, { jobs: 1, lost: 0 })
    if (alice?.measured === undefined)
      t.log(
        readFileSync(join(requester.dataDir, 'events.ndjson'), 'utf8')
          .split('\n')
          .filter((line) => /measured/.test(line))
      )
    t.like(alice?.measured, { verdict: 'unknown' }, 'nothing is published of processors')
    t.true((alice?.measured?.teraflops ?? 0) > 0)
    const table = (await requester.run('providers', '--wide')).stdout
    t.log(table)
    t.regex(table, /TFLOPS/)
  }
)
