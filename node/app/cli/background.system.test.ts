/** A command in the background is never suspended at a question: it runs, or ends and names `--yes`. */
import test from 'ava'
import { inBackground, inTerminal } from '../terminal/_terminal.ts'
import { start } from './_harness.ts'
import { besideStranger } from './_stranger.ts'

const PROGRAM = '--wait 1m --timeout bids=30s -- python train.py'
const UNDER_TIMEOUT = [...inTerminal([]), 'bash', '-c', 'timeout 100 "$@"; exit $?', 'bash']

for (const [way, within] of Object.entries({ '&': inBackground(), timeout: UNDER_TIMEOUT }))
  test(`with ${way}, a free job on the user's own machine runs`, async (t) => {
    const place = await besideStranger(t)
    const { code, stdout } = await start(`run --only mine ${PROGRAM}`.split(' '), { ...place, within }).ended
    t.is(code, 0, stdout)
    t.like(place.node.jobs(), [{ outcome: { cause: 'succeeded' } }])
  })

for (const [subject, line] of [
  ['variables for strangers', `run -e TOKEN=canary ${PROGRAM}`],
  ["a map's variables for strangers", 'map 1..2 -e TOKEN=canary -- python train.py {}'],
  ["a stranger's provider", `run --nodes 2 ${PROGRAM}`]
] as const)
  test(`the question about ${subject} ends the command, and nothing runs`, async (t) => {
    const place = await besideStranger(t)
    const { code, stdout } = await start(line.split(' '), { ...place, within: inBackground() }).ended
    t.is(code, 2, stdout)
    t.regex(stdout, /in the background cannot ask you[^]*--yes/)
    for (const { job } of place.node.jobs()) t.is((await place.node.wait(job)).startedAt, undefined)
  })

test('a free job that had to wait starts without a question', async (t) => {
  const place = await besideStranger(t)
  place.node.provider.pause()
  const running = start(`run --only mine ${PROGRAM}`.split(' '), { ...place, within: inTerminal([]) })
  await running.printed('stdout', /queued/)
  place.node.provider.resume()
  const { code, stdout } = await running.ended
  t.is(code, 0, stdout)
  t.notRegex(stdout, /\[Y\/n\]/)
})
