import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { EndCause, RefusalCode } from '../../../../protocol/messages/messages.ts'
import { GPU, jobOf } from '../../http/_samples.ts'
import { amount } from '../../../jobs/fields/kinds.ts'
import type { JobMember, JobResult } from '../../../jobs/job.ts'
import type { ProviderListing } from '../../../jobs/node.ts'
import { describeFailure, UsageError } from '../../command/errors.ts'
import { coloredJobState } from '../job/list.ts'
import { readEnvironment } from '../../submit/job/environment.ts'
import { jobLogPrinter, labelLine, logPrinter } from '../../job-text/labels.ts'
import { exitCodeOf, outcomeText } from '../../job-text/outcome.ts'
import { funnelAdvice, funnelLine, refusalLines, searchLine } from '../../job-text/refusals.ts'
import { otherRegions } from '../../job-text/elsewhere.ts'
import { outputFolder } from '../../submit/job/result-folder.ts'
import { entryPoint, jobName, workloadName } from '../../submit/job/source.ts'
import { createSteps } from '../../format/steps.ts'
import { failureLines, resultLocationText } from '../../job-text/summary.ts'
import * as values from '../../submit/job/values.ts'
import { JOB_FIELDS } from '../../../jobs/fields/table.ts'

const ESC = String.fromCharCode(27)
const member = (name: string, index: number, roles: JobMember['roles'] = []): JobMember => ({
  peer: name,
  name,
  index,
  region: '',
  roles,
  units: [GPU],
  priceMicroPerGpuHour: 0,
  epoch: 1
})
const MEMBERS = [member('alice', 1, ['head']), member('bob', 2, ['driver']), member('far', 300)]

function sinkOf(isTerminal = false) {
  const lines: string[] = []
  const colors = new Proxy({}, { get: () => (text: string) => text })
  return {
    lines,
    sink: {
      write: (text: string | Uint8Array) => void lines.push(String(text)),
      line: (text = '') => void lines.push(text),
      colors,
      isTerminal,
      width: 80
    } as never
  }
}

test('a line of the log belongs to the address in its prefix, or else to the lead', (t) => {
  t.deepEqual(labelLine('plain', MEMBERS), { provider: 'bob', text: 'plain' })
  t.deepEqual(labelLine('(f pid=7) here', MEMBERS), { provider: 'bob', text: '(f pid=7) here' })
  t.deepEqual(labelLine(`${ESC}[36m(Worker pid=12, ip=100.64.0.1)${ESC}[0m epoch`, MEMBERS), {
    provider: 'alice',
    text: '(Worker pid=12) epoch'
  })
  t.deepEqual(labelLine('(W pid=1, ip=100.64.1.44) x', MEMBERS), { provider: 'far', text: '(W pid=1) x' })
  t.deepEqual(labelLine('(raylet) not a worker', MEMBERS), { provider: 'bob', text: '(raylet) not a worker' })
  t.is(labelLine(' 10%\r 20%\r', MEMBERS).text, ' 20%')
  t.deepEqual(labelLine('(rank 0, ip=100.64.0.1) epoch 1', MEMBERS), { provider: 'alice', text: 'epoch 1' })
  t.deepEqual(labelLine('(rank 0, ip=100.64.0.1) (f pid=7) here', MEMBERS), {
    provider: 'alice',
    text: '(f pid=7) here'
  })
  t.is(labelLine('(rank 0, ip=100.64.0.1) (W pid=1, ip=100.64.1.44) x', MEMBERS).provider, 'far')
})

test('lines are put together from pieces, even if a character was cut in two', (t) => {
  const { lines, sink } = sinkOf()
  const printer = logPrinter(sink, () => MEMBERS.slice(0, 2))
  for (const byte of Buffer.from('é one\ntwo')) printer.write(new Uint8Array([byte]))
  printer.end()
  t.deepEqual(lines, ['[bob]   é one', '[bob]   two'])
})

test('a chunk is printed with one call, and as its lines would be one by one', (t) => {
  const chunks = ['one\n\n$& two\n', `a\n(W pid=1, ip=100.64.0.1) b\n1%\r2%\nc${ESC}]0;title\u0007\n`]
  const expected = [
    ['[bob]   one', '[bob]   ', '[bob]   $& two'],
    ['[bob]   a', '[alice] (W pid=1) b', '[bob]   2%', '[bob]   c']
  ]
  const { lines, sink } = sinkOf(true)
  const printer = logPrinter(sink, () => MEMBERS.slice(0, 2))
  for (const chunk of chunks) printer.write(Buffer.from(chunk))
  t.deepEqual(
    lines.map((call) => call.split('\n')),
    expected
  )
})

test('the lines of each attempt have the providers of that attempt, however the log is cut', (t) => {
  const first = 'é\n(rank 1, ip=100.64.0.2) 50%'
  const second = 'again\n'
  const lead = (name: string) => ({ name, index: 1, roles: ['driver' as const] })
  const logParts = [
    { offset: 0, members: [lead('ann'), { name: 'eve', index: 2, roles: [] }] },
    { offset: Buffer.byteLength(first), members: [lead('joe')] }
  ]
  const log = Buffer.from(first + second)
  for (let cut = 0; cut <= log.length; cut++) {
    const { lines, sink } = sinkOf()
    const printer = jobLogPrinter(sink, () => ({ members: MEMBERS, logParts }), 'labelled')
    for (const piece of [log.subarray(0, cut), log.subarray(cut)]) printer.write(piece)
    printer.end()
    t.deepEqual(lines, ['[ann] é', '[eve] 50%', '[joe] again'])
  }
})

test('a progress bar is shown now and then before its line ends', (t) => {
  const { lines, sink } = sinkOf()
  let nowMs = 0
  const printer = logPrinter(
    sink,
    () => MEMBERS.slice(0, 2),
    'labelled',
    () => nowMs
  )
  for (let percent = 0; percent <= 25; percent++) {
    nowMs = percent * 1000
    printer.write(Buffer.from(`\r${percent}%`))
  }
  t.deepEqual(lines, ['[bob]   9%', '[bob]   19%'])
  printer.write(Buffer.from('\r100%\n'))
  printer.end()
  t.is(lines.at(-1), '[bob]   100%')
  t.is(lines.length, 3)
})

test('a search without adverts does not count connected nodes as no providers, since they may be paused', (t) => {
  t.regex(searchLine({ seen: 0, matched: 0 }, 1), /^connected to 1 node, .* paused/)
  t.is(searchLine({ seen: 0, matched: 0 }, 0), '0 providers seen, 0 match')
  t.is(searchLine({ seen: 2, matched: 1 }, 3), '2 providers seen, 1 match')
})

test('a log without line breaks does not grow in memory', (t) => {
  const { lines, sink } = sinkOf()
  const printer = logPrinter(sink, () => [])
  for (let at = 0; at < 20; at++) printer.write(Buffer.alloc(10_000, 'x'))
  t.true(lines.length >= 2)
})

test('every end has a sentence and an exit code', (t) => {
  for (const cause of Object.values(EndCause)) {
    const end = { cause, exitCode: 7, signal: '', peer: 'alice', detail: 'why', lastLines: [] }
    const code = exitCodeOf(end, true)
    t.true(code === 0 || code === 7 || (code >= 120 && code <= 125), cause)
    t.not(outcomeText(jobOf({ members: MEMBERS }), end), '', cause)
  }
  const end = { exitCode: 0, signal: '', peer: '', detail: '', lastLines: [] }
  t.is(exitCodeOf({ ...end, cause: 'failed' }, true), 1)
  t.is(exitCodeOf({ ...end, cause: 'out-of-memory' }, true), 137)
})

test('a job that cannot be paid for ends with the reason and the next step', (t) => {
  const outcome = { cause: EndCause.unpaid, exitCode: 0, signal: '', peer: '', detail: 'raise it', lastLines: [] }
  t.deepEqual([exitCodeOf(outcome, true), exitCodeOf(outcome, false)], [124, 122])
  t.regex(failureLines(sinkOf().sink, jobOf({ outcome, startedAt: 1 }), 'me').join(), /not be paid for: raise it/)
  const mismatch = { field: 'currency', asked: 'credits', have: 'TEST' }
  const refusals = [{ code: 'price', count: 1, example: '', mismatch }]
  t.regex(refusalLines({ refusals }, 'me').join(), /swarm limit 50TEST/)
})

test('the sentence about an end has no repetition, and that of a dry run names no program', (t) => {
  const view = jobOf({ startedAt: 1, phase: 'ended' })
  const failed = { cause: EndCause.failed, exitCode: 3, signal: '', peer: '', detail: 'exit code 3', lastLines: [] }
  t.is(outcomeText(view, failed), 'the program exited with 3')
  t.is(
    outcomeText(view, { ...failed, signal: 'SIGKILL', detail: 'ended by SIGKILL' }),
    'the program exited with SIGKILL'
  )
  t.is(outcomeText(view, { ...failed, detail: 'its log grew' }), 'the program exited with 3: its log grew')
  const planned = { ...failed, cause: EndCause.succeeded, exitCode: 0, detail: 'dry run: nothing was committed' }
  const dry = { ...view, startedAt: undefined, outcome: planned }
  t.is(outcomeText(dry, planned), planned.detail)
  t.is(coloredJobState(sinkOf().sink, { ...dry, dryRun: true }), 'dry run')
  for (const cause of Object.values(EndCause))
    t.is(coloredJobState(sinkOf().sink, { ...dry, dryRun: true, outcome: { ...planned, cause } }), 'dry run')
})

test('a job that got no packages says which ones', (t) => {
  const detail = 'packages git 2.39 cannot be unpacked: it is not a Debian package'
  const outcome = { cause: EndCause.environmentFailed, exitCode: 0, signal: '', peer: 'alice', detail, lastLines: [] }
  t.is(
    outcomeText(jobOf({ members: MEMBERS }), { ...outcome, reasonCode: 'apt' }),
    `the --apt packages could not be installed on alice: ${detail}`
  )
})

test('providers that could not be joined are named, with what helps and where the details are', (t) => {
  const detail = 'udp between alice and bob: UDP is blocked here'
  const outcome = {
    cause: EndCause.notStarted,
    exitCode: 0,
    signal: '',
    peer: 'alice',
    apart: 'bob',
    detail,
    lastLines: []
  }
  const view = jobOf({ members: MEMBERS, outcome })
  t.is(
    outcomeText(view, outcome),
    'two providers could not connect to each other: udp between alice and bob: UDP is blocked at alice'
  )
  t.regex(failureLines(sinkOf().sink, view, 'me').join('\n'), /UPnP.*swarm job show j-\w+ --network/)
})

test('a failed installation names the flag that skips it', (t) => {
  const advice = (reasonCode: string): string => {
    const outcome = { cause: EndCause.environmentFailed, exitCode: 0, signal: '', peer: '', detail: '', lastLines: [] }
    return failureLines(sinkOf().sink, jobOf({ outcome: { ...outcome, reasonCode } }), 'me').join()
  }
  t.regex(advice('packages'), /use `--requirements none`/)
  t.is(advice('image'), '')
})

test('a failed program that needs a package, or starts Ray by itself, is told what to write instead', (t) => {
  const advice = (lastLine: string): string => {
    const outcome = {
      cause: EndCause.failed,
      exitCode: 1,
      signal: '',
      peer: 'alice',
      detail: '',
      lastLines: [lastLine]
    }
    return failureLines(sinkOf().sink, jobOf({ members: MEMBERS, outcome }), 'me').at(-1) ?? ''
  }
  t.regex(advice("ModuleNotFoundError: No module named 'sklearn.svm'"), /--with scikit-learn/)
  t.regex(advice("RuntimeError: backend 'pytorch' failed to import."), /--with NAME/)
  t.regex(advice("error: command 'swig' failed: No such file or directory"), /--apt swig/)
  t.regex(advice('exec: mpiexec: not found'), /--with mpich/)
  t.regex(advice('job.sh: line 3: srun: command not found'), /swarm run sbatch FILE/)
  t.regex(advice('number of available slots when deciding the number of processes to'), /--oversubscribe/)
  t.regex(advice('torch.distributed.DistNetworkError: port: 29500, name: EADDRINUSE'), /with `torchrun`/)
  t.regex(
    advice('ValueError: When connecting to an existing cluster, num_cpus and num_gpus must not be provided.'),
    /`ray\.init\(\)` without resources/
  )
  t.regex(
    advice('ConnectionError: Failed to connect to Ray cluster at 127.0.0.1:6379'),
    /`ray\.init\(\)` without an address/
  )
  t.is(advice('ValueError: no'), '  ValueError: no')
})

test('a request that the state of a job forbids is wrong usage and not a fault of Swarm', (t) => {
  t.is(describeFailure({ code: 'ERR_JOB_NOT_RUNNING', message: 'it is ended' }).exitCode, 2)
  t.is(describeFailure(new Error('oops')).exitCode, 120)
})

test('a job that could share a busy machine is told to state its memory', (t) => {
  const funnel = { seen: 1, matched: 1, asked: 1, answered: 1, bids: 0, refusals: [], couldShare: true }
  t.regex(funnelAdvice(funnel, 1), /give all these jobs --memory/)
  t.regex(funnelAdvice({ ...funnel, backfillMs: 600_000 }, 1), /--max-time 9m would start now/)
  t.regex(funnelAdvice(funnel, 2), /only 1 would fit even when idle/)
})

test('every kind of refusal says what to do', (t) => {
  const refusals = Object.values(RefusalCode).map((code) => ({ code, count: 1, example: '' }))
  const lines = refusalLines({ refusals }, 'me')
  t.is(lines.length, refusals.length)
  t.true(lines.every((line) => line.length > 20))
  t.true(lines.some((line) => line.includes('swarm provider set --allow me')))
  const mismatch = { field: 'image.arch', asked: 'arm64', have: 'x64' }
  const otherArch = { code: RefusalCode.image, count: 1, example: '', mismatch }
  t.regex(refusalLines({ refusals: [otherArch] }, 'me').join(), /docker build --platform linux\/amd64/)
})

test('the funnel shows how many providers were left at each step, or the answers by gossip if there was no search', (t) => {
  const none = { seen: 0, matched: 0, asked: 0, answered: 0, bids: 0, refusals: [] }
  t.is(
    funnelLine({ ...none, seen: 5, matched: 3, asked: 3, answered: 2, bids: 1 }),
    '5 seen → 3 match → 3 asked → 2 answered → 1 bid'
  )
  t.is(funnelLine({ ...none, answered: 3, bids: 3 }), '3 answered the broadcast → 3 bids')
  t.is(funnelLine(none), '0 seen → 0 match → 0 asked → 0 answered → 0 bids')
})

test('the advice says where to look if nobody bid, and how many providers there are if too few did', (t) => {
  const none = { seen: 0, matched: 0, asked: 0, answered: 0, bids: 0, refusals: [] }
  t.regex(funnelAdvice(none, 1), /no provider was found. `swarm providers`.*`swarm peers`/)
  t.regex(funnelAdvice({ ...none, asked: 2, answered: 2 }, 1), /2 connected nodes that answered had nothing/)
  t.regex(funnelAdvice({ ...none, asked: 2 }, 1), /^none of the nodes that were asked answered in time/)
  t.regex(funnelAdvice({ ...none, seen: 3 }, 1), /swarm providers/)
  t.regex(funnelAdvice({ ...none, seen: 3, matched: 3, asked: 3 }, 1), /answered in time/)
  t.regex(funnelAdvice({ ...none, seen: 3, matched: 3, asked: 3, answered: 3, bids: 3 }, 5), /3 providers.*5.*--nodes/)
  t.is(funnelAdvice({ ...none, answered: 3, bids: 3 }, 3), '')
})

test('if a region has no provider, the advice names the regions that do', (t) => {
  const none = { seen: 0, matched: 0, asked: 0, answered: 0, bids: 0, refusals: [] }
  const listing = (region: string) => ({ advert: { region } }) as ProviderListing
  const providers = [listing('us-east'), listing('eu'), listing('us-east'), listing('')]
  const advice = otherRegions('us', { providers, seen: 4 })
  t.regex(
    advice,
    /region us has no provider for this job; there are some in eu, us-east; pass one of these to --region/
  )
  t.is(funnelAdvice(none, 1, advice), advice)
  t.regex(otherRegions('us', { providers: [], seen: 2 }), /none of 2 providers elsewhere matches/)
  t.regex(otherRegions('us', { providers: [listing('')], seen: 1 }), /remove --region/)
  t.is(otherRegions('us', { providers: [], seen: 0 }), '')
  t.regex(funnelAdvice(none, 1), /region/)
})

test('a result beside an earlier one is shown with the names of its files', (t) => {
  const resultOf = (folder: string, log: string) =>
    ({
      output: '/out',
      log: `/out/${log}`,
      providers: [{ name: 'alice', folder: `/out/${folder}`, missing: false }]
    }) as JobResult
  t.is(resultLocationText(resultOf('alice', 'log.txt')), '/out')
  t.is(resultLocationText(resultOf('alice-2', 'log-2.txt')), '/out, next to earlier results: alice-2, log-2.txt')
  t.is(resultLocationText(resultOf('alice', 'log-2.txt')), '/out, next to earlier results: alice, log-2.txt')
  t.is(resultLocationText(resultOf('alice-2', 'log.txt')), '/out, next to earlier results: alice-2, log.txt')
})

test('flags accept times, sizes and prices with their units, and errors say what is accepted', (t) => {
  t.is(values.time('--wait', '1.5h'), 5_400_000)
  t.is(values.memoryMib('--memory', '4GB'), 3815)
  t.is(values.memoryMib('--memory', '4GiB'), 4096)
  t.is(values.readAs(JOB_FIELDS.maxPrice.kind, '--max-price', '0.25'), 250_000)
  for (const bad of [
    () => values.time('--wait', '10'),
    () => values.time('--wait', '0s'),
    () => values.memoryMib('--memory', '4'),
    () => values.readAs(JOB_FIELDS.maxPrice.kind, '--max-price', '-1'),
    () => values.region('--region', 'EU'),
    () => values.readAs(amount(8), '--cpus', '0')
  ]) {
    t.throws(bad, { instanceOf: UsageError, message: /^--\w[\w-]*: '.*' is not accepted; use / })
  }
})

test('variables of flags replace those of files, and no message shows a value', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-env-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'a.env'), '# note\nA=1\nB="two words"\n')
  t.deepEqual(readEnvironment(['A=2', 'C'], [join(dir, 'a.env')], { C: 'own' }), { A: '2', B: 'two words', C: 'own' })
  t.deepEqual(readEnvironment(['E=a=b'], [], {}), { E: 'a=b' })
  const error = t.throws(() => readEnvironment(['1A=secret'], [], {}), { instanceOf: UsageError })
  t.notRegex(error?.message ?? '', /secret/)
})

test('the file that a command runs must be in the working directory', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-entry-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'train.py'), '')
  t.is(entryPoint(['python', '-u', 'train.py', '--x'], dir), 'train.py')
  t.is(entryPoint(['python', '-W', 'ignore', '-X', 'dev', 'train.py'], dir), 'train.py')
  t.is(entryPoint(['bash', '-euo', 'pipefail', 'train.py'], dir), 'train.py')
  for (const command of [
    'python -m pkg.mod',
    'python -um json.tool',
    'bash -lc ls',
    'sh -ec ls',
    'bash -o pipefail -c ls'
  ])
    t.is(entryPoint(command.split(' '), dir), '', command)
  t.is(entryPoint(['nvidia-smi'], dir), '')
  for (const command of [
    ['python', 'no.py'],
    ['./no.sh'],
    ['python', '../train.py'],
    ['python', '/bin/x.py'],
    ['train.py']
  ])
    t.throws(() => entryPoint(command, dir), { instanceOf: UsageError })
  t.throws(() => outputFolder(join(dir, 'train.py'), 'x', new Date()), { instanceOf: UsageError })
})

test('a job is named after the program that it runs', (t) => {
  t.is(jobName(['python', 'src/train.py'], 'src/train.py'), 'train')
  t.is(jobName(['python', '-m', 'pkg.mod'], ''), 'pkg.mod')
  for (const line of ['mpiexec -n 4 prog 10', 'mpirun --bind-to none --oversubscribe -np 4 python src/prog.py'])
    t.is(jobName(line.split(' '), ''), 'prog')
  t.is(jobName(['???'], ''), 'job')
  const commands = { 'sleep 600': 'sleep', '/bin/sleep 1h': 'sleep', 'make 3d-model': '3d-model' }
  for (const [command, name] of Object.entries(commands)) t.is(jobName(command.split(' '), ''), name, command)
  t.is(jobName(['python', '01_prepare.py'], '01_prepare.py'), '01_prepare')
})

test('maps and services keep the names under which 0.5.0 stored them', (t) => {
  t.is(workloadName(['sleep', '600'], ''), '600')
  t.is(workloadName(['bash', '-c', 'cat {} > out/all.txt'], ''), 'all.txt')
})

test('only a terminal shows the current activity', (t) => {
  const piped = sinkOf()
  const steps = createSteps(piped.sink, 0, () => 1500)
  steps.now('working')
  steps.done('lease', 'leased')
  steps.close()
  t.deepEqual(piped.lines, ['  1.50 s  [4/9] leased'])
  const terminal = sinkOf(true)
  const live = createSteps(terminal.sink, 0, () => 1500)
  live.now('working')
  live.done('lease', 'leased')
  live.close()
  t.regex(terminal.lines[0] ?? '', /working$/)
  t.is(terminal.lines.at(-1), '  1.50 s  [4/9] leased')
})
