/** A double of the node for tests of the Python client: it runs each call at once, in a copy of its folder. */
import { once } from 'node:events'
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { json } from 'node:stream/consumers'
import type { ExecutionContext } from 'ava'
import { execa } from 'execa'
import { clientPath } from './_client-path.ts'

interface Asked {
  folder: string
  alsoFrom: string[]
  job: { name: string; command: string[]; env: Record<string, string> }
}

interface Ran {
  view: object
  log: string
  output: string
}

export interface CallNode {
  /** The working directory of programs. */
  project: string
  /** Writes files, by their paths from the working directory. */
  write: (files: Record<string, string>) => void
  /** Runs Python with the client. */
  python: (
    args: string[],
    env?: Record<string, string>
  ) => Promise<{ stdout: string; stderr: string; exitCode?: number | undefined }>
}

/** `pythons` are the executables of the client and of jobs. Jobs also get the variables in `jobEnv`. */
export async function callNode(
  t: ExecutionContext,
  pythons = ['python3', 'python3'],
  jobEnv: Record<string, string> = {}
): Promise<CallNode> {
  const [client = '', inJob = ''] = pythons
  const root = mkdtempSync(join(tmpdir(), 'swarm-call-'))
  const project = join(root, 'project')
  mkdirSync(project)
  const base = { PATH: process.env['PATH'] ?? '', PYTHONDONTWRITEBYTECODE: '1' }
  const jobs: Ran[] = []

  const run = async ({ folder, alsoFrom, job }: Asked): Promise<Ran> => {
    const work = mkdtempSync(join(root, 'work-'))
    const output = mkdtempSync(join(root, 'output-'))
    for (const from of [folder, ...alsoFrom]) cpSync(from, work, { recursive: true })
    // Jobs have the package `swarm`, but not its dependencies.
    const PYTHONPATH = [import.meta.dirname, jobEnv['PYTHONPATH']].filter(Boolean).join(':')
    const own = { ...jobEnv, PYTHONPATH, SWARM_API: 'unused', SWARM_OUTPUT: output }
    const options = { cwd: work, env: { ...base, ...job.env, ...own }, extendEnv: false }
    const { all, exitCode } = await execa(inJob, job.command.slice(1), { ...options, all: true, reject: false })
    const outcome = { cause: exitCode === 0 ? 'succeeded' : 'failed', exitCode, detail: '' }
    return {
      view: { strict: true, ...job, phase: 'ended', startedAt: 1, outcome, output },
      log: all === '' ? '' : `${all}\n`,
      output
    }
  }

  const server = createServer((request, response) => {
    const [, , first, id, what] = (request.url ?? '').replace(/\?.*/, '').split('/')
    const answer = async (): Promise<unknown> => {
      if (first === 'privacy' || first === 'status') return {}
      if (first === 'run') return { job: String(jobs.push(await run((await json(request)) as Asked)) - 1) }
      const { view, log, output } = jobs[Number(id)] as Ran
      if (what === 'logs') return log
      if (what === 'result')
        return { providers: [{ folder: output, missing: false, reason: '' }], output, log: join(output, 'log.txt') }
      return what === 'advice' ? { lines: [] } : { ...view, job: id }
    }
    answer().then(
      (body) => response.end(typeof body === 'string' ? body : JSON.stringify(body)),
      (error: unknown) => response.writeHead(500).end(`${request.url}: ${String(error)}`)
    )
  })
  await once(server.listen(join(root, 'node')), 'listening')
  t.teardown(() => {
    server.close()
    rmSync(root, { recursive: true })
  })

  const env = { ...base, PYTHONPATH: await clientPath(), SWARM_API_SOCKET: join(root, 'node') }
  return {
    project,
    write: (files) => writeFiles(project, files),
    python: async (args, more) =>
      await execa(client, args, { cwd: project, env: { ...env, ...more }, extendEnv: false, reject: false })
  }
}

export function writeFiles(folder: string, files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
}
