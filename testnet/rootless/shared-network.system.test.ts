/** Real nodes of two users on one machine, whose jobs have no network namespace. */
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
  const [first, second] = [await site.user('first', { env }), await site.user('second', { env })]
  await Promise.all([first.start(), second.start()])
  await second.invite(first)
  await first.write({ 'main.py': PROGRAM })
  t.regex(await first.ok('run', '-y', '--nodes', '2', '--', 'python', 'main.py'), /result 32 True True/)
})
