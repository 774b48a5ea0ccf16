import { statSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { COMMANDS_FOLDER } from '../../../core/installation.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { makePlace } from '../_harness.ts'

const flags = ['--no-mdns', '--no-public-dht', '--no-map-ports', '--no-offer', '--listen', '/ip4/127.0.0.1/tcp/0']
const onLinux = process.platform === 'linux' ? test : test.skip

onLinux('[needs Linux] SIGUSR1 reaches a node through its launcher, stops it, and opens no debugger', async (t) => {
  const { env } = makePlace(t)
  const node = execa(join(COMMANDS_FOLDER, 'swarm'), ['start', ...flags], { env, extendEnv: false, timeout: 120_000 })
  for await (const line of node.iterable({ from: 'stderr' })) if (line.includes('running;')) node.kill('SIGUSR1')
  const { stderr } = await node
  t.regex(stderr, /SIGUSR1: stopping/)
  t.notRegex(stderr, /Debugger|inspector/)
})

test('--for counts from the command, not from the later start of its background node', async (t) => {
  const { env } = makePlace(t)
  const swarm = (...words: string[]) =>
    execa(join(COMMANDS_FOLDER, 'swarm'), words, { env, extendEnv: false, timeout: 120_000 })
  const { stdout } = await swarm('start', '--detach', '--json', '--for', '1h', ...flags)
  await swarm('stop')
  const { status, logFile } = JSON.parse(stdout) as { status: NodeStatus; logFile: string }
  const { birthtimeMs, mtimeMs } = statSync(logFile)
  // The command creates the log before it starts the node.
  t.true((status.provider.settings.exitsAt ?? Infinity) - 3_600_000 < (birthtimeMs || mtimeMs))
})
