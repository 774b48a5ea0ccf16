import { execFile } from 'node:child_process'
import { buffer } from 'node:stream/consumers'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { openJobApi } from '../files/job-api/_listener.ts'
import { JobApiRefusal, type JobApiRoute, reply } from '../files/job-api/route.ts'

const PACKAGE = import.meta.dirname
/**
 * Each call of the clock returns two minutes more, which is how long a job API server can leave a request without a
 * response.
 */
const CLOCK = `
import itertools, time
minutes = itertools.count(0, 120)
time.monotonic = lambda: next(minutes)
time.sleep = lambda _: None
`

/** A storage with one file. It drops the first two requests, is busy at the third, and handles the fourth. */
function slowStorage(): JobApiRoute {
  let kept = Buffer.from('{"step": 7}\nstate')
  let asked = 0
  return {
    prefix: '/storage/swarm-trial/checkpoint',
    async handle(request, response) {
      const body = await buffer(request)
      const phase = asked++ % 4
      if (phase < 2) return void response.destroy()
      if (phase === 2) throw new JobApiRefusal(503, 'busy')
      if (request.method === 'PUT') kept = body
      if (request.method === 'PUT') return reply(response, 201, { copies: 1 })
      response.end(kept)
    }
  }
}

async function run(t: ExecutionContext, program: string): Promise<string> {
  const { jobApi, url } = await openJobApi(t)
  jobApi.add(slowStorage())
  const about = { SWARM_API: url, SWARM_STORAGE: `${url}/storage`, PYTHONPATH: PACKAGE, PYTHONDONTWRITEBYTECODE: '1' }
  const env = { ...process.env, ...about }
  const { stdout } = await promisify(execFile)('python3', ['-S', '-c', CLOCK + program], { env })
  return stdout.trim()
}

test('a trial waits until it can load and save its checkpoint, even if the node is busy', async (t) => {
  const program = `
from swarm import trial
print(trial.load())
trial.save(8, b"more")
print(trial.load())
`
  t.is(await run(t, program), `(7, b'state')\n(8, b'more')`)
})

test('programs wait for the storage in the same way', async (t) => {
  t.is(await run(t, 'import swarm; print(swarm.storage.get("swarm-trial/checkpoint"))'), `b'{"step": 7}\\nstate'`)
})

test('a large file is sent in parts, because the timeout of a socket counts for each of them', async (t) => {
  const program = `
import http.client
from swarm import storage
send, sizes = http.client.HTTPConnection.send, []
http.client.HTTPConnection.send = lambda self, data: (sizes.append(len(data)), send(self, data))
storage.put("swarm-trial/checkpoint", bytes(5 << 20))
print(max(sizes) >> 20, len(storage.get("swarm-trial/checkpoint")) >> 20)
`
  t.is(await run(t, program), '1 5')
})
