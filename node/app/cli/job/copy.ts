/** `swarm job copy JOB:PATH LOCAL` and `swarm job copy LOCAL JOB:PATH`: copies files from or to a running job. */
import { withSecretQuestion } from '../../connection/secret-question.ts'
import { resolve } from 'node:path'
import type { Duplex } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { SandboxPaths } from '../../../lease/sandbox/spec.ts'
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
import { type CopyResult, download } from '../copy/download.ts'
import { isCopyConnectionLost, type StartSending } from '../copy/incoming.ts'
import { copyName, type CopyPaths, parseCopyPaths, uploadName } from '../copy/places.ts'
import { type RemoteProgram, runRemotely } from '../copy/remote-program.ts'
import { UPLOAD_TRAILER, openUpload } from '../copy/upload.ts'
import { responseJson } from '../../http/client.ts'

/** The path of the copy helper in every sandbox. */
const COPY_HELPER = `${SandboxPaths.swarm}/_swarm_attach/files.py`

/** How long a download keeps trying to reconnect. */
const RECONNECT_MS = 60_000
const RETRY_MS = 1000

type ShowProgress = (done: number, total: number) => void

export async function copyFiles(invocation: Invocation<{ rank?: string }>): Promise<number | void> {
  const { flags, args, output } = invocation
  const paths = parseCopyPaths(args[0] ?? '', args[1] ?? '')
  const { socket: apiSocket, client, job } = await connectToJob(invocation, paths.job)
  if (!paths.isDownload) {
    const { rank } = rankQuery(flags.rank)
    // This fails if a secret or a dataset's `--only` rule forbids sending these files to the job's providers.
    const json = { job, path: resolve(paths.local), rank: rank === undefined ? undefined : Number(rank) }
    await withSecretQuestion(client, { flags: {}, output }, () => responseJson(client.data.admit.$post({ json })))
  }
  using interrupt = listenForInterrupt()
  const { signal } = interrupt
  const steps = createSteps(output.err, Date.now())
  const current: { socket?: Duplex } = {}
  const disconnect = (): void => void current.socket?.destroy()
  signal.addEventListener('abort', disconnect)
  const runHelper = async (...argv: string[]): Promise<RemoteProgram> => {
    disconnect()
    signal.throwIfAborted()
    const { socket } = await attach(apiSocket, job, { program: 'shell', ...rankQuery(flags.rank) })
    current.socket = socket
    if (signal.aborted) disconnect()
    return runRemotely(socket, ['python', '-I', COPY_HELPER, ...argv])
  }
  const start: StartSending = async (...position) => {
    const send = async (): Promise<RemoteProgram> => await runHelper('send', paths.remote, ...position)
    if (position.length === 0) return await send()
    steps.now('connection lost; reconnecting')
    return await retry(send, signal)
  }
  const showProgress: ShowProgress = (done, total) => steps.now(`${bytes(done)} of ${bytes(Math.max(done, total))}`)
  const sending = { isComplete: false }
  try {
    const copied = paths.isDownload
      ? await download(start, { ...paths, name: copyName(paths), onProgress: showProgress })
      : await uploadToJob(paths, runHelper, showProgress, sending)
    steps.close()
    const { notes, ...sizes } = copied
    if (output.json) return printJson(output, { job, ...sizes, notes })
    for (const note of notes) output.err.line(plain(note))
    output.err.line(`copied ${count(copied.files, 'file')}, ${bytes(copied.bytes)}`)
  } catch (error) {
    if (!signal.aborted) throw sending.isComplete && isCopyConnectionLost(error) ? unconfirmedUploadError(error) : error
    output.err.line(
      sending.isComplete
        ? 'stopped; the job received all files and may already have put them in place'
        : 'stopped; nothing was changed'
    )
    return INTERRUPT_EXIT_CODE
  } finally {
    steps.close()
    disconnect()
  }
}

/** Retries while the provider is unreachable. Other errors, such as a job that has ended or moved, are final. */
async function retry<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
  const endAt = performance.now() + RECONNECT_MS
  for (;;) {
    try {
      return await work()
    } catch (error) {
      const isTransient = (error as { code?: unknown }).code === 'ERR_NOT_ATTACHED'
      if (!isTransient || signal.aborted || performance.now() > endAt) throw error
      await delay(RETRY_MS, undefined, { signal })
    }
  }
}

/** The error for a connection lost after the last byte was sent, while the job was moving the files into place. */
function unconfirmedUploadError(cause: unknown): CliError {
  return new CliError(
    ExitCode.lost,
    'ERR_COPY',
    'the connection to the job was lost after everything was sent, so the files are probably in place',
    'check with `swarm job exec`, or repeat the copy, which is safe',
    { cause }
  )
}

/** @param sending its `isComplete` is set once everything has been sent, so the job can move the files into place */
async function uploadToJob(
  { remote, local }: CopyPaths,
  runHelper: (...argv: string[]) => Promise<RemoteProgram>,
  onProgress: ShowProgress,
  sending: { isComplete: boolean }
): Promise<CopyResult> {
  const { stream, files, bytes: total, notes } = await openUpload(local)
  const { pipes, ended } = await runHelper('receive', remote, uploadName(local))
  const chunksWithTrailer = async function* (): AsyncGenerator<Buffer | string> {
    let sent = 0
    for await (const chunk of stream) {
      onProgress((sent += chunk.length), total)
      yield chunk
    }
    sending.isComplete = true
    yield UPLOAD_TRAILER
  }
  pipes.resume()
  // If the helper exits early, its error is more useful than the broken pipe.
  await Promise.race([pipeline(chunksWithTrailer(), pipes, { end: true }), ended])
  await ended
  return { files, bytes: total, notes }
}
