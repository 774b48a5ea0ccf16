/** `swarm serve` with a small HTTP program on real providers. */
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { ServiceView } from '../../node/workloads/serving/setup.ts'
import { TIMEOUT_MS } from './_running.ts'
import { stage } from './_shared-stage.ts'
import { NEEDS, test as it } from './_stage.ts'
import { inNamespace, until } from './process.ts'

/** Answers as an engine does, in a stream of words, the last of which is the job that answered. */
const ENGINE = `
import json, os, time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

class Engine(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({'data': [{'id': 'tiny-llm'}]}).encode())
    def do_POST(self):
        question = json.loads(self.rfile.read(int(self.headers['content-length'])))
        time.sleep(question.get('delay', 0))
        self.send_response(200)
        self.send_header('content-type', 'text/event-stream')
        self.end_headers()
        for word in [question['model'], os.environ['SWARM_JOB']]:
            self.wfile.write(('data: ' + word + '\\n\\n').encode())

ThreadingHTTPServer(('127.0.0.1', int(os.environ['PORT'])), Engine).serve_forever()
`
const SERVICE = `
name: chat
job:
  command: python main.py
  memory: 400MB
  ray: none
  timeouts: {bids: 50s, start: 110s}
port: 8080
replicas: 2
`

/** How long a slow model takes to its first word: longer than to kill its provider. */
const SLOW_S = 3

it(`${NEEDS} a service answers at one address, goes on without a lost provider and after its node was killed, and leaves nothing`, async (t) => {
  const { requester, testnet } = stage
  const file = join(stage.folder(ENGINE), 'service.yaml')
  writeFileSync(file, SERVICE)
  // After a failure, the service would keep replacing its replicas on the shared stage.
  t.teardown(async () => t.passed || (await stage.swarm(requester, 'serve', 'stop', 'chat')))
  const served = await stage.swarm(requester, 'serve', file, '--json')
  t.is(served.code, 0, served.stderr)
  const { address, key, ...view } = JSON.parse(served.stdout) as ServiceView & { address: string; key: string }
  t.like(view, { state: 'ready', models: ['tiny-llm'], note: '' })
  const jobs = view.replicas.map(({ job }) => job)
  t.is(jobs.length, 2)

  /** Asks from the requester's machine, and returns the words of the answer. */
  const ask = async (delay = 0): Promise<string[]> => {
    const headers = ['-H', 'content-type: application/json', '-H', `authorization: Bearer ${key}`]
    const question = [...headers, '-d', JSON.stringify({ model: 'chat', delay }), `${address}/chat/completions`]
    const [command = '', ...args] = inNamespace(requester.namespace, [
      'curl',
      '--silent',
      '--fail-with-body',
      ...question
    ])
    const { stdout } = await promisify(execFile)(command, args)
    return [...stdout.matchAll(/^data: (.+)$/gm)].map(([, word = '']) => word)
  }
  const [model, job = ''] = await ask()
  t.is(model, 'tiny-llm')
  t.true(jobs.includes(job))

  const members = await Promise.all(jobs.map(async (one) => await stage.view(requester, one)))
  const lost = stage.byPeer(members[0]?.members[0]?.peer)
  const underWay = Array.from({ length: 4 }, async () => await ask(SLOW_S))
  await testnet.kill(lost)
  for (const [name] of await Promise.all(underWay)) t.is(name, 'tiny-llm', 'another replica gets what the lost one had')
  for (let asked = 0; asked < 4; asked++) t.is((await ask())[1], jobs[1], 'the other replica answers')
  await testnet.start(lost)
  const readyJobs = async (): Promise<string[] | undefined> => {
    const { stdout } = await stage.swarm(requester, 'serve', 'show', 'chat', '--json')
    const ready = (JSON.parse(stdout) as ServiceView).replicas.filter(({ state }) => state === 'ready')
    return ready.length === 2 ? ready.map(({ job: id }) => id).sort() : undefined
  }
  const kept = await until('a new replica', readyJobs, TIMEOUT_MS)

  await testnet.kill(requester)
  await testnet.start(requester)
  t.deepEqual(await until('the replicas of before', readyJobs, TIMEOUT_MS), kept)
  t.true(kept.includes((await ask())[1] ?? ''), 'address and key are those of before')

  const stopped = await stage.swarm(requester, 'stop')
  t.regex(stopped.stderr, /frees the GPUs of these services.*: chat\n/)
  t.notRegex(stopped.stderr, /keep running/)
  await stage.expectNothingLeft(t, [requester])
  await testnet.start(requester)
  const replaced = await until('new replicas', readyJobs, TIMEOUT_MS)
  t.true(replaced.includes((await ask())[1] ?? '') && !replaced.some((one) => kept.includes(one)))

  t.is((await stage.swarm(requester, 'serve', 'stop', 'chat')).code, 0)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})
