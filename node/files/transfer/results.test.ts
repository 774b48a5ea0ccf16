import { createHash, randomBytes } from 'node:crypto'
import { mkdir, mkdtemp, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { Effect } from '../../../protocol/effects.ts'
import type { Report } from '../../../protocol/inputs.ts'
import type { Blob } from '../../../protocol/messages/messages.ts'
import { rawTar, writeArchive } from '../archive/_tar.ts'
import { packDirectory } from '../archive/pack.ts'
import { WholeFile } from '../blob/chunker.ts'
import { fetchFile } from '../blob/single-file/fetch-file.ts'
import { LocalSource } from '../blob/source.ts'
import { systemClock } from '../../core/clock.ts'
import { openStore } from '../../core/store/store.ts'
import { BlobStore } from './blobs.ts'
import type { TransferClient } from './client.ts'
import { Collector } from './collector.ts'
import { TransferError, TransferErrorCode } from './errors.ts'
import { JobFiles } from './job-files.ts'
import { ResultHolder } from './result-holder.ts'
import { resultOwner } from './output-fetcher.ts'
import { unpackToNewFolder } from './output-folder.ts'
import { digestOfFile } from '../../core/disk/file-bytes.ts'
import { gapLine } from '../../core/text/log-gap.ts'

const JOB = 'j-0123456789abcdef'
const OWNER = `${JOB}/1`

/** A node's store, and a client that delivers what `offer` was given. */
async function setUp(t: ExecutionContext) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-results-'))
  const store = await openStore({ dir })
  t.teardown(async () => {
    await store.close()
    await rm(dir, { recursive: true })
  })
  const blobs = new BlobStore(join(dir, 'blobs'), store.blobs)
  await blobs.open(0)
  const files = new JobFiles(join(dir, 'jobs'), store.jobs)
  const offered = new Map<string, Buffer>()
  const events: string[] = []
  const reports: Array<(report: Report) => void> = []
  const client = {
    fetchBlob: async ({ blob }: { blob: Blob }, _: string[], file: string) => {
      await new Promise((resolve) => setImmediate(resolve))
      const content = offered.get(blob.sha256)
      if (content === undefined)
        return await rm(file, { force: true }).then(() => Promise.reject(new Error('wrong bytes')))
      await writeFile(file, content)
    }
  } as unknown as TransferClient
  const offer = (content: Buffer): Blob => {
    const sha256 = createHash('sha256').update(content).digest('hex')
    offered.set(sha256, content)
    return { sha256, sizeBytes: content.length }
  }
  const parts = {
    client,
    blobs,
    files,
    clock: systemClock,
    maxBytes: () => 1e9,
    emit: ({ event }: { event: string }) => void events.push(event),
    report: (report: Report) => reports.shift()?.(report)
  }
  /** Resolves with the next report. */
  const reported = (): Promise<Report> => new Promise((resolve) => reports.push(resolve))
  return { dir, store, blobs, files, offer, events, parts, reported }
}

test('an output that several members share is fetched once and kept for all', async (t) => {
  const { offer, parts, reported, blobs } = await setUp(t)
  const blob = offer(Buffer.from('the same weights'))
  const outputs = ['one', 'two', 'three'].map((name) => ({ peer: name, name, blob }))
  const report = reported()
  new ResultHolder(parts).keep({ type: 'keepOutputs', job: JOB, attempt: 1, outputs, from: [] } as unknown as Extract<
    Effect,
    { type: 'keepOutputs' }
  >)
  t.like(await report, { type: 'kept', missing: [] })
  t.is(await readFile(blobs.path(blob.sha256), 'utf8'), 'the same weights')
})

test('a large output stays with its own member, where the requester fetches it', async (t) => {
  const { parts, reported, events } = await setUp(t)
  const blob = { sha256: 'a'.repeat(64), sizeBytes: 12e9 }
  const report = reported()
  const outputs = [{ peer: 'b', name: 'b', blob }]
  const effect = {
    type: 'keepOutputs',
    job: JOB,
    attempt: 1,
    outputs,
    from: [],
    requester: 'a',
    log: undefined
  } as const
  new ResultHolder(parts).keep(effect as unknown as Extract<Effect, { type: 'keepOutputs' }>)
  t.like(await report, { type: 'kept', missing: ['b'] })
  t.deepEqual(events, [], 'nothing was tried')
})

test('a result without room here is not given up, and fills no disk', async (t) => {
  const { parts, reported, files, dir } = await setUp(t)
  const blob = { sha256: 'a'.repeat(64), sizeBytes: 1e17 }
  await files.create({ job: JOB, output: join(dir, 'out'), archive: blob, files: 1, logAttempt: 1, unpacked: [] }, {})
  const report = reported()
  const log = { sha256: '', sizeBytes: 0 }
  const effect = {
    type: 'fetchResult',
    job: JOB,
    attempt: 1,
    log,
    holders: [],
    outputs: [{ peer: 'b', name: 'b', blob }]
  }
  new Collector({ ...parts, maxBytes: () => 1e18 }).fetch(effect as unknown as Extract<Effect, { type: 'fetchResult' }>)
  t.like(await report, { missing: [{ peer: 'b' }], isFinal: false })
  t.regex(files.get(JOB)?.unpacked[0]?.reason ?? '', /do not fit on the disk of .*: free some space/)
})

/** Downloads an archive of these files, with a limit of 1 MiB. */
async function fetchWithSmallLimit(t: ExecutionContext, contents: Record<string, string>) {
  const { parts, reported, files, dir, offer } = await setUp(t)
  const tar = rawTar(Object.entries(contents).map(([path, content]) => ({ path, content })))
  const blob = offer(await readFile(writeArchive(join(dir, 'archive'), tar)))
  t.true(blob.sizeBytes < 2 ** 20, 'the archive itself is within the limit')
  await files.create({ job: JOB, output: join(dir, 'out'), archive: blob, files: 1, logAttempt: 1, unpacked: [] }, {})
  const report = reported()
  const outputs = [{ peer: 'b', name: 'b', blob }]
  const effect = { type: 'fetchResult', job: JOB, attempt: 1, log: { sha256: '', sizeBytes: 0 }, holders: [], outputs }
  new Collector({ ...parts, maxBytes: () => 2 ** 20 }).fetch(
    effect as unknown as Extract<Effect, { type: 'fetchResult' }>
  )
  await report
  return files.get(JOB)?.unpacked[0]
}

test('a result that unpacks to more than the limit is refused, however small its archive is', async (t) => {
  const output = await fetchWithSmallLimit(t, { 'table.csv': 'a,b\n'.repeat(2 ** 21) })
  t.like(output, { missing: true, folder: '' })
  t.regex(output?.reason ?? '', /more than .*; --max-result allows 1(\.0)? MiB here$/)
})

test('a result that fills the limit arrives with its note on what did not fit', async (t) => {
  const note = 'part.csv: it does not fit\n'.repeat(1000)
  const output = await fetchWithSmallLimit(t, { 'table.csv': 'a,b\n'.repeat(2 ** 18), 'swarm-left-behind.txt': note })
  t.like(output, { missing: false })
})

/** The result's log.txt, if the first downloads of the log fail. */
async function logAfterFailures(t: ExecutionContext, failures: number, streamed = 'before\n'): Promise<string> {
  const { parts, reported, files, dir, offer } = await setUp(t)
  const blob = offer(await readFile(writeArchive(join(dir, 'archive'), rawTar([{ path: 'model.pt', content: 'w' }]))))
  await files.create({ job: JOB, output: join(dir, 'out'), archive: blob, files: 1, logAttempt: 1, unpacked: [] }, {})
  await writeFile(files.logFile(JOB), streamed)
  const log = offer(Buffer.from('before\nmeanwhile\n'))
  let requests = 0
  const fetchBlob: TransferClient['fetchBlob'] = async (...args) => {
    if (args[0].blob === log && requests++ < failures)
      throw new TransferError(TransferErrorCode.unreachable, 'no route')
    await parts.client.fetchBlob(...args)
  }
  const report = reported()
  const outputs = [{ peer: 'b', name: 'b', blob }]
  const collector = new Collector({ ...parts, client: { fetchBlob } as TransferClient })
  collector.fetch({ type: 'fetchResult', job: JOB, attempt: 1, log, holders: ['b'], outputs })
  t.like(await report, { isFinal: true })
  return await readFile(join(dir, 'out', 'log.txt'), 'utf8')
}

test('the log is whole if the link comes back between the log and the outputs', async (t) => {
  t.is(await logAfterFailures(t, 1), 'before\nmeanwhile\n')
})

test('a log that was streamed whole needs no download, unless its bytes differ', async (t) => {
  t.is(await logAfterFailures(t, Infinity, 'before\nmeanwhile\n'), 'before\nmeanwhile\n')
  t.is(await logAfterFailures(t, 0, 'before\nMEANWHILE\n'), 'before\nmeanwhile\n')
})

test('a log whose end cannot be downloaded says so', async (t) => {
  t.regex(await logAfterFailures(t, Infinity), /^before\n\n.*could not be downloaded/)
})

/** Fetches a result with one valid output, and a log that is valid or not. */
async function collect(t: ExecutionContext, log: Blob | 'wrong', output: (dir: string) => Promise<string>) {
  const world = await setUp(t)
  const { dir, files, offer, parts, reported } = world
  await mkdir(join(dir, 'made'))
  await writeFile(join(dir, 'made', 'model.pt'), 'weights')
  const blob = offer(await readFile((await packDirectory(join(dir, 'made'), { into: join(dir, 'packed') })).file))
  const record = { job: JOB, output: await output(dir), archive: blob, files: 1, logAttempt: 1, unpacked: [] }
  await files.create(record, {})
  await writeFile(files.logFile(JOB), 'followed live\n')
  const report = reported()
  new Collector(parts).fetch({
    type: 'fetchResult',
    job: JOB,
    attempt: 1,
    log: log === 'wrong' ? { sha256: 'f'.repeat(64), sizeBytes: 2_000_000 } : log,
    holders: ['driver'],
    outputs: [{ peer: 'honest', name: 'honest', blob }]
  } as unknown as Extract<Effect, { type: 'fetchResult' }>)
  return { ...world, blob, record, report: await report }
}

test('a log that fails its check costs no output, and what was followed live stays', async (t) => {
  const { report, record, events } = await collect(t, 'wrong', async (dir) => join(dir, 'result'))
  t.like(report, { type: 'resultFetched', missing: [] })
  t.is(await readFile(join(record.output, 'honest', 'model.pt'), 'utf8'), 'weights')
  t.is(await readFile(join(record.output, 'log.txt'), 'utf8'), 'followed live\n')
  t.deepEqual(events, ['transfer:failed'])
})

test('a lead that is lost is not asked for its log any more once the job has ended', async (t) => {
  const { files, parts } = await setUp(t)
  const archive = { sha256: '', sizeBytes: 0 }
  await files.create({ job: JOB, output: '', archive, files: 1, logAttempt: 1, unpacked: [] }, {})
  let asked = 0
  const client = {
    followLog: () => {
      if (++asked === 2) files.log(JOB).complete()
      throw new Error('cannot be reached')
    }
  } as unknown as TransferClient
  await new Collector({ ...parts, client }).follow({ type: 'followLogs', job: JOB, attempt: 1, from: 'lead' })
  t.is(asked, 2)
})

test('a follower resumes after a gap, also in a later attempt', async (t) => {
  const { files, parts } = await setUp(t)
  const archive = { sha256: '', sizeBytes: 0 }
  await files.create({ job: JOB, output: '', archive, files: 1, logAttempt: 1, unpacked: [] }, {})
  await writeFile(files.logFile(JOB), 'old\n')
  const followLog: TransferClient['followLog'] = async function* (_lead, _job, _attempt, offset) {
    if (offset > 0) return yield Buffer.from(` from ${offset}`)
    yield* ['one', gapLine(3, 5000), 'two'].map((text) => Buffer.from(text))
    throw new Error('cut')
  }
  const client = { followLog } as TransferClient
  await new Collector({ ...parts, client }).follow({ type: 'followLogs', job: JOB, attempt: 2, from: 'lead' })
  files.log(JOB).complete()
  t.is((await Array.fromAsync(files.log(JOB).read(0))).join(''), `old\none${gapLine(7, 5004)}two from 5003`)
})

test('a log overwrites no file of the user, and keeps its name when it is fetched again', async (t) => {
  const { record, files, parts, reported } = await collect(t, { sha256: '', sizeBytes: 0 }, async (dir) => {
    await mkdir(join(dir, 'result'))
    await writeFile(join(dir, 'result', 'log.txt'), 'notes of the user')
    return join(dir, 'result')
  })
  t.is(files.get(JOB)?.logName, 'log-2.txt')
  await writeFile(files.logFile(JOB), 'all of it\n')
  const again = reported()
  const effect = {
    type: 'fetchResult',
    job: JOB,
    attempt: 1,
    log: { sha256: '', sizeBytes: 0 },
    holders: [],
    outputs: []
  }
  new Collector(parts).fetch(effect as unknown as Extract<Effect, { type: 'fetchResult' }>)
  await again
  t.is(await readFile(join(record.output, 'log.txt'), 'utf8'), 'notes of the user')
  t.is(await readFile(join(record.output, 'log-2.txt'), 'utf8'), 'all of it\n')
  t.deepEqual((await readdir(record.output)).sort(), ['honest-2', 'log-2.txt', 'log.txt'])
})

test('while a file is still missing, a log that is in its place is not written again', async (t) => {
  const { dir, files, offer, parts, reported } = await setUp(t)
  const output = join(dir, 'result')
  await files.create({ job: JOB, output, archive: offer(Buffer.from('')), files: 1, logAttempt: 1, unpacked: [] }, {})
  await writeFile(files.logFile(JOB), '')
  const client = {
    fetchBlob: async (request: { blob: Blob }, from: string[], file: string) => {
      if (request.blob.sizeBytes === 1) throw new TransferError(TransferErrorCode.unreachable, 'its node is away')
      return await parts.client.fetchBlob(request as never, from as never, file, undefined as never)
    }
  } as unknown as TransferClient
  const collector = new Collector({ ...parts, client })
  const away = { peer: 'away', name: 'away', blob: { sha256: 'a'.repeat(64), sizeBytes: 1 } }
  const log = offer(Buffer.from('from the program\n'))
  const effect = { type: 'fetchResult' as const, job: JOB, attempt: 1, holders: ['lead'], outputs: [away], log }
  for (const text of ['from the program\n', 'notes of the user']) {
    const report = reported()
    collector.fetch(effect)
    t.like(await report, { type: 'resultFetched', missing: [away], isFinal: false })
    t.is(await readFile(join(output, 'log.txt'), 'utf8'), text)
    await writeFile(join(output, 'log.txt'), 'notes of the user')
  }
})

test('the log and the folders of a result have one number, whichever of an earlier result was deleted', async (t) => {
  const namesAfter = async (...before: string[]): Promise<string[]> => {
    const { record } = await collect(t, { sha256: '', sizeBytes: 0 }, async (dir) => {
      for (const name of before) await mkdir(join(dir, 'result', name), { recursive: true })
      return join(dir, 'result')
    })
    return (await readdir(record.output)).filter((name) => !before.includes(name)).sort()
  }
  t.deepEqual(await namesAfter(), ['honest', 'log.txt'])
  t.deepEqual(await namesAfter('honest'), ['honest-2', 'log-2.txt'])
  t.deepEqual(await namesAfter('honest', 'log-2.txt'), ['honest-3', 'log-3.txt'])
})

test('the trailer of an archive names files outside of the result, and a malformed one is ignored', async (t) => {
  const { dir } = await setUp(t)
  const unpack = async (trailer: string) => {
    const archive = writeArchive(
      join(dir, 'archive'),
      Buffer.concat([rawTar([{ path: 'fine' }]), Buffer.from(trailer)])
    )
    return await unpackToNewFolder(archive, join(dir, 'out'), 'alice')
  }
  const writtenOutside = [{ path: '~/logs', files: 2, sizeBytes: 7 }]
  t.like(await unpack(JSON.stringify({ writtenOutside })), { reason: '', writtenOutside })
  for (const trailer of ['', '\0\0', '{"writtenOutside":[{"path":3}]}', 'x'.repeat(2_000_000)])
    t.false('writtenOutside' in (await unpack(trailer)))
})

test('what is left out on either side is named in the reason', async (t) => {
  const { dir } = await setUp(t)
  const unpack = async (parts: Parameters<typeof rawTar>[0]): Promise<string> =>
    (await unpackToNewFolder(writeArchive(join(dir, 'archive'), rawTar(parts)), join(dir, 'out'), 'alice')).reason
  t.is(await unpack([{ path: 'fine' }]), '')
  t.is(
    await unpack([
      { path: 'up', type: '2', target: '../..' },
      { path: 'swarm-left-out.txt', content: 'sock: neither a file, a folder nor a link\n' },
      { path: 'swarm-lost.txt', content: 'large.bin: too large\n' }
    ]),
    'large.bin: too large; sock: neither a file, a folder nor a link; "up": it points outside, to ../..'
  )
  const many = Array.from({ length: 12 }, (_, index) => ({ path: `${index}`, type: '6' }))
  const reason = await unpack([...many, { path: 'swarm-left-out.txt/', type: '5' }])
  t.regex(reason, /^"0": it is a named pipe; .*"9": .*; swarm-lost\.txt and swarm-left-out\.txt name all 12$/)
})

test('a result whose notes are links or very long is unpacked as it is', async (t) => {
  const { dir } = await setUp(t)
  const parts = [
    { path: 'model', content: 'weights' },
    { path: 'swarm-left-out.txt', type: '2', target: 'model' },
    { path: 'swarm-lost.txt', content: 'a\n'.repeat(2 ** 20) },
    { path: 'pipe', type: '6' }
  ]
  const { folder, reason } = await unpackToNewFolder(writeArchive(join(dir, 'archive'), rawTar(parts)), dir, 'alice')
  t.is(await readFile(join(folder, 'model'), 'utf8'), 'weights')
  t.regex(reason, /^a; a; .* name all 524289$/)
})

test('outputs are kept even if the folder for the result cannot be created', async (t) => {
  const { report, blobs, blob } = await collect(t, { sha256: '', sizeBytes: 0 }, async (dir) => {
    await writeFile(join(dir, 'file'), '')
    return join(dir, 'file', 'result')
  })
  t.is((report as { missing: unknown[] }).missing.length, 1)
  t.is(blobs.sizeOf(blob.sha256, resultOwner(JOB)), blob.sizeBytes)
})

test('a node that was killed while fetching does not unpack finished outputs again', async (t) => {
  const { dir, store, files, offer, parts, reported } = await setUp(t)
  await mkdir(join(dir, 'made'))
  const blob = offer(await readFile((await packDirectory(join(dir, 'made'), { into: join(dir, 'packed') })).file))
  const slow = { sha256: 'e'.repeat(64), sizeBytes: 9 }
  await files.create(
    { job: JOB, output: join(dir, 'result'), archive: blob, files: 1, logAttempt: 1, unpacked: [] },
    {}
  )
  const coming = Promise.withResolvers<never>()
  const client = {
    fetchBlob: async (request: { blob: Blob }, holders: string[], file: string, signal: AbortSignal) =>
      request.blob === slow
        ? await coming.promise
        : await parts.client.fetchBlob(request as never, holders, file, signal)
  } as unknown as TransferClient
  const outputs = [
    { peer: 'quick', name: 'quick', blob },
    { peer: 'slow', name: 'slow', blob: slow }
  ]
  const log = { sha256: '', sizeBytes: 0 }
  const effect = { type: 'fetchResult' as const, job: JOB, attempt: 1, log, holders: ['quick'], outputs }
  new Collector({ ...parts, client }).fetch(effect)
  while (files.get(JOB)?.unpacked.length === 0) await new Promise((resolve) => setImmediate(resolve))
  const blobs = new BlobStore(join(dir, 'blobs'), store.blobs)
  await blobs.open(0)
  const report = reported()
  new Collector({ ...parts, blobs }).fetch(effect)
  t.like(await report, { type: 'resultFetched', missing: [{ peer: 'slow' }], isFinal: true })
  t.deepEqual((await readdir(join(dir, 'result'))).toSorted(), ['log.txt', 'quick'])
})

test('a file that lost its bytes in a power cut is fetched again', async (t) => {
  const { dir, store, blobs, offer } = await setUp(t)
  const blob = offer(Buffer.from('weights'))
  await writeFile(join(dir, 'new'), 'weights')
  await blobs.adopt(join(dir, 'new'), blob, OWNER, 0)
  const again = new BlobStore(blobs.dir, store.blobs)
  await again.open(0)
  t.is(again.sizeOf(blob.sha256, OWNER), 7)
  await truncate(blobs.path(blob.sha256), 0)
  const after = new BlobStore(blobs.dir, store.blobs)
  await after.open(0)
  t.is(after.sizeOf(blob.sha256, OWNER), undefined)
  await after.obtain(blob, OWNER, 0, async (part) => await writeFile(part, 'weights'))
  t.is(await digestOfFile(after.path(blob.sha256)), blob.sha256)
})

test('a file stays if its last owner drops it while the next one adds it', async (t) => {
  const { dir, blobs, offer } = await setUp(t)
  const blob = offer(Buffer.from('archive'))
  await writeFile(join(dir, 'first'), 'archive')
  await blobs.adopt(join(dir, 'first'), blob, 'trial-1', 0)
  for (let trial = 2; trial < 12; trial++) {
    await writeFile(join(dir, 'next'), 'archive')
    await Promise.all([blobs.adopt(join(dir, 'next'), blob, `trial-${trial}`, 0), blobs.disown(`trial-${trial - 1}`)])
    t.is(await readFile(blobs.path(blob.sha256), 'utf8'), 'archive')
  }
})

test('results that are unpacked into one folder at the same time are all complete', async (t) => {
  const { dir } = await setUp(t)
  await mkdir(join(dir, 'made'))
  for (let file = 0; file < 100; file++) await writeFile(join(dir, 'made', `${file}`), 'x')
  const { file } = await packDirectory(join(dir, 'made'), { into: join(dir, 'packed') })
  const results = await Promise.all([1, 2, 3].map(async () => await unpackToNewFolder(file, join(dir, 'out'), 'alice')))
  t.deepEqual(results.map(({ folder }) => basename(folder)).toSorted(), ['alice', 'alice-2', 'alice-3'])
  for (const { folder } of results) t.is((await readdir(folder)).length, 100)
})

test('the log of a job without a result is copied, and a late result adds no second one', async (t) => {
  const { parts, reported, files, dir } = await setUp(t)
  const output = join(dir, 'out')
  const log = { sha256: '', sizeBytes: 0 }
  await files.create({ job: JOB, output, archive: log, files: 1, logAttempt: 1, unpacked: [] }, {})
  await writeFile(files.logFile(JOB), 'step 1\n')
  const collector = new Collector(parts)
  const copied = collector.copyLog(JOB, [{ peer: 'b', name: 'b' }])
  const report = reported()
  collector.fetch({ type: 'fetchResult', job: JOB, attempt: 1, log, holders: [], outputs: [] })
  await Promise.all([copied, report])
  t.deepEqual(await readdir(output), ['log.txt'])
  t.is(await readFile(join(output, 'log.txt'), 'utf8'), 'step 1\n')
})

test('the backups of one moment stay until every member has returned its own files', async (t) => {
  const { parts, reported, files, dir, offer } = await setUp(t)
  const members = ['a', 'b', 'c'].map((name) => ({ peer: name, name }))
  const outputs = await Promise.all(
    members.map(async (member) => {
      const archive = writeArchive(join(dir, member.name), rawTar([{ path: member.name, content: 'newer' }]))
      return { ...member, blob: offer(await readFile(archive)) }
    })
  )
  const unpacked = members.map((member) => ({
    ...member,
    folder: 'backup',
    sha256: '',
    sizeBytes: 1,
    missing: false,
    reason: 'old'
  }))
  const none = { sha256: '', sizeBytes: 0 }
  await files.create({ job: JOB, output: join(dir, 'out'), archive: none, files: 1, logAttempt: 1, unpacked }, {})
  const collector = new Collector(parts)
  const foldersWith = async (returned: number): Promise<string[] | undefined> => {
    const report = reported()
    const fetched = outputs.slice(0, returned)
    collector.fetch({ type: 'fetchResult', job: JOB, attempt: 1, log: none, holders: [], outputs: fetched })
    await report
    return files.get(JOB)?.unpacked.map(({ folder }) => basename(folder))
  }
  for (const returned of [1, 2]) t.deepEqual(await foldersWith(returned), ['backup', 'backup', 'backup'])
  t.is(files.get(JOB)?.unpacked[0]?.reason, `old; its newer files are in ${join(dir, 'out', 'a')}`)
  t.deepEqual(await foldersWith(3), ['a', 'b', 'c'])
})

test('the late files of a job that was retried stay out of the folder of the retry', async (t) => {
  const { parts, reported, files, dir, offer } = await setUp(t)
  const blob = offer(await readFile(writeArchive(join(dir, 'archive'), rawTar([{ path: 'rows', content: 'half' }]))))
  const output = join(dir, 'step')
  await mkdir(output)
  await files.create({ job: JOB, output, archive: blob, files: 1, logAttempt: 1, unpacked: [] }, {})
  const collector = new Collector({ ...parts, isReplaced: () => true })
  const outputs = [{ peer: 'b', name: 'b', blob }]
  for (let round = 1; round <= 2; round++) {
    const report = reported()
    collector.fetch({
      type: 'fetchResult',
      job: JOB,
      attempt: 1,
      log: { sha256: '', sizeBytes: 0 },
      holders: [],
      outputs
    })
    await report
    t.is(files.get(JOB)?.output, `${output}-lost-${JOB}`)
  }
  t.deepEqual(await readdir(output), [])
  t.is(await readFile(`${output}-lost-${JOB}/b/rows`, 'utf8'), 'half')
})

for (const keepsArchives of [true, false])
  test(`a result is unpacked once, and only if it is verified, if archives are ${keepsArchives ? '' : 'not '}kept`, async (t) => {
    const { parts, reported, files, dir, blobs } = await setUp(t)
    const content = randomBytes(5_000_000)
    const right = writeArchive(join(dir, 'right'), rawTar([{ path: 'model.pt', content }]))
    const wrong = writeArchive(join(dir, 'wrong'), rawTar([{ path: 'model.pt', content: randomBytes(content.length) }]))
    const blob = { sha256: await digestOfFile(right), sizeBytes: (await stat(right)).size }
    const output = join(dir, 'out')
    await files.create({ job: JOB, output, archive: blob, files: 1, logAttempt: 1, unpacked: [] }, {})
    const collect = async (served: string): Promise<Report> => {
      const sources = [new LocalSource('b', async () => new WholeFile(served, blob), true)]
      const fetchBlob: TransferClient['fetchBlob'] = async (_, __, file, signal, listeners) =>
        await fetchFile({ blob, sources, file, signal, read: listeners?.read })
      const report = reported()
      const outputs = [{ peer: 'b', name: 'b', blob }]
      const log = { sha256: '', sizeBytes: 0 }
      const collector = new Collector({ ...parts, keepsArchives, client: { fetchBlob } as TransferClient })
      collector.fetch({ type: 'fetchResult', job: JOB, attempt: 1, log, holders: [], outputs })
      return await report
    }
    t.like(await collect(wrong), { missing: [{ peer: 'b' }] })
    t.false((await readdir(output)).some((name) => name.includes('b')))
    t.like(await collect(right), { missing: [], isFinal: true })
    t.true((await readFile(join(output, 'b', 'model.pt'))).equals(content))
    t.false((await readdir(output)).includes('b-2'))
    t.deepEqual(await readdir(blobs.dir), keepsArchives ? [blob.sha256] : [])
  })

test('a result is downloaded whole if it cannot be rebuilt from the backup', async (t) => {
  const { parts, reported, files, dir, offer } = await setUp(t)
  const blob = offer(await readFile(writeArchive(join(dir, 'archive'), rawTar([{ path: 'model.pt', content: 'w' }]))))
  await files.create({ job: JOB, output: join(dir, 'out'), archive: blob, files: 1, logAttempt: 1, unpacked: [] }, {})
  const report = reported()
  const outputs = [{ peer: 'b', name: 'b', blob }]
  new Collector({
    ...parts,
    rolesOf: () => ({ holder: 'b', lead: 'b' }),
    remainders: { rebuild: async ({ download }) => (await download({ sha256: 'f'.repeat(64), sizeBytes: 1 })) as never }
  }).fetch({ type: 'fetchResult', job: JOB, attempt: 1, log: { sha256: '', sizeBytes: 0 }, holders: [], outputs })
  t.like(await report, { missing: [], isFinal: true })
  t.is(await readFile(join(dir, 'out', 'b', 'model.pt'), 'utf8'), 'w')
})
