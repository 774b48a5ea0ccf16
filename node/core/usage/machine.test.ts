import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { MachineUsage } from './machine.ts'

const HOUR_MS = 3_600_000
const GPU = { unit: 'gpu:0', model: 'rtx4090', memoryTotalMib: 24_564 }

function fileOf(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-usage-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return join(dir, 'usage.json')
}

test('a machine knows how busy its GPUs and its memory are, whoever uses them', (t) => {
  const usage = new MachineUsage({ wallMs: () => 1_000_000, monoMs: () => 0 }, fileOf(t))
  t.teardown(() => usage.close())
  usage.addGpus([{ ...GPU, levels: { utilisationPct: 90, powerW: 400 } }])
  usage.addGpus([{ ...GPU, levels: { utilisationPct: 70 } }])
  const [gpu, cpu] = usage.view()
  t.like(gpu, { ...GPU, now: { utilisationPct: 70 }, series: { startAt: 1_000_000, utilisationPct: [80] } })
  t.true(Number(cpu?.now.memoryMib) > 0 && Number(cpu?.memoryTotalMib) > Number(cpu?.now.memoryMib))
})

test('the curves go on after a restart, with a gap for the time between', (t) => {
  const file = fileOf(t)
  let now = 1_000 * HOUR_MS
  const during = (utilisationPct?: number) => {
    const usage = new MachineUsage({ wallMs: () => now, monoMs: () => 0 }, file)
    if (utilisationPct !== undefined) usage.addGpus([{ ...GPU, levels: { utilisationPct } }])
    const [gpu] = usage.view()
    usage.close()
    return gpu
  }
  during(90)
  now += 15_000
  t.is(during()?.unit, 'cpu', 'a driver that does not answer yet')
  now += 15_000
  t.deepEqual(during(50)?.series?.utilisationPct, [90, null, null, 50])
  now -= HOUR_MS
  t.deepEqual(during(40)?.series?.utilisationPct, [40], 'the clock was set back')
  now += 100 * HOUR_MS
  t.deepEqual(during(30)?.series?.utilisationPct, [30], 'what is older than a day is gone')
  t.deepEqual(Object.keys(JSON.parse(readFileSync(file, 'utf8')) as object), ['gpu:0', 'cpu'])
})

test('a broken file of curves is replaced', (t) => {
  const file = fileOf(t)
  const texts = [
    '',
    '{"cpu":{"startAt":1,"everyMs":0}}',
    '{"cpu":[]}',
    `{"cpu":{"startAt":1,"everyMs":1,"powerW":["x"]}}`
  ]
  for (const text of texts) {
    writeFileSync(file, text)
    const usage = new MachineUsage({ wallMs: () => HOUR_MS, monoMs: () => 0 }, file)
    usage.close()
    t.like(JSON.parse(readFileSync(file, 'utf8')), { cpu: { startAt: HOUR_MS } }, text)
  }
})
