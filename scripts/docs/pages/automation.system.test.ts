import { pagesOn } from '../_reader.ts'

const page = pagesOn({
  requesters: ['laptop', 'runner'],
  hasGpus: true,
  // Only the project key lets the runner in.
  env: (name): Record<string, string> => (name === 'anna' ? { SWARM_ALLOW: 'friends' } : {})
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
