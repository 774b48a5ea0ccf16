/** The first question at a real terminal: only what is typed while it stands there is an answer. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { makePlace, start } from '../_harness.ts'
import { inTerminal } from '../../terminal/_terminal.ts'

const END = ['running; Ctrl+C stops it', '\x03'] as const

/** Starts a node until it runs. Returns what is written down of its network. */
async function startAt(t: ExecutionContext, replies: ReadonlyArray<readonly [string, string]>, before = '') {
  const place = makePlace(t)
  const env = {
    ...place.env,
    TERM: 'xterm',
    SWARM_PROFILE: 'testnet',
    SWARM_MDNS: 'false',
    SWARM_OFFER: 'false',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0'
  }
  const { code, stdout } = await start(['start'], { cwd: place.workDir, env, within: inTerminal(replies, before) })
    .ended
  const file = join(place.dataDir, 'config.json')
  const written = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as { network?: string }) : {}
  return { code, stdout, network: written.network }
}

test('lines that were pasted behind the command are no answer', async (t) => {
  const { code, stdout, network } = await startAt(t, [END], 'y\nyes\n')
  t.is(code, 0, stdout)
  t.regex(stdout, /skipping the question/)
  t.is(network, undefined)
})

test('a letter that was typed too early is no answer either', async (t) => {
  const { code, stdout, network } = await startAt(t, [['[y/N]', '\r'], END], 'y')
  t.is(code, 0, stdout)
  t.is(network, 'swarm')
})

test('an answer counts, and Ctrl+C ends the command', async (t) => {
  t.is((await startAt(t, [['[y/N]', 'y\r'], END])).network, 'open')
  const { code, stdout, network } = await startAt(t, [['[y/N]', '\x03'], END])
  t.is(code, 256 - 2)
  t.notRegex(stdout, /running/)
  t.is(network, undefined)
})
