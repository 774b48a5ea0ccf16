/** Packages of Debian in the sandboxes of real jobs. */
import type { ChildProcess } from 'node:child_process'
import test from 'ava'
import { startServers } from './_servers.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'

/** Ray's workers find the packages too, also those that started before the packages were there. */
const GREETING = `
import os, subprocess, ray
ray.init()
say = lambda: subprocess.run(['greet'], capture_output=True, text=True, check=True).stdout.strip()
print('program:', say(), flush=True)
print('worker:', ray.get(ray.remote(say).remote()), flush=True)
print('env:', subprocess.run(['env', 'echo', 'own'], capture_output=True, text=True).stdout.strip(), flush=True)
`

/** Each node has a mirror on its own loopback. */
const PORT = '8098'
const env = (): Record<string, string> => ({ SWARM_APT_MIRROR: `http://127.0.0.1:${PORT}` })

let stage: Stage
const mirrors: ChildProcess[] = []
test.before(async () => {
  if (NEEDS.includes(':')) return
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 51, env })
  mirrors.push(...(await startServers(stage.testnet, '_mirror-main.ts', PORT)))
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  for (const mirror of mirrors) mirror.kill()
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} a job's programs find its packages beside the provider's own files, which stay as they are`, async (t) => {
  const { requester } = stage
  const run = async (...flags: string[]) =>
    await stage.swarm(requester, ...stage.program(GREETING, flags, { ray: true }))
  const first = await run('--apt', 'greet')
  t.is(first.code, 0, first.stderr)
  t.regex(first.stdout, /program: good morning, world\n[^]*worker: good morning, world\n[^]*env: own\n/)
  t.regex(first.stderr, /greet 2\.1-3: 2 packages including dependencies/)
  t.regex(first.stderr, /packages: [\w-]+ downloads/)

  for (const mirror of mirrors.splice(0)) mirror.kill()
  // So short a job is placed by its download, and not by how fast the first run happened to be.
  const again = await run('--apt', 'greet', '--duration', '1s')
  t.is(again.code, 0, again.stderr)
  t.regex(again.stderr, /packages: ready/, 'the provider that has them comes first')

  const without = await run()
  t.not(without.code, 0)
  t.regex(without.stderr, /providers have no `greet`|if `greet` is a program, providers do not have it: .*--apt/)
  await stage.expectNothingLeft(t)
})

it(`${NEEDS} a package that does not exist ends the job before anybody is asked`, async (t) => {
  mirrors.push(...(await startServers(stage.testnet, '_mirror-main.ts', PORT)))
  const { code, stderr } = await stage.swarm(stage.requester, ...stage.program(GREETING, ['--apt', 'gret']))
  t.is(code, 2)
  t.regex(stderr, /Debian 12 has no package 'gret': did you mean --apt greet\?/)
  const beside = await stage.swarm(stage.requester, ...stage.program('', ['--apt', 'greet', '--image', 'python:3.12']))
  t.regex(beside.stderr, /--apt cannot be combined with --image: an image has its own packages/)
})
