import { gzipSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { UsageError } from '../../../node/app/command/errors.ts'
import { scenarioOf } from '../_scenario.ts'
import { readColumns } from './columns.ts'

function read(t: ExecutionContext, content: string | Uint8Array, options = '', file = 'jobs.csv') {
  const yaml = `phases: {measure: 1h}
population: [{class: big, count: 1, gpu: "A100:80GB:8"}, {class: small, count: 3, gpu: "A100:80GB:4"}, {class: user, count: 2}]
workload: {jobs: {trace: {file: ${file}, ${options}}}}`
  const { scenario, warnings } = scenarioOf(t, yaml, { [file]: content })
  const jobs = scenario.workload.jobs!.trace!.jobs.map((job) =>
    [job.id, job.user, job.atMs, job.durationMs, job.limitMs, job.nodes, job.gpus]
      .map((value) => value ?? '-')
      .join(' ')
  )
  return { jobs, warnings: warnings.join('\n') }
}

test('dates count from the first job, rows may be unsorted, and GPUs are those of all nodes', (t) => {
  const { jobs, warnings } = read(
    t,
    `job_id,user,vc,gpu_num,node_num,submit_time,start_time,end_time,duration_s
8,bo,x,8,2,2024-05-01 10:01:00,2024-05-01 10:05:00,2024-05-01 10:06:00,60
7,"Lee, A",x,1,1,2024-05-01 10:00:00,2024-05-01 10:00:00,2024-05-01 10:00:30,30
9,bo,x,0,1,2024-05-01 10:02:00,,,5
10,bo,x,1,1,2024-05-02 10:02:00,,,5`
  )
  t.deepEqual(jobs, ['7 Lee, A 0 30000 - 1 1', '8 bo 60000 60000 - 2 4'])
  t.regex(warnings, /not used: vc, end_time/)
  t.regex(warnings, /2 of 4 jobs .* 1 without GPUs, 1 after the run/)
})

test('a duration may be an end minus a start, and `from` and `scale` choose the times', (t) => {
  const text =
    'name,num_gpu,creation_time_s,deletion_time_s,scheduled_time_s\na,1,5,50,5\nb,0.5,700,900,800\nc,1,710,720,'
  const { jobs, warnings } = read(t, text, 'from: 10m, scale: 0.5')
  t.deepEqual(jobs, ['b - 50000 50000 - 1 1'])
  t.regex(warnings, /1 before the run, 1 without a duration/)
  t.regex(warnings, /1 jobs get more GPUs/)
})

test('named columns win, and the steps of a Slurm job are no jobs', (t) => {
  const text = 'JobID|Submit_s|Elapsed|a_s|b_s\n1|0|00:01:00|5|7\n1.batch|0|00:01:00|5|7\n1.0|1|00:00:50|5|7'
  t.deepEqual(read(t, text).jobs, ['1 - 0 60000 - - -'])
  t.deepEqual(read(t, text, 'columns: {start: a_s, end: b_s}').jobs, ['1 - 0 2000 - - -'])
})

test("Slurm's resources give the GPUs, and a job that never ran is left out", (t) => {
  const text = `JobID|Submit|Start|Elapsed|AllocTRES
1|0|5|00:01:00|cpu=8,gres/gpu:a100=8,gres/gpu=8
2|0|5|00:01:00|cpu=8
3|0|None|00:00:00|gres/gpu=1`
  t.deepEqual(read(t, text).jobs, ['1 - 0 60000 - 1 8'])
})

for (const [text, message] of [
  ['arrival,duration_s\n43934.41,5', /line 2, column arrival: '43934.41' has no unit/],
  ['Times in hours\narrival_h,duration,gpus\n0,2,1', /line 3, column duration: '2' has no unit/],
  ['submit,elapsed,limit\n2026-03-02,0:00:05,60', /column limit: '60' has no unit/],
  ['submit,duration_s\n20260302100000,5', /column submit: '20260302100000' has no unit/],
  ['1\n2.5', /line 1, column arrival: '1' has no unit/]
] as const)
  test(`${JSON.stringify(text)} is refused, since it lacks a unit`, (t) => {
    t.regex(t.throws(() => read(t, text), { instanceOf: UsageError, message }).hint, /header row, like \w+_s/)
  })

test('Unix timestamps need no unit', (t) => {
  for (const zeros of ['', '000'])
    t.is(read(t, `submit,duration_s\n1772409600${zeros},1\n1772409660${zeros},1`).jobs[1], '3 - 60000 1000 - - -')
})

const FIRST_JOB = 'submit,duration_s\n2026-03-02 00:00,1\n'

for (const [date, atMs, options] of [
  ['2 Mar 2026 0:10', 600_000],
  ['02-MAR-2026 00:10:30', 630_000],
  ['"March 2, 2026, 12:10 AM"', 600_000],
  ['2 Mar 2026 12:10 pm +12:00', 600_000],
  ['02.03.2026 00:10', 600_000],
  ['2026-03-02 UTC', 0],
  ['2026/3/2 0:10', 600_000],
  ['02/03/2026 00:10', 600_000, 'dates: day-first'],
  ['3/2/26 0:10', 600_000, 'dates: month-first'],
  ['03.02.2026 00:10', 600_000, 'dates: month-first'],
  ['3/2/2026 0:10,1\n3/15/2026', 600_000],
  ['2/3/2026 0:10,1\n15/3/2026', 600_000]
] as const)
  test(`the date ${JSON.stringify(date)} is read`, (t) => {
    t.is(read(t, `${FIRST_JOB}${date},1`, options).jobs[1], `3 - ${atMs} 1000 - - -`)
  })

test("a spreadsheet's dates are read if the scenario says so", (t) => {
  const { jobs } = read(t, 'submit,start,end\n46083.25,46083.5,46083.75', 'dates: spreadsheet')
  t.deepEqual(jobs, ['2 - 0 21600000 - - -'])
})

for (const [text, durationMs, options] of [
  ['arrival_s,duration_s\n1,3.600', 3_600],
  ['arrival_s,duration_s\n1,"3,600.5"', 3_600_500],
  ['arrival_s,duration_s\n1,"3,600"', 3_600_000, 'decimal: point'],
  ['arrival_s,duration_s\n1,"3,600"', 3_600, 'decimal: comma'],
  ['arrival_s;duration_s\n1;3.600', 3_600_000, 'decimal: comma'],
  ['arrival_s;duration_s\n1,0;3.600', 3_600_000],
  ['arrival_s;duration_s\n1.0;3.600', 3_600],
  ['arrival_s;duration_s\n1;0,125', 125],
  ['arrival_s;duration_s\n1;3\u00a0600,5', 3_600_500]
] as const)
  test(`${JSON.stringify(text)} lasts ${durationMs} ms`, (t) => {
    t.deepEqual(read(t, text, options).jobs, [`2 - 1000 ${durationMs} - - -`])
  })

for (const title of ['Jobs of March||\n||', 'Jobs, March\nSubmitted: 2026-03-31', 'sep=|\nTime||Resources'])
  test(`the title ${JSON.stringify(title)} is skipped`, (t) => {
    const text = `${title}\nSubmit_s|Elapsed_s|AllocTRES\n1|5|cpu=8,gres/gpu=2`
    t.deepEqual(read(t, text).jobs, ['4 - 1000 5000 - 1 2'])
  })

test('a job whose cells resemble headings is not taken for the header', (t) => {
  t.deepEqual(read(t, 'Submitted,Elapsed,A,B,C\n15/03/2026,0:00:01,user1,job1,gpu').jobs, ['2 - 0 1000 - - -'])
  t.deepEqual(read(t, 'submit_s,elapsed_s,a,b,c\nNA,NA,user1,job1,gpu\n5,1,,,').jobs, ['3 - 5000 1000 - - -'])
})

test('dates in any notation mark a line as a job', (t) => {
  t.is(readColumns('jobs.txt', '15/03/2026 10:00\n15/03/2026 10:01', {}).rows.length, 2)
  t.regex(
    read(t, 'id,submit,elapsed\na,15/03/2026,0:00:01\n#N/A,15/03/2026,0:00:01').warnings,
    /1 lines .* are comments/
  )
})

test('a start and an end outrank an execution time, unless the scenario names it', (t) => {
  const text = 'submit_s,start_s,end_s,execution_time_s\n1,2,12,80'
  t.deepEqual(read(t, text).jobs, ['2 - 1000 10000 - - -'])
  t.deepEqual(read(t, text, 'columns: {duration: execution_time_s}').jobs, ['2 - 1000 80000 - - -'])
})

test("an older Batsim's processors are read like its resources", (t) => {
  const text = 'jobID,submission_time,requested_number_of_processors,execution_time\n7,1,2,5'
  t.deepEqual(read(t, text).jobs, ['7 - 1000 5000 - 1 2'])
  t.deepEqual(read(t, text, 'columns: {nodes: requested_number_of_processors}').jobs, ['7 - 1000 5000 - 2 -'])
})

test('a row of totals, and a comment that looks like a job, are left out with a warning', (t) => {
  const { jobs, warnings } = read(t, 'id,arrival_s,duration_s\na,1,5\n#N/A,2,5\n# one, two, three\nTotal,3,10')
  t.deepEqual(jobs, ['a - 1000 5000 - - -'])
  t.regex(warnings, /line 5 .* totals/)
  t.regex(warnings, /1 lines .* are comments .* line 3/)
})

test("sacct's raw time limit is in minutes, and jobs that exceed their limit are counted", (t) => {
  const text = `JobIDRaw|JobName|Submit|ElapsedRaw|TimelimitRaw|AllocNodes
1|a|0|1800|60|2
1.batch|batch|0|1800||1
2|b|0|1830|30|1`
  for (const options of ['', 'columns: {limit: TimelimitRaw}']) {
    const { jobs, warnings } = read(t, text, options)
    t.deepEqual(jobs, ['1 - 0 1800000 3600000 2 -', '2 - 0 1830000 1800000 1 -'])
    t.regex(warnings, /1 of 2 jobs exceed their time limit/)
  }
  t.notRegex(read(t, text, 'columns: {limit: none}').warnings, /time limit/)
})

test("Batsim's resources are GPUs, unless they are named as nodes", (t) => {
  const text = `job_id,submission_time,requested_number_of_resources,requested_time,starting_time,execution_time,finish_time
1,1.000000,2,-1.000000,3.000000,10.500000,13.500000
2,2.000000,2,60.000000,,,`
  t.deepEqual(read(t, text).jobs, ['1 - 1000 10500 - 1 2'])
  t.deepEqual(read(t, text, 'columns: {nodes: requested_number_of_resources}').jobs, ['1 - 1000 10500 - 2 -'])
})

const SWF = `; Version: 2.2
; Note: fields, separated by spaces
  1  0 5 100  8 -1 -1  8 200 -1 1 3 1 -1 1 -1 -1 -1
  1  0 5  40  8 -1 -1  8 200 -1 2 3 1 -1 1 -1 -1 -1
  2 10 5  50 -1 -1 -1 16  -1 -1 1 4 1 -1 1 -1 -1 -1
  3 20 5  -1  1 -1 -1  1  60 -1 5 4 1 -1 1 -1 -1 -1
  4 30 5  10 64 -1 -1 64  60 -1 1 4 1 -1 1 -1 -1 -1
  5 40 5   0  1 -1 -1  1  60 -1 0 9 1 -1 1 -1 -1 -1
`

test('the Standard Workload Format is read, also compressed or under another name', (t) => {
  for (const [file, content] of [
    ['log.swf.gz', gzipSync(SWF)],
    ['log.txt', SWF]
  ] as const) {
    const { jobs, warnings } = read(t, content, '', file)
    t.deepEqual(jobs, ['1 3 0 100000 200000 1 8', '2 4 10000 50000 - 4 4', '5 9 40000 1 60000 1 1'])
    t.regex(warnings, /1 without a duration, 1 too large/)
    t.regex(warnings, /3 users share 2 requesters/)
  }
})

test('units, clock times, decimal commas and named columns are understood', (t) => {
  const text = '\uFEFFwhen_min;Run time (h);Timelimit;gpu\r\n1,5;0,5;1-02:00:00;V100\r\n2;1;UNLIMITED;T4\r\n'
  t.deepEqual(read(t, text, 'columns: {arrival: when_min, gpus: none}').jobs, [
    '2 - 90000 1800000 93600000 - -',
    '3 - 120000 3600000 - - -'
  ])
})

for (const [text, key] of [
  ['submit,duration_s\n02/03/2026,1', 'dates'],
  ['submit,duration_s\n15/03/2026,1\n03/15/2026,1', 'dates'],
  ['submit,duration_s\n15.03.26,1', 'dates'],
  ['arrival_s,duration_s\n1,"3,600"', 'decimal'],
  ['arrival_s;duration_s\n1;3.600', 'decimal']
] as const)
  test(`${JSON.stringify(text)} is ambiguous without the key ${key}`, (t) => {
    const { message, hint } = t.throws(() => read(t, text), { instanceOf: UsageError })
    t.regex(message, /line 2, column/)
    t.true(hint.includes(`workload.jobs.trace.${key}`))
  })

for (const [text, message] of [
  ['submit,duration_s\n30 Feb 2026,1', /'30 Feb 2026' is not accepted/],
  ['submit,duration_s\n2 Mar 2026 10:00 CET,1', /CET' is not accepted/],
  ['JobID     Submit\n----- ----------\n1     2026-03-0+', /fixed width/],
  ['arrival_s,duration_s\n1,soon', /line 2, column duration_s: 'soon'/],
  ['arrival_s,duration_s\n1,2,5', /line 2: it has 3 columns instead of 2/],
  ['arrival_s,duration_s,gpus\n1,2', /line 2: it has 2 columns instead of 3/],
  ['arrival_s,duration_s\n1,"3,600"', /thousands/],
  ['when,duration\n1,2', /which of the columns when, duration/],
  ['arrival_s\n1', /no durations/],
  ['1,2\n3,4', /columns have no names/],
  ['arrival_s,duration_s\n9999,2', /no job for this run: 1 after the run/]
] as const)
  test(`a trace is refused with ${message}`, (t) => void t.throws(() => read(t, text), { message }))
