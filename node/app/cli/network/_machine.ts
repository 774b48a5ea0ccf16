/** A machine on loopback, for tests of the network commands. */
import type { ExecutionContext } from 'ava'
import { makePlace, swarm } from '../_harness.ts'

export function machine(t: ExecutionContext, name: string) {
  const place = makePlace(t)
  const env = {
    ...place.env,
    USER: name,
    SWARM_NAME: `${name}-pc`,
    SWARM_PROFILE: 'testnet',
    SWARM_MDNS: 'false',
    SWARM_OFFER: 'false',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0'
  }
  const run = async (...args: string[]) => await swarm(args, { cwd: place.workDir, env })
  const json = async (...args: string[]) => {
    const { code, stdout, stderr } = await run(...args, '--json')
    t.is(code, 0, stdout + stderr)
    return JSON.parse(stdout)
  }
  t.teardown(async () => void (await run('stop', '--force')))
  return { ...place, env, run, json }
}
