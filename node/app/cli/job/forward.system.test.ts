/** `swarm job forward` as a child process, with a node double. */
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import type { JobMember } from '../../../jobs/job.ts'
import { JOB } from '../../http/_samples.ts'
import { makePlace, serveDouble, start, swarm } from '../_harness.ts'

const oak: JobMember = {
  peer: 'oak',
  name: 'oak',
  index: 1,
  region: '',
  roles: ['driver'],
  units: [],
  priceMicroPerGpuHour: 0,
  epoch: 1
}

async function setUp(t: ExecutionContext) {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  node.change({ phase: 'running', members: [oak] })
  node.onPort = (socket) => void socket.end('hello from the job')
  return { node, at: { cwd: place.workDir, env: place.env } }
}

/** What the job says at this port. Empty if the connection ends first. */
const greeting = async (port: number): Promise<string> => await text(connect(port, '127.0.0.1'))

test('the address is printed, works until Ctrl+C, and is gone after that', async (t) => {
  const { at } = await setUp(t)
  const child = start(['job', 'forward', JOB, '0:8888'], at)
  await child.printed('stderr', /the job runs on oak; Ctrl\+C closes the ports/)
  await child.printed('stdout', /^127\.0\.0\.1:\d+ → port 8888 of the job\n$/)
  child.kill('SIGINT')
  const { code, stdout } = await child.ended
  t.is(code, 130)
  const port = Number(/:(\d+) /.exec(stdout)?.[1])
  // The node closes the port when it notices that the command has gone. Until then it may cut connections.
  let end: string | undefined
  while (end !== 'ECONNREFUSED') end = await greeting(port).catch(({ code }: NodeJS.ErrnoException) => code)
})

test('with --json each event is a line, and the end of the job is success', async (t) => {
  const { node, at } = await setUp(t)
  const child = start(['job', 'forward', JOB, '0:8888', '--json'], at)
  await child.printed('stdout', /"running"/)
  node.change({ phase: 'ended' })
  const { code, stdout } = await child.ended
  t.is(code, 0)
  const events = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  t.deepEqual(
    events.map(({ type }) => type),
    ['listening', 'running', 'ended']
  )
})

test('a wrong port and a job that has ended are explained', async (t) => {
  const { node, at } = await setUp(t)
  t.like(await swarm(['job', 'forward', JOB, 'http'], at), { code: 2, stdout: '' })
  node.change({ phase: 'ended' })
  const { code, stderr } = await swarm(['job', 'forward', JOB, '8888'], at)
  t.is(code, 2)
  t.regex(stderr, /has ended: its ports exist only while it runs/)
})
