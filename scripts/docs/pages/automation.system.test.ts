import { pagesOn, reinstall } from '../_reader.ts'

const page = pagesOn({
  requesters: ['laptop', 'runner'],
  hasGpus: true,
  // Only the project key lets the runner in.
  env: (name) => ({
    SWARM_PUBLIC_DHT: 'false',
    SWARM_MAP_PORTS: 'false',
    ...(name === 'anna' && { SWARM_ALLOW: 'friends' })
  })
})

page('docs/start/install.md')
page('docs/guides/agents.md')
page('docs/guides/simulator.md')
page('docs/guides/ci.md', {
  after: ({ t, printed }) => void t.regex(printed, /--timing\naccuracy 0\.91\nthe key/, '--quiet prints nothing else'),
  prepare: async ({ at, stage, t }) => {
    for (const machine of ['laptop', 'runner']) at(machine).save('evaluate.py', 'print("accuracy 0.91")')
    await stage.testnet.stop(at('runner').node)
    t.teardown(async () => await at('runner').run('swarm stop --force'))
  }
})

const TRAIN = 'open("model.txt", "w").write("trained")'
const STEPS = 'steps: {prepare: {command: echo one}, train: {command: echo two, after: prepare}}'
const TRIAL = 'from swarm import trial\ntrial.report(1, loss=trial.params()["rate"])'
const STUDY = `name: search
job: {command: python trial.py, ray: none}
space: {rate: {type: log, min: 0.1, max: 1}}
searcher: random
metric: loss
trials: 2
`

page('docs/guides/deputy.md', { prepare: ({ at }) => at().save('train.py', TRAIN) })
page('docs/start/overnight.md', {
  showsQuestions: true,
  prepare: async (reader) => {
    const { at } = reader
    await reinstall(reader, ['laptop', 'anna'])
    await at('anna').run('swarm network new lab --name anna && swarm provider set --allow everyone')
    await at().run(`swarm join '${/swarm:\S+/.exec(await at('anna').run('swarm network invite carl'))?.[0]}'`)
    await reader.stage.event(at('anna').node, ({ event }) => event === 'gpu:passed', 'a GPU test')
    const files = { 'train.py': TRAIN, 'steps.yaml': STEPS, 'trial.py': TRIAL, 'study.yaml': STUDY }
    for (const [name, text] of Object.entries(files)) at().save(name, text)
  },
  before: {
    // The runs write the same file, which gives 125.
    'swarm ps': async ({ at }) =>
      await at().run('for seed in 1 2 3; do swarm job wait seed-$seed || [ $? = 125 ]; done')
  },
  after: async ({ at, t }) =>
    t.is((await at().type('cat swarm-results/seed-*/*/model.txt')).output.trim(), 'trained'.repeat(3))
})
