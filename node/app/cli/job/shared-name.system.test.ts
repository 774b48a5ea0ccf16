/** Commands say which job a shared name means. */
import test from 'ava'
import { swarm } from '../_harness.ts'
import { besideStranger } from '../_stranger.ts'

const RUN = 'run --only mine --wait 1m --timeout bids=30s'

test('a name that two commands share is explained wherever it is taken', async (t) => {
  const place = await besideStranger(t)
  const run = async (line: string) => await swarm(line.split(' '), place)
  place.write('next.py', '')
  await run(`${RUN} -- python train.py --lr 1`)
  await run(`${RUN} -- python train.py --lr 1`)
  t.notRegex((await run('job show train')).stderr, /latest job/)
  await run(`${RUN} -- python train.py --lr 2`)
  const [latest, earlier] = place.node.jobs().toSorted((a, b) => b.submittedAt - a.submittedAt)
  for (const line of [
    'logs train',
    'job show train --json',
    'job wait train',
    'job result train',
    'cancel train',
    `${RUN} --after train -- python next.py`,
    `${RUN} --data model=job:train -- python next.py`
  ]) {
    const { stderr } = await run(line)
    t.true(stderr.includes(`latest job of that name, ${latest?.job}: python train.py --lr 2`), `${line}: ${stderr}`)
    t.true(stderr.includes(`${earlier?.job}: python train.py --lr 1`), line)
  }
  t.notRegex((await run(`job show ${earlier?.job}`)).stderr, /latest job/)
})
