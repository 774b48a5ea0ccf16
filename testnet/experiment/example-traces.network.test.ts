/**
 * The example scenarios keep their traces, so that a change to a model or to the protocol does not alter results
 * unnoticed. If a change is meant to, run this file with WRITE_GOLDEN=1, and check the numbers in the manual.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import test from 'ava'
import { readScenario } from './read.ts'
import { hashOf, SCENARIOS } from './trace-hashes.ts'

/** A line each: scenario, how much virtual time of it is run, and the hash of its trace. */
const GOLDEN = new URL('trace-hashes.golden.txt', import.meta.url)
const lines = readFileSync(GOLDEN, 'utf8').trim().split('\n')

for (const line of lines) {
  const [name = '', untilMs = '', expected = ''] = line.split(' ')
  test(`${name} has the recorded trace`, async (t) => {
    const { file: read, folder } = readScenario(`${SCENARIOS}/${name}`)
    const { sweep: _, ...file } = read
    const { hash } = await hashOf({ name, seed: file.seed ?? 1, file, folder, untilMs: Number(untilMs) })
    if (process.env['WRITE_GOLDEN'] !== '1') {
      t.is(hash, expected, 'if the trace is meant to change, WRITE_GOLDEN=1 records it')
      return
    }
    writeFileSync(GOLDEN, readFileSync(GOLDEN, 'utf8').replace(line, `${name} ${untilMs} ${hash}`))
    t.pass()
  })
}
