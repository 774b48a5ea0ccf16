import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { NodeStatus } from '../../node/jobs/node.ts'
import { readToken } from '../../node/jobs/tokens/token.ts'
import { until } from '../../node/machine/privileged/host/wait.ts'
import { NEEDS, siteOf, test } from './_test.ts'
import { output, run } from './command.ts'
import type { TestMachine } from './machine.ts'

const SMALL = ['-y', '--ray', 'none', '--cpus', '1', '--memory', '300MB', '--wait', '2m']

/** Prints its variables, and what it gets of the node whose data directory it is given. */
const LOOK = `
import os, socket, sys
print(os.environ)
for name in ("owner.json", "swarm.sock.token"):
    print(name, "hidden" if os.system(f"cat {sys.argv[1]}/{name} 2>/dev/null") else "readable")
with socket.socket(socket.AF_UNIX) as api:
    try:
        api.connect(f"{sys.argv[1]}/swarm.sock")
        api.sendall(b"GET /v1/status HTTP/1.0\\r\\n\\r\\n")
        print("api", api.recv(12).decode()[-3:])
    except OSError:
        print("api closed")
`

test(`a user and a container join with one token, share a job, and stop when it is revoked ${NEEDS}`, async (t) => {
  const site = siteOf(t)
  const env = { SWARM_NETWORK: '', SWARM_SANDBOX: 'process' }
  const lab = await site.user('lab', { env })
  const pod = await site.container('pod', { env })
  const owner = await (await site.root('laptop')).start('--no-offer')
  const token = (await owner.ok('token', 'create', '--mine')).trim()
  const start = (machine: TestMachine): string[] =>
    machine.command(['swarm', 'start', '-d'], { SWARM_JOIN_TOKEN: token })
  const dataDir = ({ place }: TestMachine): string => join(place.home, '.local/share/swarm')
  const foreground = run(lab.command(['swarm', 'start'], { SWARM_JOIN_TOKEN: token }))
  t.regex(await output(start(pod)), /owner +laptop/)
  t.true(await until(async () => (await lab.swarm('status')).code === 0, 120_000, 2000))
  const list = await owner.ok('token', 'list')
  for (const name of [/^lab /m, /^pod /m]) t.regex(list, name)

  const { pid } = await lab.json<NodeStatus>('status')
  t.notRegex(readFileSync(`/proc/${pid}/environ`, 'latin1'), /swarm-token-/)
  const secrets = ['-e', token, '-e', readToken(token)?.key ?? '']
  t.is((await run(['grep', '-rlF', '--exclude-dir=lib', ...secrets, ...[owner, lab, pod].map(dataDir)])).stdout, '')

  await owner.write({ 'look.py': LOOK })
  const seen = await owner.ok(
    'run',
    ...SMALL,
    '--only',
    'mine',
    '--nodes',
    '2',
    '--per-node',
    '--',
    'python',
    'look.py',
    dataDir(lab)
  )
  t.regex(seen, /'SWARM_NUM_NODES': '2'/)
  t.regex(seen, /api (401|closed)/)
  t.notRegex(seen, /swarm-token-|readable|api 200/)

  await owner.ok('token', 'revoke', token)
  for (const { code, stderr } of [await foreground, await run(start(lab))]) {
    t.not(code, 0)
    t.regex(stderr, /the join token was revoked/)
  }
  t.true(await until(async () => (await pod.swarm('status')).code !== 0, 60_000, 1000))
  t.deepEqual(await owner.json('own'), { machines: [] })
})
