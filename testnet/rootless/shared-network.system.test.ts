/** Real nodes of two users on one machine, whose jobs have no network namespace. */
import { makeWheels } from '../../node/lease/environment/_index.ts'
import { RANKS } from '../local/_sharing.ts'
import { NEEDS, siteOf, test } from './_test.ts'

const PROGRAM = `
import ray, socket
ray.init()
server = socket.create_server(("", 80))

@ray.remote(label_selector={"ray.io/node-id": "!" + ray.get_runtime_context().get_node_id()})
def call(driver):
    with socket.create_server(("", 80)), socket.create_connection((driver, 80)) as connection:
        connection.sendall(socket.gethostbyname(socket.gethostname()).encode())
    return bytes(32 << 20)

size = len(ray.get(call.remote(socket.gethostname())))
connection, (peer, _) = server.accept()
print("result", size >> 20, peer == connection.makefile().read(), peer != connection.getsockname()[0])
`

test(`Ray runs on two users' nodes, with the same ports on both ${NEEDS}`, async (t) => {
  const site = siteOf(t)
  const env = { SWARM_SANDBOX: 'process' }
  const first = await site.user('first', { env })
  const second = await site.user('second', { env })
  await Promise.all([first.start(), second.start()])
  await second.invite(first)
  await first.write({ 'main.py': PROGRAM })
  t.regex(await first.ok('run', '-y', '--nodes', '2', '--', 'python', 'main.py'), /result 32 True True/)
})

test(`a local wheel is installed on members whose paths differ ${NEEDS}`, async (t) => {
  const site = siteOf(t)
  const env = { SWARM_SANDBOX: 'process' }
  const first = await site.user('first', { env })
  const second = await site.user('second', { env })
  await Promise.all([first.start(), second.start()])
  await second.invite(first)
  makeWheels(first.place.project, [{ name: 'tiny', version: '1.7', sizeBytes: 1 }])
  await first.write({ 'main.py': 'from importlib.metadata import version\nprint("has", version("tiny"))' })
  const flags = ['--nodes', '2', '--per-node', '--ray', 'none', '--with', './tiny-1.7-py3-none-any.whl']
  t.is((await first.ok('run', '-y', ...flags, '--', 'python', 'main.py')).match(/has 1\.7/g)?.length, 2)
})

/** Starts the thread by which Swarm knows a Gloo group, without Swarm's hooks. */
const GLOO = "import time; open('/proc/self/comm', 'w').write('gloo_tcp_loop'); time.sleep(2)\n"

test(`a group is reported only if the members never connect over streams ${NEEDS}`, async (t) => {
  const site = siteOf(t)
  const first = await site.user('first', { env: { SWARM_SANDBOX: 'process' } })
  const second = await site.user('second', { env: { SWARM_SANDBOX: 'process' } })
  await Promise.all([first.start(), second.start()])
  await second.invite(first)
  const run = async (program: string): Promise<string> => {
    await first.write({ 'main.py': program })
    const flags = ['-y', '--json', '--no-strict', '--nodes', '2', '--per-node']
    return await first.ok('run', ...flags, '--', 'sh', '-c', 'python -I -S main.py; true')
  }
  t.regex(await run(GLOO), /never-connected/)
  t.notRegex(await run(GLOO + RANKS), /never-connected/)
})
