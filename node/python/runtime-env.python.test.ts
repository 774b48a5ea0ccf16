/** Tests what becomes of `pip` and `uv` in a runtime environment (`_swarm_ray/env_packages.py`). */
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import ava from 'ava'
import { execa } from 'execa'
import { findEnvironment } from '../lease/environment/environment.ts'

const python = (await findEnvironment())?.python ?? ''
const test = python === '' ? ava.skip : ava

/** The default index is a port that refuses connections. */
const PROGRAM = `
import json, socket, sys
from _swarm_ray import env_packages
closed = socket.socket()
closed.bind(("127.0.0.1", 0))
env_packages.DEFAULT_INDEX = f"http://127.0.0.1:{closed.getsockname()[1]}"
for runtime_env in json.loads(sys.argv[1].replace("CLOSED", env_packages.DEFAULT_INDEX)):
    try:
        print("installs" if env_packages.needs_installer(next(iter(runtime_env)), runtime_env) else "has")
    except RuntimeError as error:
        print(str(error).split("\`")[1].replace(env_packages.DEFAULT_INDEX, "CLOSED"))
`
const METADATA = 'Name: my-greeting\nVersion: 1.0\nRequires-Dist: absent; extra == "loud"\n'
const pip = (...packages: string[]) => ({ pip: { packages } })

test('[needs Ray] the job has the packages, Ray can install them, or the error names the flags', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-runtime-env-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'my_greeting-1.0.dist-info'))
  writeFileSync(join(folder, 'my_greeting-1.0.dist-info/METADATA'), METADATA)
  writeFileSync(join(folder, 'outer.txt'), '-r inner.txt')
  writeFileSync(join(folder, 'inner.txt'), 'my-greeting==2\nabsent')
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  t.teardown(() => server.close())
  await once(server, 'listening')
  const index = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const rows: Array<[object, string]> = [
    [pip('My_Greeting>=1 # why', '', 'absent; os_name == "nt"', '--extra-index-url CLOSED'), 'has'],
    [pip('my-greeting==1.0 \\', '  --hash=sha256:00'), 'has'],
    [pip('my-greeting>1', 'absent'), "--with 'my-greeting>1' --with absent"],
    [{ uv: { packages: ['my-greeting[loud]'] } }, "--with 'my-greeting[loud]'"],
    [pip(`-r \${FOLDER}/outer.txt`), '--with my-greeting==2 --with absent'],
    [pip('my-greeting', `-c ${folder}/inner.txt`), '--with my-greeting==2'],
    [pip('my-greeting @ CLOSED/lib-e/a.whl'), "--with 'my-greeting @ CLOSED/lib-e/a.whl'"],
    [pip('absent', `-i ${index}`), 'installs'],
    [{ uv: { packages: ['absent'] }, env_vars: { UV_DEFAULT_INDEX: index } }, 'installs'],
    [{ ...pip('absent'), env_vars: { https_proxy: index } }, 'installs'],
    [{ ...pip('absent'), env_vars: { PIP_FIND_LINKS: folder } }, 'installs'],
    [pip(`${folder}/absent-1-py3-none-any.whl`), 'installs'],
    [{ pip: { packages: ['my-greeting'], pip_install_options: ['--upgrade', '-i', index] } }, 'installs']
  ]
  const env = {
    PYTHONPATH: `${import.meta.dirname}:${folder}`,
    FOLDER: folder,
    PIP_CONFIG_FILE: '/dev/null',
    UV_CONFIG_FILE: '/dev/null'
  }
  const input = JSON.stringify(rows.map(([runtimeEnv]) => runtimeEnv))
  const { stdout } = await execa(python, ['-B', '-c', PROGRAM, input], { env, extendEnv: false })
  t.deepEqual(
    stdout.split('\n'),
    rows.map(([, outcome]) => outcome)
  )
})

/** Takes the place of the dashboard's script. Ray's library for statistics is a mock, so nothing can be sent. */
const DASHBOARD = `
import asyncio
from unittest.mock import AsyncMock, Mock
from ray.dashboard.modules.usage_stats import usage_stats_head as module
module.ray_usage_lib = Mock()
head = AsyncMock(usage_stats_enabled=False)
asyncio.run(module.UsageStatsHead.run(head))
print(module.ray_usage_lib.mock_calls + head.mock_calls)
`

test("[needs Ray] Ray's dashboard neither collects nor reports usage statistics", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-usage-stats-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const script = join(folder, 'dashboard.py')
  writeFileSync(script, DASHBOARD)
  const program = `
import contextlib, sys
from _swarm_ray import dashboard
dashboard.WANTED_FILE = "wanted"
with contextlib.suppress(OSError):
    dashboard.Dashboard([sys.executable, "-u", sys.argv[1]], 0, list).connect()`
  const env = { PYTHONPATH: import.meta.dirname }
  const { stdout, stderr } = await execa(python, ['-B', '-c', program, script], { cwd: folder, env, extendEnv: false })
  t.is(stdout, '[]', stderr)
})
