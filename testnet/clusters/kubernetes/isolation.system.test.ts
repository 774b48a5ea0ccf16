/** What the chart's pods and their jobs may do. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '../../rootless/command.ts'
import { clusterOf, NEEDS, releaseOf, test } from './_test.ts'

const ALL_RANKS = `import ray; ray.init(); print('nodes', len(ray.nodes()))`

test(`${NEEDS} a pool has rights only over its own slots`, async (t) => {
  const { cluster } = await releaseOf(t, 'lab')
  const answers = {
    'patch statefulsets/lab-1 --subresource=scale': 'yes',
    'patch statefulsets/other --subresource=scale': 'no',
    'patch statefulsets/lab-1': 'no',
    'get pods/other': 'no',
    'list pods': 'no',
    'create pods': 'no',
    'get secrets/lab-token': 'no'
  }
  const ask = cluster.command('kubectl', 'auth', 'can-i', '--as=system:serviceaccount:default:lab-pool')
  for (const [action, answer] of Object.entries(answers))
    t.is((await run([...ask, ...action.split(' ')])).stdout.trim(), answer, action)
})

test(`${NEEDS} without Landlock, a pod serves only its owner`, async (t) => {
  const cluster = await clusterOf(t)
  const profiles = join(cluster.folder, 'kubelet/seccomp')
  const syscalls = [{ names: ['landlock_create_ruleset'], action: 'SCMP_ACT_ERRNO', errnoRet: 38 }]
  mkdirSync(profiles, { recursive: true })
  writeFileSync(join(profiles, 'old'), JSON.stringify({ defaultAction: 'SCMP_ACT_ALLOW', syscalls }))
  const podSecurityContext = { seccompProfile: { type: 'Localhost', localhostProfile: 'old' } }
  const lab = await releaseOf(t, 'old', { providers: 1, pool: { enabled: false }, podSecurityContext })
  const friend = await (await cluster.laptop('friend')).start()
  await lab.laptop.invite(friend)
  t.like(await lab.run('true'), { code: 0 })
  const { code, stderr } = await friend.swarm('run', '-y', '--', 'true')
  t.not(code, 0)
  // The friend asks the laptop and the pod, which shows its advert only to those whom it serves.
  t.regex(stderr, /0 seen → 0 match → 2 asked/)
})

test(`${NEEDS} privileged pods with a CPU limit run a job together in the full sandbox`, async (t) => {
  const cluster = await clusterOf(t)
  await cluster.kubectl('label', 'namespace/default', 'pod-security.kubernetes.io/enforce-')
  const { laptop } = await releaseOf(t, 'full', { sandbox: 'full', allow: 'everyone', env: { SWARM_CONFINE: false } })
  const script = `cat /run/secrets/swarm/token 2>&1; python -c "${ALL_RANKS}"`
  const stdout = await laptop.ok('run', '-y', '--nodes', '2', '--isolation', 'full', '--', 'sh', '-c', script)
  t.regex(stdout, /token: No such file/)
  t.regex(stdout, /nodes 2/)
})
