/** Declares a test that runs fixed seeds. */
import { rmSync } from 'node:fs'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { NEEDS, test } from '../local/_stage.ts'
import { runTrials } from './_rounds.ts'

export function testSeeds(title: string, seeds: number[]): void {
  test(`${NEEDS} ${title} (seeds ${seeds.join(', ')})`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const failures: string[] = []
    for await (const { line, isExpected, dir } of runTrials(seeds)) {
      t.log(line)
      if (isExpected) rmSync(dir, { recursive: true, force: true })
      else failures.push(line)
    }
    t.deepEqual(failures, [])
  })
}
