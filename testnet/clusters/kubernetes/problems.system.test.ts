/** When a pool cannot start providers, the job and `swarm status` name the cause. */
import type { ExecutionContext } from 'ava'
import { output } from '../../rootless/command.ts'
import { NEEDS, releaseOf, test } from './_test.ts'
import { eventually } from './cluster.ts'
import { API_IP, POD_SUBNET } from './config.ts'
import { GPU, type Release } from './release.ts'

async function failsWith(t: ExecutionContext, release: Release, cause: RegExp): Promise<void> {
  const { code, stderr } = await release.run('true')
  t.not(code, 0)
  t.regex(stderr, cause)
  t.regex((await release.pool())?.problem ?? '', cause)
  await release.untilNoPods()
}

test(`${NEEDS} a quota that is used up, an API server that is away, and a revoked token`, async (t) => {
  const lab = await releaseOf(t, 'quota')
  const { cluster } = lab
  await cluster.kubectl('create', 'quota', 'gpus', '--hard=requests.nvidia.com/gpu=0')
  t.teardown(async () => void (await cluster.kubectl('delete', 'quota/gpus')))
  await failsWith(t, lab, /exceeded quota: gpus/)

  const rule = `ip saddr ${POD_SUBNET} ip daddr ${API_IP} drop`
  await output(cluster.command('nft', `table ip away { chain in { type filter hook input priority 0; ${rule}; }; }`))
  t.teardown(async () => void (await output(cluster.command('nft', 'delete table ip away'))))
  await eventually('the outage', async () => (await lab.pool())?.problem?.includes('API server'))
  await failsWith(t, lab, /API server cannot be reached/)

  await lab.laptop.ok('token', 'revoke', lab.token)
  await eventually('the refusal', async () => (await cluster.kubectl('logs', 'deploy/quota-pool')).includes('revoked'))
  await cluster.wait((await lab.pods('pool')).join(), 'condition=Ready=false')
})

test(`${NEEDS} a pod that is never scheduled`, async (t) => {
  const lab = await releaseOf(t, 'nowhere', { nodeSelector: { gpu: 'h100' }, pool: { startTimeout: '5s' } })
  await failsWith(t, lab, /didn't match Pod's node affinity/)
})

test(`${NEEDS} a container that crashes`, async (t) => {
  const lab = await releaseOf(t, 'typo')
  await lab.cluster.kubectl('set', 'env', 'statefulset', '--all', 'SWARM_REGOIN=eu')
  await failsWith(t, lab, /exited with \d+: .*SWARM_REGOIN/)
})

test(`${NEEDS} a pod that does not get its GPU`, async (t) => {
  const lab = await releaseOf(t, 'blind', { gpus: { ...GPU, claimed: false }, pool: { startTimeout: '30s' } })
  await failsWith(t, lab, /sees 0 GPUs but was assigned 1/)
})
