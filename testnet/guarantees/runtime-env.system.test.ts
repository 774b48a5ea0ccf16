/** Ray's runtime environments and `ray job submit` work in every sandbox. */
import { join } from 'node:path'
import ava from 'ava'
import { DOWNLOAD_MS, pythonOfJobs } from '../../node/lease/environment/_downloads.ts'
import { LEVEL_NAMES } from '../../node/machine/privileged/isolation.ts'
import { NEEDS, test } from '../rootless/_test.ts'
import { run } from '../rootless/command.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { Network, type Placement } from './_network.ts'

const ROWS = LEVEL_NAMES.map((sandbox): Placement => ({ workload: 'job', sandbox }))
/** The process sandbox has the host's network, so the job is told to use no index. */
const ENV = ['PIP_CONFIG_FILE=/dev/null', 'PIP_NO_INDEX=1', 'UV_NO_INDEX=1', 'CUDA_WORD=job', 'CUDA_KEPT=kept']
const FLAGS = [
  '--with=greeting',
  '--cpus=1',
  '--memory=2GB',
  '--timeout=bids=50s',
  '--timeout=start=200s',
  ...ENV.map((each) => `--env=${each}`)
]

const PROGRAM = `
import os, sys, time, ray
sys.path.append("lib")
import package
ray.init(runtime_env={"py_modules": [package, "lib/single.py"], "env_vars": {"CUDA_WORD": "program"}})

@ray.remote(num_cpus=0, runtime_env={"uv": ["greeting>=1"]})
def read():
    import greeting, package, single
    return greeting.text, package.text, single.text, os.environ["CUDA_WORD"], os.environ["CUDA_KEPT"]

print("got", *ray.get(read.remote()))
try:
    ray.get(read.options(runtime_env={"pip": ["greeting==2.0"]}).remote())
except ray.exceptions.RuntimeEnvSetupError as error:
    print(error)
ray.shutdown()
print("the program waits")
time.sleep(3600)
`
const SUBMITTED = `
import greeting, ray
print("submitted", ray.get(ray.remote(num_cpus=0)(lambda: greeting.text).remote()))
`

let network: Network

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network()
    await network.up(ROWS, [{ name: 'greeting', version: '1.0', text: 'text = "hello"' }])
  })
  ava.after.always(async () => await network.down())
}

for (const row of ROWS)
  test(`${NEEDS} ${row.sandbox}: tasks and submitted jobs get their runtime environment`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { requester } = network
    const name = row.sandbox
    await requester.write({
      [`${name}/main.py`]: PROGRAM,
      [`${name}/lib/package/__init__.py`]: 'text = "package"',
      [`${name}/lib/single.py`]: 'text = "single"',
      'submitted/entry.py': SUBMITTED,
      'submitted/needs.txt': 'greeting==1.0'
    })
    const place = [`--name=${name}`, `--only=${name}`, `--working-dir=${name}`]
    const allUnits = name === 'full' ? [] : ['--gpus=Fake:4', '--accept-claimed']
    await requester.ok('run', '-dy', ...place, ...allUnits, ...FLAGS, '--', 'python', 'main.py')
    t.teardown(async () => void (await requester.swarm('job', 'stop', name)))
    const log = await network.until(async () => {
      const { job, phase, outcome } = (await network.jobs(name))[0]!
      const text = await network.log(job)
      if (phase === 'ended') throw new Error(`${outcome?.detail}\n${text}`)
      return text.includes('the program waits') ? text : undefined
    })
    t.regex(log, /got hello package single program kept/)
    t.regex(log, /Add `--with greeting==2.0` to `swarm run`/)

    const { stderr } = await requester.swarm('job', 'dashboard', name)
    const variables = /export (.*)/.exec(stderr)?.[1]?.split(' ')
    if (variables === undefined) return t.fail(stderr)
    const ray = ['env', ...variables, join(await pythonOfJobs(), '../ray')]
    const runtimeEnv = JSON.stringify({ pip: [`-r \${RAY_RUNTIME_ENV_CREATE_WORKING_DIR}/needs.txt`] })
    const flags = ['--working-dir', 'submitted', '--runtime-env-json', runtimeEnv]
    const submitted = await run(requester.command([...ray, 'job', 'submit', ...flags, '--', 'python', 'entry.py']))
    t.is(submitted.code, 0, submitted.stdout + submitted.stderr)
    t.regex(submitted.stdout, /submitted hello/)
  })
