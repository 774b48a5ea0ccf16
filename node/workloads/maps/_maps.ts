/** Maps of a fake node, whose jobs run the real worker on this machine, without a sandbox. */
import { spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type RequestListener, request } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { ExecutionContext } from 'ava'
import { freePort } from '../../core/_free-port.ts'
import { unpackArchive } from '../../files/archive/unpack.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import { FakeNode } from '../base/_fake-node.ts'
import { Maps, type MapsOptions, type MapSubmission } from './maps.ts'
import type { MapView } from './setup.ts'
import { MapState } from './state.ts'

const PACKAGE = fileURLToPath(new URL('../../python', import.meta.url))
/**
 * Copies the program with the exact times of its files, and starts it in the copy. Ends it also if this process is killed. Shell
 * starts programs quicker than this large process does.
 */
const START = 'cp -a "$0" "$1"; cd "$1"; shift; "$@" < /dev/null & read _; kill -9 $!'
/** Each provider costs the start of a worker, and two of them show all that more would. */
const PROVIDERS = 2
export const needs = { termMs: 60 * 86_400_000, nodes: 1, maxPriceMicroPerGpuHour: 0 }

export interface Stage {
  node: FakeNode
  maps: Maps
  /** The folder of the program, in which commands are entered. */
  dir: string
  output: string
  /** Opens the maps again, as after a restart of the node. */
  open: () => Maps
  write: (files: Record<string, string>) => void
  begin: (inputs: string[], command: string[], more?: Partial<MapSubmission>) => Promise<MapView>
  /** Resolves with the first view of the map `test` for which this is true. */
  until: (isSo: (view: MapView) => boolean) => Promise<MapView>
  ended: () => Promise<MapView>
}

/** @param strangers answer instead of the workers of the first jobs */
export function setUp(t: ExecutionContext, ...strangers: RequestListener[]): Stage {
  const top = mkdtempSync(join(tmpdir(), 'swarm-maps-'))
  const dir = join(top, 'program')
  const dataDir = join(top, 'data')
  const output = join(top, 'results')
  mkdirSync(dir)
  const ended = new AbortController()
  const node = new FakeNode(
    (job, submission) =>
      strangers[Number(job.slice('j-'.length)) - 1] ??
      proxyTo(async () => await startWorker(join(top, job), submission, ended.signal))
  )
  node.room = PROVIDERS
  t.teardown(() => {
    node.close()
    ended.abort()
    rmSync(top, { recursive: true, force: true, maxRetries: 5 })
  })
  const open = (): Maps => {
    const maps = new Maps({
      node: Object.assign(node, { peers: () => [], foundWrong: () => {} }) as unknown as MapsOptions['node'],
      dataDir,
      maxArchiveBytes: () => 10_000_000
    })
    t.teardown(async () => await maps.close())
    return maps
  }
  const stage: Stage = {
    node,
    dir,
    output,
    open,
    maps: open(),
    write(files) {
      for (const [name, text] of Object.entries(files)) {
        mkdirSync(dirname(join(dir, name)), { recursive: true })
        writeFileSync(join(dir, name), text, { mode: 0o755 })
      }
    },
    async begin(inputs, command, more = {}) {
      const job = { needs, command } as unknown as MapSubmission['job']
      return await stage.maps.begin({ name: 'test', job, inputs, dir, from: dir, env: {}, output, ...more })
    },
    async until(isSo) {
      const signal = new AbortController().signal
      for (let view = await stage.maps.view('test'); ; view = await stage.maps.wait('test', view.version, signal))
        if (isSo(view)) return view
        else if (view.state !== MapState.running) throw new Error(`it has ended before: ${JSON.stringify(view)}`)
    },
    ended: async () => await stage.until(({ state }) => state !== MapState.running)
  }
  return stage
}

/**
 * Does what a provider does: unpacks the program, and starts the command of the job in its folder.
 * @param ended ends the worker. If a test ends while the program is unpacked, no worker starts.
 */
async function startWorker(dir: string, { source, env, command }: JobSubmission, ended: AbortSignal): Promise<number> {
  const sent = `${dir}-sent`
  if ('archive' in source) await unpackArchive(source.archive, sent)
  const port = await freePort()
  const variables = { ...process.env, ...env, PORT: String(port), PYTHONPATH: PACKAGE, PYTHONDONTWRITEBYTECODE: '1' }
  const started = ['-c', START, sent, dir, ...command, sent]
  ended.throwIfAborted()
  const worker = spawn('sh', started, { env: variables, stdio: ['pipe', 'ignore', 'inherit'] })
  ended.addEventListener('abort', () => worker.stdin.destroy())
  return port
}

/** @param start is called with the first request: a job that waits for a provider has no worker */
function proxyTo(start: () => Promise<number>): RequestListener {
  let started: Promise<number> | undefined
  return (req, res) => {
    started ??= start()
    const pass = (port: number): void => {
      const { method, url: path, headers } = req
      const sent = request({ host: '127.0.0.1', port, method, path, headers, agent: false }, (answer) => {
        res.writeHead(answer.statusCode ?? 500, answer.headers)
        answer.pipe(res)
      })
      sent.on('error', () => res.destroy())
      req.pipe(sent)
    }
    void started.then(pass, (error: unknown) => {
      // A test can end while the program of its last job is unpacked, and then removes the folder.
      if (!res.destroyed) throw error
    })
  }
}
