/** Runs that are interrupted, spread over machines, or verified elsewhere give the result of an uninterrupted experiment. */
import { spawn } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import test from 'ava'

const ROOT = resolve(import.meta.dirname, '..', '..')
const folder = mkdtempSync(join(tmpdir(), 'swarm-parts-'))
test.after.always(() => rmSync(folder, { recursive: true }))

const SCENARIO = `
name: parts
phases: {measure: 4m}
population: [{class: peer, count: 30, churn: "trace:../data/online.csv"}]
workload: {lookups: {every: 1m}}
modules: {observer: own/counts.ts}
sweep: {protocol.kad.k: [4, 8, 20]}
`
const MODULE = `import { NAME } from './name.ts'
export const observer = () => ({
  metrics: { [NAME]: { kind: 'series', unit: 'nodes', what: 'Nodes online.' } },
  observe(view) { view.series(NAME, Array.from({ length: view.nodes }, (_, node) => node).filter((node) => view.isOnline(node)).length) }
})
`
mkdirSync(join(folder, 'mine', 'own'), { recursive: true })
mkdirSync(join(folder, 'data'))
writeFileSync(join(folder, 'mine', 'parts.yaml'), SCENARIO)
writeFileSync(join(folder, 'mine', 'own', 'counts.ts'), MODULE)
writeFileSync(join(folder, 'mine', 'own', 'name.ts'), "export const NAME = 'own_online'\n")
const rows = Array.from({ length: 40 }, (_, node) => `n${node},${node * 7},${3000 + node * 11}`)
writeFileSync(join(folder, 'data', 'online.csv'), `node,start,end\n${rows.join('\n')}\n`)

/** Runs `swarm-testnet sim …`. With `stopAfter`, interrupts it once so many runs are finished. */
function sim(args: string[], stopAfter = Infinity): Promise<{ code: number | null; err: string }> {
  return new Promise((done) => {
    const child = spawn(process.execPath, [join(ROOT, 'testnet', 'cli', 'main.ts'), 'sim', ...args], { cwd: folder })
    let err = ''
    let isStopped = false
    child.stdout.resume()
    child.stderr.on('data', (chunk: Buffer) => {
      err += chunk.toString()
      if (isStopped || (err.match(/^ {2}seed \d+/gm)?.length ?? 0) < stopAfter) return
      isStopped = true
      child.kill('SIGINT')
    })
    child.on('close', (code) => done({ code, err }))
  })
}

const summary = (name: string): string => readFileSync(join(folder, name, 'summary.json'), 'utf8')
const RUN = ['run', 'mine/parts.yaml', '--seeds', '1..6', '--workers', '1']

test.serial(
  'after an interruption, the same command does the other runs, and the summary is that of an uninterrupted run',
  async (t) => {
    const whole = await sim([...RUN, '--out', 'whole'])
    t.is(whole.code, 0, whole.err)
    t.false(existsSync(join(folder, 'whole', 'runs')))
    const cut = await sim([...RUN, '--out', 'cut'], 5)
    t.is(cut.code, 130, cut.err)
    t.not(summary('cut'), summary('whole'))
    const again = await sim([...RUN, '--out', 'cut'])
    t.is(again.code, 0, again.err)
    const [, finished] = /^(\d+) of 18 runs are already finished/m.exec(again.err) ?? []
    t.true(Number(finished) >= 5 && Number(finished) < 18, again.err)
    t.is(summary('cut'), summary('whole'))
    t.false(existsSync(join(folder, 'cut', 'earlier')), 'the unfinished result was replaced')
  }
)

test.serial(
  'parts that several machines have done are merged to the same summary, and a missing one is named',
  async (t) => {
    const parts = ['1/3', '2/3', '3/3'].map((part) => `part-${part.slice(0, 1)}`)
    for (const [index, out] of parts.entries()) {
      const ran = await sim([...RUN, '--part', `${index + 1}/3`, '--out', out])
      t.is(ran.code, 0, ran.err)
    }
    const early = await sim(['merge', parts[0] as string, parts[2] as string, '--out', 'merged'])
    t.is(early.code, 2)
    t.regex(early.err, /6 of 18 runs are in none of these directories: cell \d, seed \d/)
    const merged = await sim(['merge', ...parts, '--out', 'merged'])
    t.is(merged.code, 0, merged.err)
    t.is(summary('merged'), summary('whole'))
  }
)

test.serial('a result has copies of its traces and modules, and can be verified after it was moved', async (t) => {
  cpSync(join(folder, 'whole'), join(folder, 'sent'), { recursive: true })
  renameSync(join(folder, 'mine'), join(folder, 'gone'))
  renameSync(join(folder, 'data'), join(folder, 'gone-too'))
  const verified = await sim(['verify', 'sent', '--seeds', '1'])
  t.is(verified.code, 0, verified.err)
  rmSync(join(folder, 'sent', 'inputs'), { recursive: true })
  const without = await sim(['verify', 'sent', '--seeds', '1'])
  t.is(without.code, 2)
  t.regex(without.err, /online\.csv does not exist/)
})
