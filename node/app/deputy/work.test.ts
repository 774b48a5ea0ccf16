import test from 'ava'
import type { ApiClient } from '../http/client.ts'
import { typedCalls } from '../http/typed-calls.ts'
import { keyOf, NodeWork } from './work.ts'

test("a step's map that runs after its pipeline has stopped still needs its logins", async (t) => {
  const map = { name: 'embed', output: '/out/embed', state: 'running', failed: 0, workers: [] }
  const steps = [{ name: 'embed', phase: 'stopped', map: map.name, output: map.output }]
  const pipeline = { name: 'index', output: '/out', state: 'stopped', submittedAt: 1, endedAt: 2, steps }
  const send = async () =>
    Response.json({ jobs: [], maps: [map], studies: [], steps: [pipeline], services: [] }) as never
  const work = new NodeWork(typedCalls(send, ['v1']) as ApiClient)
  t.deepEqual((await work.runningWorkloads()).map(keyOf), ['map/embed'])
  t.deepEqual((await work.list()).map(keyOf), ['pipeline/index'])
})
