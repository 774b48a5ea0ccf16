import { until } from '../local/process.ts'
import { NEEDS, siteOf, test } from './_test.ts'
import { run } from './command.ts'

const PROGRAM = `import os, sys
print("data:", open(os.environ["SWARM_DATA"] + "/set/file").read())
print("uid:", os.getuid())
assert os.environ["CUDA_VISIBLE_DEVICES"] == ""
try:
    open(os.path.join(os.environ["OWNER_HOME"], ".local/share/swarm/identity.key"))
except PermissionError:
    print("key: denied")`

for (const uid of [0, 1000]) {
  test(`${NEEDS} in a container with uid ${uid}, a job reads its dataset but not the node's key`, async (t) => {
    const machine = await siteOf(t).container('pod', { uid, env: { SWARM_SANDBOX: 'process' } })
    await machine.start()
    await machine.write({ 'job/main.py': PROGRAM, 'set/file': 'hello' })
    const flags = ['-C', 'job', '--data', `set=${machine.place.project}/set`, '--env', 'OWNER_HOME=/root']
    const output = await machine.ok('run', '-y', '--ray', 'none', ...flags, '--', 'python', 'main.py')
    t.regex(output, /data: hello/)
    t.regex(output, uid === 0 ? /uid: \d{5,}/ : /uid: 1000\b/)
    t.regex(output, /key: denied/)
    await machine.ok('stop')
    const isClean = async () => !(await run(machine.command(['ls', '/var/tmp']))).stdout.includes('swarm-')
    await until("the removal of the sandbox's files", isClean, 120_000)
  })
}
