import test from 'ava'
import { gapLine, MISSING_END_LINE } from '../../../../core/text/log-gap.ts'
import { markAsStderr } from '../../../../files/logs/log-marks.ts'
import { programOutput, StdoutGaps } from './program-output.ts'

test("the program's bytes are printed without notes and ranks, however the log is cut", (t) => {
  const own = ['{"a": 1}\r\n', 'swarm: said by the program\n', '\n', `\xff\0${'x'.repeat(20_000)}`]
  // It comes in the middle of the first line.
  const late = 'swarm: saving checkpoints: rows.csv is not saved\n'
  const scaled = 'swarm: autoscaling: ben is idle\n'
  const lines = ['swarm: restored\n', `{"a"${late}`, ': 1}\r\n', scaled, ...own.slice(1)]
  for (const prefix of ['', '(rank 0, ip=100.64.0.1) '])
    for (const size of [1, 7, 1000]) {
      const log = Buffer.from(lines.map((line) => prefix + line).join(''), 'latin1')
      const printed = ['', '']
      const sink = (at: number) => ({
        write: (bytes: string | Uint8Array): void => void (printed[at] += Buffer.from(bytes).toString('latin1'))
      })
      const printer = programOutput(sink(0), sink(1), prefix !== '')
      for (let at = 0; at < log.length; at += size) printer.write(log.subarray(at, at + size))
      printer.end()
      t.deepEqual(printed, [own.join(''), `swarm: restored\n${late}${scaled}`])
    }
})

test('only a gap that can hold stdout makes piped output incomplete', (t) => {
  const rank = (line: string) => `(rank 1, ip=100.64.0.2) ${line.trim()}\n`
  const stderr = (text: string) => markAsStderr(Buffer.from(text)).toString()
  const gap = gapLine(3, 5000)
  for (const [log, hasRanks, hasGap] of [
    [`one${gap}`, false, true],
    [stderr(`one${gap}`), false, false],
    [`${stderr('')}one${gap}${MISSING_END_LINE}\n`, false, false],
    [rank(gap), true, true],
    [rank(MISSING_END_LINE), true, true],
    [stderr(rank(gap)), true, false],
    [rank(rank(gap)), true, false]
  ] as const) {
    const gaps = new StdoutGaps(hasRanks)
    for (const byte of Buffer.from(log)) gaps.advance(Uint8Array.of(byte))
    t.is(gaps.hasGap, hasGap, log)
  }
})
