/** Every command that starts jobs asks or warns before strangers can get private things, and passes on `only` and `forget`. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { DEFAULT_NETWORK } from '../../../protocol/network/names.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import { apiClient } from '../http/client.ts'
import { socketPath } from '../http/socket.ts'
import { type Ended, makePlace, serveDouble, start, swarm } from './_harness.ts'
import { besideStranger, type BesideStranger } from './_stranger.ts'
import { findExposure, type Outgoing } from '../connection/strangers.ts'
import { readService } from '../engines/service/submission.ts'
import { inTerminal } from '../terminal/_terminal.ts'
import { readStudyFile } from '../submit/study/study-file.ts'
import { readStepsFile } from '../submit/pipeline/steps-file.ts'

const PRIVATE = { only: 'mine', needs: { forget: true } }
const PROGRAM = '-e TOKEN=canary -- python train.py'
const JOB = '{command: python train.py, env: {TOKEN: canary}}'
const STUDY = `name: studied\nmetric: loss\nmode: min\ntrials: 1\nsearcher: random\nspace: {x: {type: choice, values: [1]}}\njob: ${JOB}`

async function typed(
  place: Pick<BesideStranger, 'cwd' | 'env'>,
  line: string,
  who = '1\r',
  remember = '\r'
): Promise<Ended> {
  const within = inTerminal([
    ['3? [2]', who],
    ['[y/N]', remember]
  ])
  return await start(line.split(' '), { ...place, within }).ended
}

test('without a terminal one line warns, also with --quiet, and the plan marks each provider', async (t) => {
  const place = await besideStranger(t)
  const run = async (line: string): Promise<Ended> => await swarm(line.split(' '), place)
  const both = '--nodes 2 --wait 1m --timeout bids=30s'
  const plan = await run(`run --dry-run ${both} ${PROGRAM}`)
  t.regex(plan.stdout, /^sam +stranger /m)
  t.regex(plan.stdout, /^ann +mine /m)
  place.write('set.csv', '1')
  // The stand-in providers have no shared directory, and each writes its own name into a file.
  const files = '--shared none --output out --data set=set.csv'
  const { code, stderr } = await run(`run -q ${both} ${files} ${PROGRAM}`)
  t.is(code, 0)
  t.regex(stderr, /^warning: strangers may .* variables \(TOKEN\) and datasets \(set\); .*--only.*\n$/)
  t.is(place.sent.at(-1)?.only, undefined)
  const { stdout } = await typed(place, `run -dy ${PROGRAM}`)
  t.regex(stdout, /warning: strangers/)
  t.notRegex(stdout, /Whose|canary/)
})

test('a terminal asks before anything is sent, and remembers the answer only on request', async (t) => {
  const place = await besideStranger(t)
  const { node, sent } = place
  t.is((await typed(place, `run -q ${PROGRAM}`, '\x04')).code, 124)
  t.deepEqual(sent, [])
  await typed(place, `run -d --forget --name first ${PROGRAM}`)
  t.is(node.people.only, '')
  t.notRegex((await typed(place, 'job again first -d -e TOKEN=x')).stdout, /trangers/)
  t.like(sent, [PRIVATE, PRIVATE])
  await typed(place, `run -d --name last ${PROGRAM}`, '\r', 'y\r')
  t.like(JSON.parse(readFileSync(join(place.dataDir, 'config.json'), 'utf8')), { only: 'friends' })
  t.regex(String(node.jobs().find(({ name }) => name === 'last')?.restrictedBy), /friends/)
})

const WORKLOADS = {
  mapped: `map -d --forget --name mapped 1..2 ${PROGRAM} {}`,
  studied: 'tune -d --forget study.yaml',
  served: `serve -d --forget --name served ${PROGRAM}`,
  stepped: 'run steps.yaml -d --forget',
  notebook: 'notebook -d --forget --no-browser -e TOKEN=canary --region nowhere'
}

for (const [name, line] of Object.entries({ ...WORKLOADS, ran: `run -d --name ran --nodes 2 ${PROGRAM}` }))
  test(`by default, nothing is asked and a stranger learns nothing of swarm ${line}`, async (t) => {
    const { node, stranger, write, ...place } = await besideStranger(t, DEFAULT_NETWORK)
    write('study.yaml', STUDY)
    write('steps.yaml', `steps:\n  stepped: ${JOB}`)
    const { stdout } = await typed(place, line)
    t.notRegex(stdout, /Whose|may receive|restricted by/)
    const find = () => node.jobs().find((view) => view.name.includes(name) && view.funnel.asked > 0)
    t.true(await until(() => find() !== undefined, 60_000), stdout)
    t.is(find()?.funnel.asked, 1)
    t.deepEqual(await stranger.history(find()?.job ?? ''), [])
  })

for (const [name, line] of Object.entries(WORKLOADS))
  test(`the answer and --forget reach the jobs of swarm ${line}`, async (t) => {
    const place = await besideStranger(t)
    place.write('study.yaml', STUDY)
    place.write('steps.yaml', `steps:\n  stepped: ${JOB}`)
    const { stdout } = await typed(place, line)
    t.regex(stdout, /Strangers may receive and read your variables \(TOKEN\)\./)
    t.like(await place.sentAs(name), PRIVATE, stdout)
    if (name !== 'notebook') t.regex(stdout, /requests deletions in the background/)
  })

test('flags restrict trials and fine-tuning, and are refused where they would do nothing', async (t) => {
  const place = await besideStranger(t)
  const file = join(place.cwd, 'file.yaml')
  const flags = { only: 'mine', forget: true } as const
  place.write('file.yaml', STUDY)
  t.like(readStudyFile(file, flags, {}).job, PRIVATE)
  const service = (more: string): string =>
    `name: a\njob: {command: python train.py, egress: internet${more}}\nfineTuning: {model: a/b}`
  place.write('file.yaml', service(''))
  t.like(readService(flags, [file], {}), { job: PRIVATE, tuning: { job: PRIVATE } })
  place.write('file.yaml', service(', only: mine, forget: true'))
  t.like(readService({}, [file], {}), { job: PRIVATE, tuning: { job: PRIVATE } })
  place.write('file.yaml', service('').replace('a/b', 'a/b, job: {only: mine}'))
  t.like(readService({ only: 'friends' }, [file], {}), { job: { only: 'friends' }, tuning: { job: { only: 'mine' } } })
  place.write('file.yaml', 'steps:\n  a: {command: python train.py, only: mine}\n  b: {command: python train.py}')
  t.like(readStepsFile(file, { only: 'friends' }, {}).steps, [{ job: { only: 'mine' } }, { job: { only: 'friends' } }])
  t.throws(() => readStepsFile(file, { only: 'anna' }, {}), { message: /mine conflicts with --only anna/ })
  for (const line of ['tune --only mine resume x', 'notebook x --forget']) {
    const { code, stderr } = await swarm(line.split(' '), place)
    t.is(code, 2)
    t.regex(stderr, /cannot change/)
  }
})

test('there is a warning only if something private can reach a stranger', async (t) => {
  const { node, dataDir, cwd } = await besideStranger(t)
  const client = apiClient(socketPath(dataDir))
  const check = async (more: Partial<Outgoing>): Promise<string> =>
    (await findExposure(client, [{ job: {}, variables: ['TOKEN'], ...more }])) ?? ''
  t.regex(await check({ map: { inputs: ['1..5', 'train.py'], from: cwd } }), /input files \(train\.py\)/)
  t.is(await check({ variables: [], job: { data: [{ name: 'model', path: 'hf:a/b' }] } }), '')
  t.is(await check({ job: { only: 'anyone' } }), '')
  t.regex(
    await check({
      job: { data: [{ name: 'a', path: join(cwd, 'gone') }, { name: 'b', path: 'job:none' }, { name: 'c' }] }
    }),
    /a, b, c/
  )
  await node.data.add('patients', join(cwd, 'train.py'), 'mine')
  t.is(await check({ job: { data: [{ name: 'patients' }] } }), '')
  t.is(await check({ map: { inputs: ['*.py'], from: cwd } }), '')
  const json = { jobs: [{}], callerOnly: 'mine' }
  t.regex(await (await client.privacy.check.$post({ json })).text(), /SWARM_ONLY is mine, but .* anyone/)
  node.people.only = 'anyone'
  t.is(await check({}), '')
})

test('joining the open network asks who may run jobs, or says it', async (t) => {
  const { dataDir, workDir: cwd, env } = makePlace(t)
  const node = await serveDouble(t, dataDir)
  Object.assign(node.state.status, { network: 'open', connectedPeers: 1 })
  t.regex((await swarm(['join', 'open', '--json'], { cwd, env })).stderr, /jobs may go to strangers.*--only/)
  t.is(node.people.only, '')
  t.regex((await typed({ cwd, env }, 'join open')).stdout, /restricted to: mine/)
  t.is(node.people.only, 'mine')
})

test('joining a friend in the open network offers only friends as the default', async (t) => {
  const place = await besideStranger(t)
  const invitation = place.stranger.people.invite('ann', Date.now() + 600_000)
  t.regex((await swarm(['join', invitation], place)).stderr, /jobs may go to strangers.*swarm only friends/)
  t.is(place.node.people.only, '')
  await typed(place, `join ${invitation}`, '\r')
  t.is(place.node.people.only, 'friends')
})

test('joining a friend elsewhere asks nothing, and swarm only shows the default', async (t) => {
  const place = await besideStranger(t, DEFAULT_NETWORK)
  const { stdout } = await typed(place, `join ${place.stranger.people.invite('ann', Date.now() + 600_000)}`)
  t.regex(stdout, /are now friends/)
  t.notRegex(stdout, /Whose|strangers/)
  t.is((await swarm(['only'], place)).stdout, 'friends\n')
})
