import test, { type ExecutionContext } from 'ava'
import { type Ended, makePlace, swarm } from '../_harness.ts'

function cliOf(t: ExecutionContext): (line: string, variables?: NodeJS.ProcessEnv) => Promise<Ended> {
  const { workDir: cwd, env } = makePlace(t)
  return async (line, variables) => await swarm(line.split(' '), { cwd, env: { ...env, ...variables } })
}

test.serial('a changed term is confirmed, and can be read back', async (t) => {
  const cli = cliOf(t)
  t.regex((await cli('provider set --max-term 12h')).stderr, /^max term: 12 h$/m)
  t.is((await cli('config get max-term')).stdout, '12h\n')
})

test.serial('a setting that `provider set` lacks points to `config set`', async (t) => {
  t.regex((await cliOf(t)('provider set --memory 1GB')).stderr, /swarm config set memory VALUE/)
})

test.serial('a setting that a variable overrides is not promised for the next start', async (t) => {
  const { stderr } = await cliOf(t)('config set region eu', { SWARM_REGION: 'us' })
  t.regex(stderr, /saved region for starts without SWARM_REGION/)
})
