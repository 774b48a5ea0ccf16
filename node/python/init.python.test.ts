/** Tests what `ray.init` of a job's program does (`_swarm_ray/init.py`), with a stand-in for Ray. */
import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'

const PACKAGE = import.meta.dirname
/** Prints the arguments that reach Ray. The cluster has two CPU cores and no GPU. */
const RAY = `
def init(address=None, *, num_cpus=None, num_gpus=None, namespace=None):
    """Ray's own text."""
    print("init", address, num_cpus, num_gpus, namespace)
def shutdown():
    print("shutdown")
def cluster_resources():
    return {"CPU": 2.0}
`

/** Runs a program with the variables of a job's program, and resolves with what it printed. */
async function run(program: string, ray = RAY): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-init-'))
  try {
    await mkdir(join(folder, 'ray'))
    await writeFile(join(folder, 'ray/__init__.py'), ray)
    const PYTHONPATH = [folder, PACKAGE, join(PACKAGE, '_swarm_startup')].join(':')
    const env = {
      PATH: process.env['PATH'],
      PYTHONPATH,
      PYTHONDONTWRITEBYTECODE: '1',
      SWARM_IN_PROGRAM: '1',
      RAY_ADDRESS: 'job:1'
    }
    const whole = `import sys\nsys.stderr = sys.stdout\n${program}`
    return (await promisify(execFile)('python3', ['-c', whole], { env })).stdout.trim()
  } finally {
    await rm(folder, { recursive: true })
  }
}

test('the size that a program gives its own cluster is left out, and it is told what the job has', async (t) => {
  t.is(
    await run('import ray; ray.init(num_cpus=8, num_gpus=0, namespace="n")'),
    'init None None None n\nswarm: ray.init(num_cpus=8, num_gpus=0) has no effect: the job uses its leased resources, 2 CPUs and 0 GPUs.'
  )
  t.is(await run('import ray; ray.init(); print(ray.init.__doc__)'), "init None None None None\nRay's own text.")
})

test('a program that asks for GPUs ends if the job has none, because its tasks would wait for ever', async (t) => {
  const program = 'import ray\ntry:\n  ray.init(num_gpus=1)\nexcept ValueError as error:\n  print(error)'
  t.regex(await run(program), /^init None .*\nshutdown\nray\.init\(num_gpus=1\) asks for GPUs.*`--gpus`/)
})

test("modules and the runtime environment of a job_config survive Ray's merge with the job's config", async (t) => {
  const ray = 'cluster_resources = dict\ndef init(address, runtime_env, **_): return runtime_env'
  const program = `import json, os, ray, types
os.environ["RAY_JOB_CONFIG_JSON_ENV_VAR"] = "{}"
wanted = {"py_modules": [json, types, "a/path"]}
for settings in ({"runtime_env": wanted}, {"job_config": types.SimpleNamespace(runtime_env=wanted)}):
    print(*map(os.path.basename, ray.init(**settings)["py_modules"]))`
  t.is(await run(program, ray), 'json types.py path\njson types.py path')
})

test('an address of this machine without a cluster leads to the job', async (t) => {
  for (const address of ['127.0.0.1:1', 'ray://localhost:1', '[::1]:1'])
    t.is(
      await run(`import ray; ray.init("${address}")`),
      `swarm: no Ray cluster at ${address}. Using the job's cluster, which \`ray.init()\` finds automatically.\ninit None None None None`
    )
})

test('an address of another machine that does not answer is an error at once, and not after 20 s', async (t) => {
  const program = `import socket, ray
def refuse(address, timeout):
    raise OSError
socket.create_connection = refuse
try:
    ray.init("ray://head.example:10001")
except ConnectionError as error:
    print(error)`
  t.is(await run(program), 'Failed to connect to Ray cluster at ray://head.example:10001')
})

test('clusters that a program started by itself are left alone', async (t) => {
  const server = createServer().listen(0, '127.0.0.1')
  t.teardown(() => server.close())
  await new Promise((resolve) => server.once('listening', resolve))
  const { port } = server.address() as { port: number }
  const own = `import ray; ray.init("127.0.0.1:${port}", num_cpus=1)`
  t.is(await run(own), `init 127.0.0.1:${port} 1 None None`)
  t.is(await run('import ray; ray.init("local", num_cpus=8)'), 'init local 8 None None')
  const program = 'import os, ray; del os.environ["RAY_ADDRESS"]; ray.init(num_cpus=8)'
  t.is(await run(program), 'init None 8 None None')
})

test('a module of the job named ray, and a missing one, are what they are without Swarm', async (t) => {
  t.is(await run('import ray; print(ray.init)', 'init = 3'), '3')
  const program =
    'import importlib.util as u, ray; print(u.find_spec("ray").origin == ray.__file__, u.find_spec("rayz"))'
  t.is(await run(program), 'True None')
})

test('another finder may ask all finders, before or after that of Swarm', async (t) => {
  const finder = `class Other:
    def find_spec(self, *args):
        return next(filter(None, (each.find_spec(*args) for each in sys.meta_path if each is not self)), None)`
  const program = 'import ray; ray.init(num_cpus=8)'
  for (const at of [0, 1])
    t.is(await run(`${finder}\nsys.meta_path.insert(${at}, Other())\n${program}`), await run(program))
})
