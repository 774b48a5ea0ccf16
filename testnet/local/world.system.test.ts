/** What a job can reach outside of its network, and who can see its secrets. */
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import { FIRST_UID, UID_COUNT } from '../../node/machine/privileged/names.ts'
import { uidOfProcess } from '../../node/machine/privileged/_leftovers.ts'
import { Canary } from './_canary.ts'
import { Internet, PUBLIC_ADDRESS } from './_internet.ts'
import { signalProgram } from './_processes.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'

/**
 * An actor on each node tries to reach addresses and names. Then the program itself, which has the secrets, waits for
 * SIGUSR1.
 */
const PROGRAM = `
import os, ray, signal, urllib.request
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})

@ray.remote(num_cpus=1, scheduling_strategy='SPREAD')
class Member:
    def look(self):
        def fetch(host, patience):
            try: return urllib.request.urlopen('http://' + host, timeout=patience).read().decode()
            except OSError as error: return 'closed'
        hosts = {'${PUBLIC_ADDRESS}': 60, 'www.example.com': 60, 'nas.example.com': 5, '10.88.0.1': 5, '169.254.169.254': 5}
        return ' '.join(f'{host}={fetch(host, patience)}' for host, patience in hosts.items()), ray.util.get_node_ip_address(), 'PASSWORD' in os.environ

ray.init()
members = [Member.remote() for _ in range(2)]
for member in members: print('|'.join(map(str, ray.get(member.look.remote()))), flush=True)
print('has', len(os.environ['PASSWORD']), len(os.environ['API_KEY']), len(os.environ['HF_TOKEN']), flush=True)
open(os.path.join(os.environ['SWARM_OUTPUT'], 'made.txt'), 'w').write('made')
signal.sigwait({signal.SIGUSR1})
`

let stage: Stage
let internet: Internet | undefined

test.before(async () => {
  if (NEEDS.includes(':')) return
  const env = (index: number, role: string): Record<string, string> =>
    role === 'provider' && index < 2 ? { SWARM_EGRESS: 'internet', SWARM_EGRESS_NAME_SERVERS: PUBLIC_ADDRESS } : {}
  stage = await Stage.up({ providers: 3, requesters: 1, seed: 16, env })
  internet = await Internet.attach(stage.testnet)
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await internet?.remove()
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} a job reaches the internet but no network of its hosts, and only its program has its secrets`, async (t) => {
  const { requester, testnet } = stage
  const password = new Canary()
  const key = new Canary()
  const token = new Canary()
  const all = [password, key, token]
  // People keep such a file beside the program. It must not be sent with the working directory.
  const folder = stage.folder(PROGRAM)
  const file = join(folder, 'secrets.env')
  writeFileSync(file, `PASSWORD=${password.value}\nAPI_KEY="${key.value}"\n`, { mode: 0o600 })
  const flags = ['--nodes', '2', '--egress', 'internet', '--env-file', file, '--env', 'HF_TOKEN', '--memory', '800MB']
  const args = ['run', ...flags, '--output', stage.output(), '-C', folder, '--', 'python', 'main.py']
  const run = stage.start(requester, args, stage.dir, { HF_TOKEN: token.value })
  await run.waitFor('stdout', /has 36 36 36/)
  const job = await run.job()
  const { program, view, lead, others } = await stage.waitForProgram(requester, job)

  const looked = run.stdout.split('\n').filter((line) => line.includes('www.example.com='))
  t.is(looked.length, 2)
  for (const line of looked) {
    const [found = '', address = '', secret = ''] = line.split('|')
    t.true(
      found.includes(`${PUBLIC_ADDRESS}=from ${PUBLIC_ADDRESS}`) &&
        found.includes(`www.example.com=from ${PUBLIC_ADDRESS}`),
      line
    )
    for (const host of ['nas.example.com', '10.88.0.1', '169.254.169.254'])
      t.true(found.includes(`${host}=closed`), line)
    t.regex(address, /^100\.64\./, 'Ray still uses the mesh')
    t.is(secret, 'True', 'actors have the variables as well')
  }
  t.deepEqual(
    view.members.map(({ peer }) => stage.byPeer(peer).index).sort(),
    [0, 1],
    'only providers that allow internet access were chosen'
  )

  // Besides the job's own processes, only the CLI has a variable in its environment: the one that it was started
  // with.
  const own = new Set([run.child.pid ?? 0])
  const kept = join(requester.dataDir, 'jobs', job, 'env.json')
  for (const canary of all) {
    t.deepEqual(canary.commandLines(), [], 'no command line has the secret')
    const others = canary.environments().filter((pid) => !own.has(pid) && !isJobs(uidOfProcess(pid)))
    t.deepEqual(others, [], 'no other environment has the secret')
    const files = canary.files(stage.dir).filter((path) => path !== file)
    t.deepEqual(files, [kept], 'during the job only the requester’s own file has the secret')
  }
  t.is(statSync(kept).mode & 0o777, 0o600)

  signalProgram(program)
  const { code, stdout, stderr } = await run.ended
  t.is(code, 0, stderr)
  await stage.expectNothingLeft(t)
  const story = await responseJson(testnet.client(requester).jobs[':job'].story.$get({ param: { job } }))
  const shown = [stdout, stderr, JSON.stringify(story), (await stage.swarm(requester, 'job', 'show', job)).stdout]
  for (const canary of all) {
    t.deepEqual(
      canary.files(stage.dir).filter((path) => path !== file),
      [],
      'after the job no file has the secret'
    )
    t.false(shown.some((text) => canary.isIn(text)))
    t.deepEqual(canary.commandLines(), [])
  }
  for (const node of [lead, ...others]) {
    const closed = stage.history(node).find(({ event }) => event === 'egress:closed') as
      | Record<string, number>
      | undefined
    t.true((closed?.['sentBytes'] ?? 0) > 0 && (closed?.['receivedBytes'] ?? 0) > 0, JSON.stringify(closed))
    // A resolver that waits for more than some seconds asks again.
    t.true((closed?.['refusedNames'] ?? 0) >= 1)
  }
  t.is(readFileSync(join(view.output, lead.name, 'made.txt'), 'utf8'), 'made')
  await stage.checkHistory(t)
})

it(`${NEEDS} a job with egress is refused with the reason if too few providers allow it`, async (t) => {
  const args = [
    'run',
    '--nodes',
    '3',
    '--egress',
    'internet',
    '--memory',
    '800MB',
    '-C',
    stage.folder('pass'),
    '--',
    'python',
    'main.py'
  ]
  const { code, stderr } = await stage.swarm(stage.requester, ...args)
  t.is(code, 121, stderr)
  t.regex(stderr, /internet: does not allow internet access from jobs; remove --egress/)
})

function isJobs(uid: number | undefined): boolean {
  return uid !== undefined && uid >= FIRST_UID && uid < FIRST_UID + UID_COUNT
}
