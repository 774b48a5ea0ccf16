import test from 'ava'
import { EndCause } from '../../../protocol/messages/messages.ts'
import { withVerdict } from '../../jobs/hazards.ts'
import type { JobResult } from '../../jobs/job.ts'
import { judgeClocks } from '../../network/clocks.ts'
import { jobOf, OTHER, statusOf } from '../http/_samples.ts'
import { DONE } from '../cli/_ended-job.ts'
import { printJobFailure, printLeftBehind, resultNotices } from './summary.ts'

test('a wrong clock is named after the ends that it can cause, and only after those', async (t) => {
  const printed = async (cause: EndCause, aheadMs: number): Promise<string> => {
    const status = { ...statusOf(), clock: judgeClocks([{ peer: OTHER, aheadMs }]) }
    const client = { status: { $get: async () => Response.json(status) } }
    const lines: string[] = []
    const colors = new Proxy({}, { get: () => (text: string) => text })
    const err = { line: (text = '') => lines.push(text), colors, width: 80 }
    const view = { ...jobOf(), outcome: { ...DONE, cause } }
    await printJobFailure(client as never, err as never, view, undefined)
    return lines.join('\n')
  }
  for (const cause of [EndCause.driverLost, EndCause.termOver]) {
    t.regex(await printed(cause, 7_200_000), /clock and that of \S+ \(2 h.* ahead\) differ/)
    t.notRegex(await printed(cause, 0), /clock/)
  }
  t.notRegex(await printed(EndCause.stopped, 7_200_000), /clock/)
})

test('a loss that makes the result incomplete is named once', (t) => {
  const result = {
    providers: [{ name: 'ben', reason: 'its newest files in out/ are lost; run the job again' }],
    dropped: [
      { name: 'ben', reason: 'its newest files in out/ are lost' },
      { name: 'cleo', reason: 'its newest files in data/ are lost' }
    ]
  } as JobResult
  t.deepEqual(resultNotices('train', withVerdict(result)), [
    'the result of train is incomplete: ben: its newest files in out/ are lost; run the job again',
    'train lost the provider cleo: its newest files in data/ are lost'
  ])
})

test('files outside of the results are named, with the flag only if it returns them', (t) => {
  const printed = (leftBehind: string, ...paths: string[]): string[] => {
    const writtenOutside = paths.map((path) => ({ path, files: 1, sizeBytes: 8 }))
    const result = { providers: [{ name: 'ben', leftBehind, writtenOutside }] } as JobResult
    const lines: string[] = []
    const colors = new Proxy({}, { get: () => (text: string) => text })
    printLeftBehind({ line: (text = '') => lines.push(text), colors } as never, result)
    return lines
  }
  t.deepEqual(printed('', '~/logs', '/tmp/model.pt'), [
    'written outside the results: ben: ~/logs (8 B), /tmp/model.pt (8 B)',
    '→ to get these files, run with --in-place'
  ])
  t.deepEqual(printed('/tmp/s: a socket', '/opt'), [
    'not downloaded: ben: /tmp/s: a socket',
    'written outside the results: ben: /opt (8 B)',
    '→ to get these files, write them to the working directory'
  ])
})
