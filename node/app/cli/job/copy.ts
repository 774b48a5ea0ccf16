/** `swarm job copy JOB:PATH HERE` and `swarm job copy HERE JOB:PATH`: copies files from or to a running job. */
import { resolve } from 'node:path'
import type { Duplex } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { Inside } from '../../../lease/sandbox/spec.ts'
import { attach } from '../../http/attach-client.ts'
import { rankQuery } from '../attach/rank.ts'
import type { Invocation } from '../../command/command.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { bytes, count } from '../../format/units.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import { printJson } from '../../terminal/output.ts'
import { createSteps } from '../../format/steps.ts'
import { type Copied, download } from '../copy/download.ts'
import { isLost, type StartSending } from '../copy/incoming.ts'
import { copyName, type CopyPlaces, parsePlaces, uploadName } from '../copy/places.ts'
import { type RemoteProgram, runRemotely } from '../copy/remote-program.ts'
import { COMPLETE, openUpload } from '../copy/upload.ts'
import { answer } from '../../http/client.ts'

/** Where the program for copies is in every sandbox. */
const PROGRAM = `${Inside.swarm}/_swarm_attach/files.py`

/** How long a copy from a job tries to connect again after a lost connection. */
const RECONNECT_MS = 60_000
const RETRY_MS = 1000

type ShowProgress = (done: number, total: number) => void

export async function copyFiles(invocation: Invocation<{ rank?: string }>): Promise<number | void> {
  const { flags, args, output } = invocation
  const places = parsePlaces(args[0] ?? '', args[1] ?? '')
  const { socket: api, client, job } = await connectToJob(invocation, places.job)
  if (!places.isDownload) {
    const { rank } = rankQuery(flags.rank)
    const json = { job, path: resolve(places.local), rank: rank === undefined ? undefined : Number(rank) }
    await answer(client.data.admit.$post({ json }))
  }
  using interrupt = listenForInterrupt()
  const { signal } = interrupt
  const steps = createSteps(output.err, Date.now())
  const current: { socket?: Duplex } = {}
  const leave = (): void => void current.socket?.destroy()
  signal.addEventListener('abort', leave)
  const run = async (...argv: string[]): Promise<RemoteProgram> => {
    leave()
    signal.throwIfAborted()
    const { socket } = await attach(api, job, { program: 'shell', ...rankQuery(flags.rank) })
    current.socket = socket
    if (signal.aborted) leave()
    return runRemotely(socket, ['python', '-I', PROGRAM, ...argv])
  }
  const start: StartSending = async (...position) => {
    const send = async (): Promise<RemoteProgram> => await run('send', places.remote, ...position)
    if (position.length === 0) return await send()
    steps.now('connection lost; reconnecting')
    return await retry(send, signal)
  }
  const show: ShowProgress = (done, total) => steps.now(`${bytes(done)} of ${bytes(Math.max(done, total))}`)
  const sending = { isComplete: false }
  try {
    const copied = places.isDownload
      ? await download(start, { ...places, name: copyName(places), onProgress: show })
      : await toJob(places, run, show, sending)
    steps.close()
    const { notes, ...sizes } = copied
    if (output.json) return printJson(output, { job, ...sizes, notes })
    for (const note of notes) output.err.line(plain(note))
    output.err.line(`copied ${count(copied.files, 'file')}, ${bytes(copied.bytes)}`)
  } catch (error) {
    if (!signal.aborted) throw sending.isComplete && isLost(error) ? unknownEnd(error) : error
    output.err.line(
      sending.isComplete
        ? 'stopped; the job received all files and may already have put them in place'
        : 'stopped; nothing was changed'
    )
    return INTERRUPT_EXIT_CODE
  } finally {
    steps.close()
    leave()
  }
}

/** Tries again while the provider cannot be reached. If the job has ended or runs elsewhere, nothing is left to wait for. */
async function retry<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
  const endAt = performance.now() + RECONNECT_MS
  for (;;) {
    try {
      return await work()
    } catch (error) {
      const mayPass = (error as { code?: unknown }).code === 'ERR_NOT_ATTACHED'
      if (!mayPass || signal.aborted || performance.now() > endAt) throw error
      await delay(RETRY_MS, undefined, { signal })
    }
  }
}

/** The connection was lost after the last byte, while the job put the files in place. */
function unknownEnd(cause: unknown): CliError {
  return new CliError(
    ExitCode.lost,
    'ERR_COPY',
    'the connection to the job was lost after everything was sent, so the files are probably in place',
    'check with `swarm job exec`, or repeat the copy, which is safe',
    { cause }
  )
}

/** @param sending becomes complete when the job has what it needs to put the files in place */
async function toJob(
  { remote, local }: CopyPlaces,
  run: (...argv: string[]) => Promise<RemoteProgram>,
  onProgress: ShowProgress,
  sending: { isComplete: boolean }
): Promise<Copied> {
  const { stream, files, bytes: total, notes } = await openUpload(local)
  const { pipes, ended } = await run('receive', remote, uploadName(local))
  const whole = async function* (): AsyncGenerator<Buffer | string> {
    let sent = 0
    for await (const piece of stream) {
      onProgress((sent += piece.length), total)
      yield piece
    }
    sending.isComplete = true
    yield COMPLETE
  }
  pipes.resume()
  // If the program ends early, its reason says more than the broken pipe.
  await Promise.race([pipeline(whole(), pipes, { end: true }), ended])
  await ended
  return { files, bytes: total, notes }
}
