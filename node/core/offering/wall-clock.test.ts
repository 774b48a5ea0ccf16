import { execFileSync } from 'node:child_process'
import test from 'ava'
import { timestampOf } from './wall-clock.ts'

/** Every half hour of the days in 2026 on which one of the zones changes its clocks. */
const READINGS = ['03-08', '03-29', '04-05', '10-04', '10-25', '11-01'].flatMap((day) =>
  Array.from({ length: 48 }, (_, index) => Date.parse(`2026-${day}T00:00Z`) + index * 1_800_000)
)

for (const TZ of ['Europe/Berlin', 'America/St_Johns', 'Australia/Lord_Howe', 'UTC'])
  test(`the clock of ${TZ} is that of a process in that zone`, (t) => {
    const texts = READINGS.map((reading) => new Date(reading).toISOString().replace('Z', ''))
    const program = `JSON.stringify(${JSON.stringify(texts)}.map(Date.parse))`
    const expected: unknown = JSON.parse(execFileSync(process.execPath, ['-p', program], { env: { TZ } }).toString())
    t.deepEqual(
      READINGS.map((reading) => timestampOf(reading, TZ)),
      expected
    )
  })
