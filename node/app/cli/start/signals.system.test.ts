import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { COMMANDS_FOLDER } from '../../../core/installation.ts'
import { makePlace } from '../_harness.ts'

const onLinux = process.platform === 'linux' ? test : test.skip

onLinux('[needs Linux] SIGUSR1 reaches a node through its launcher, stops it, and opens no debugger', async (t) => {
  const { env } = makePlace(t)
  const flags = ['--no-mdns', '--no-public-dht', '--no-map-ports', '--no-offer', '--listen', '/ip4/127.0.0.1/tcp/0']
  const node = execa(join(COMMANDS_FOLDER, 'swarm'), ['start', ...flags], { env, extendEnv: false, timeout: 120_000 })
  for await (const line of node.iterable({ from: 'stderr' })) if (line.includes('running;')) node.kill('SIGUSR1')
  const { stderr } = await node
  t.regex(stderr, /SIGUSR1: stopping/)
  t.notRegex(stderr, /Debugger|inspector/)
})
