/** `swarm map` on real providers that survives the loss of a provider and of the requester's node. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import type { MapView } from '../../node/workloads/maps/setup.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { until } from './process.ts'

const PIECES = 200
/** Writes a file, so that results come both ways. */
const PROGRAM = `
import sys, time
time.sleep(0.3)
print('piece', sys.argv[1])
open('piece-' + sys.argv[1] + '.txt', 'w').write(sys.argv[1])
`

let stage: Stage
test.before(async () => {
  if (!NEEDS.includes(':')) stage = await Stage.up({ providers: 3, requesters: 1, seed: 34 })
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} --after and swarm job wait take a map's name, and wait for all its pieces`, async (t) => {
  const swarm = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await stage.swarm(stage.requester, ...args)
    t.is(code, 0, stderr)
    return stdout
  }
  const output = stage.output()
  const flags = ['--detach', '--working-dir', stage.folder('import sys, time; time.sleep(1); print(sys.argv[1])')]
  await swarm(...stage.program('print("a trial of the same name")', ['--name', 'first', '--wait', '1m']))
  await swarm('map', ...flags, '--name', 'first', '--output', output, '1..4', '--', 'python', 'main.py', '{}')
  const reader = 'import os; print(open(os.environ["SWARM_DATA"] + "/in/results.txt").read())'
  const outputs = await Promise.all([
    swarm(...stage.program(reader, ['--after', 'first', '--data', `in=${output}`, '--wait', '1m'])),
    swarm('job', 'wait', 'first')
  ])
  for (const text of outputs) t.regex(text.replaceAll(/^\[.*?\] +/gm, ''), /1\n2\n3\n4\n/)
})

it(`${NEEDS} a provider and the map’s own node are killed at once, and each piece comes back once, in its place`, async (t) => {
  const { requester, testnet } = stage
  const folder = stage.folder(PROGRAM)
  writeFileSync(join(folder, 'unused.txt'), '')
  const output = stage.output()
  const flags = ['--name', 'many', '--memory', '400MB', '--working-dir', folder, '--output', output, '--detach']
  const begun = await stage.swarm(requester, 'map', ...flags, `1..${PIECES}`, '--', 'python', 'main.py', '{}')
  t.is(begun.code, 0, begun.stderr)
  const view = async (): Promise<MapView> => {
    const { stdout } = await stage.swarm(requester, 'map', 'show', 'many', '--json')
    return JSON.parse(stdout) as MapView
  }
  const working = async (): Promise<MapView | undefined> => {
    const now = await view()
    return now.workers.filter(({ done }) => done > 0).length >= 2 ? now : undefined
  }
  const { workers } = await until('two workers that have done something', working, TIMEOUT_MS)
  const [{ job } = { job: '' }] = workers.filter(({ done }) => done > 0)
  const lost = stage.byPeer((await stage.view(requester, job)).members[0]?.peer)
  await Promise.all([testnet.kill(lost), testnet.kill(requester)])
  await testnet.start(requester)

  const { code, stdout, stderr } = await stage.start(requester, ['map', 'watch', 'many', '--json']).ended
  t.is(code, 0, stderr)
  t.like(JSON.parse(stdout), { state: 'completed', pieces: PIECES, done: PIECES, failed: 0 })
  const numbers = Array.from({ length: PIECES }, (_, at) => at + 1)
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), numbers.map((number) => `piece ${number}\n`).join(''))
  for (const number of numbers) t.is(readFileSync(join(output, 'files', `piece-${number}.txt`), 'utf8'), String(number))
  await testnet.start(lost)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})
