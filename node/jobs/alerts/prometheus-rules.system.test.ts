/** Prometheus' own tool reads the rules. */
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'

const isThere = spawnSync('promtool', ['--version']).error === undefined
const test = isThere ? ava : ava.skip

test(`[needs promtool${isThere ? '' : ': apt-get install prometheus'}] promtool accepts the rules for Prometheus`, (t) => {
  const file = join(import.meta.dirname, '../../../docs/prometheus-rules.yaml')
  const count = readFileSync(file, 'utf8').match(/- alert:/g)?.length
  t.regex(
    execFileSync('promtool', ['check', 'rules', file], { encoding: 'utf8' }),
    new RegExp(`SUCCESS: ${count} rules found`)
  )
})
