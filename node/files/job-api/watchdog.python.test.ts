/** Real processes under `_swarm_watchdog`, with the node's side of it. */
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { openJobApi } from './_listener.ts'
import { Watchdog } from './watchdog.ts'

const PRELUDE = `
import ctypes, os, signal, socket, threading
from _swarm_watchdog import *

def deadlock(): threading.Event().wait()
def receive(): deadlock()
def train(): watch_thread(lambda stack: "__main__.receive" in stack)
def serve(request):
    listener = socket.create_server(("127.0.0.1", 0))
    client = socket.create_connection(listener.getsockname())
    accepted = listener.accept()
    client.sendall(request)
    watch_server(os.getpid())
    deadlock()
`
const HUNG = {
  'a process that is stopped while it waits': `train()
threading.Timer(0.5, os.kill, (os.getpid(), signal.SIGSTOP)).start()
receive()`,
  'a deadlock': 'train(); deadlock()',
  'a deadlock that holds the GIL': 'train(); ctypes.PyDLL(None).pause()',
  'a stopped worker of an engine': `watch_program(); os.execvp("sh", ["sh", "-c", "sh -c 'kill -STOP $$'; exit"])`,
  'a server that leaves a request unread': 'serve(b"request")'
}
const HEALTHY = {
  'a wait for another member': 'train(); receive()',
  'a slow step that holds the GIL': 'train(); sum(range(10**15))',
  'an idle server': 'serve(b"")',
  'an idle engine': 'watch_program(); deadlock()'
}
/** They span several times the limit. */
const HEARTBEATS = 20

async function start(t: ExecutionContext, script: string, limit = '1') {
  t.timeout(120_000)
  const watchdog = new Watchdog()
  const { jobApi, url } = await openJobApi(t)
  const alive = Promise.withResolvers<void>()
  let heartbeats = 0
  jobApi.add({
    ...watchdog.route,
    async handle(request, response) {
      await watchdog.route.handle(request, response)
      if (++heartbeats === HEARTBEATS) alive.resolve()
    }
  })
  const env = { PYTHONPATH: join(import.meta.dirname, '../../python'), SWARM_API: url, SWARM_HANG_SECONDS: limit }
  const program = execa('python3', ['-B', '-c', PRELUDE + script], { env, detached: true, reject: false })
  const ended = program.then(({ stderr }) => `ended: ${stderr}`)
  t.teardown(async () => {
    watchdog.close()
    try {
      process.kill(-Number(program.pid), 'SIGKILL')
    } catch {
      // It has exited with its monitors.
    }
    await ended
  })
  return { hung: watchdog.hung, alive: alive.promise, ended }
}

for (const [name, script] of Object.entries(HUNG))
  test(`${name} is a hang`, async (t) => {
    const { hung, ended } = await start(t, script)
    t.is(await Promise.race([hung, ended]), 'its process hung for 1 s')
  })

for (const [name, script] of Object.entries(HEALTHY))
  test(`heartbeats continue during ${name}`, async (t) => {
    const { alive, ended } = await start(t, script)
    t.is(await Promise.race([alive, ended]), undefined)
  })

test('a monitor exits silently with its program', async (t) => {
  // The monitor shares stderr, which has to close.
  t.is(await (await start(t, 'train()', '100000')).ended, 'ended: ')
})

test('a limit of 0 starts no monitor, and an invalid one is refused', async (t) => {
  t.regex(await (await start(t, 'train(); os.wait()', '0')).ended, /No child processes/)
  t.regex(await (await start(t, 'train()', '5m')).ended, /use a whole number of seconds/)
})
