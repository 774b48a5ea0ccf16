import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { scenarioFile } from '../experiment/_scenario.ts'
import { NEEDS, test } from '../local/_stage.ts'
import type { Comparison } from './compare.ts'

/** With this seed, the partition separates one provider from the other nodes. */
const SCENARIO = `seed: 1
phases: {measure: 110s}
population: [{class: user, count: 1}, {class: gpu, count: 2, gpu: "A100:80GB:3", bandwidth: 1Gbit}]
network: {private: true}
workload: {jobs: {trace: trace.csv, ray: false}}
faults: [{kind: partition, at: 60s, for: 45s, part: 50%}]`

test(`${NEEDS} jobs and a partition have the same outcome on real nodes as in the simulator`, async (t) => {
  const path = scenarioFile(t, SCENARIO, { 'trace.csv': 'arrival_s,duration_s,nodes,gpus\n1,300,2,2\n8,5,1,2' })
  const out = dirname(path)
  const main = join(import.meta.dirname, '../cli/main.ts')
  const { stdout } = await promisify(execFile)(process.execPath, [main, 'sim', 'testnet', path, '--out', out, '--json'])
  const { rows, leftOut } = JSON.parse(stdout) as Comparison
  t.log(rows.map(({ metric, simulator, testnet }) => `${metric}: ${simulator}, ${testnet}`).join('\n'))
  const row = (name: string) => rows.find(({ metric }) => metric === name)
  t.deepEqual(leftOut, ['network.latency', 'bandwidth'])
  t.like(row('offers'), { simulator: 2, testnet: 2 })
  t.like(row('jobs_completed'), { simulator: 1, testnet: 1 })
  t.is(typeof row('partition_detection_time mean')?.difference, 'number')
  t.is(typeof row('wire_bytes_sent mean')?.difference, 'number')
  t.regex(readFileSync(join(out, 'testnet-jobs.csv'), 'utf8'), /^testnet,3,n0,1,2,.*,succeeded,/m)
})
