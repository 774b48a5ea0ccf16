/** A project for the tests of re-runs, and a fake node whose providers run its jobs on this machine. */
import { execFileSync, spawnSync } from 'node:child_process'
import { hash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync
} from 'node:fs'
import { dirname, join, relative } from 'node:path'
import type { ExecutionContext } from 'ava'
import { unpackArchive } from '../../node/files/archive/unpack.ts'
import type { JobSubmission } from '../../node/jobs/job.ts'
import { setUp, type Stage } from '../../node/workloads/maps/_maps.ts'
import { Steps, type StepsOptions } from '../../node/workloads/pipelines/steps.ts'

/** A shim, as that of pyenv, takes longer to start than the programs of these tests take to run. */
const PYTHON = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' }).trim()
const PATH = `${dirname(PYTHON)}:${process.env['PATH']}`

/** Each file below a folder with its text. */
export function filesIn(folder: string): Record<string, string> {
  const entries = existsSync(folder) ? readdirSync(folder, { recursive: true, withFileTypes: true }) : []
  const paths = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name))
  return Object.fromEntries(paths.sort().map((path) => [relative(folder, path), readFileSync(path, 'utf8')]))
}

/** Writes a file with a fixed time, as `cp -p` or `tar x` would. */
export function put(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
  utimesSync(path, 1e9, 1e9)
}

export class RerunStage {
  readonly stage: Stage
  readonly top: string
  steps: Steps
  /** What the tag of the image means. */
  image = 'v0'
  /** The folder of the data set `named`, and the result of the latest job called `earlier`. */
  named: string
  earlier: string
  readonly #t: ExecutionContext
  readonly #results = new Map<string, { folder: string; isHere: boolean; output: string }>()

  constructor(t: ExecutionContext) {
    this.#t = t
    this.stage = setUp(t)
    const { node, dir } = this.stage
    this.top = dirname(dir)
    this.named = join(this.top, 'named')
    this.earlier = ''
    const submit = node.submit.bind(node)
    Object.assign(node, {
      events: async function* () {},
      pinImage: async (asked: string) => (asked.includes('@') ? asked : `${asked}@${this.image}`),
      findNamed: async (word: string) => (word === 'earlier' ? this.earlier : word),
      // The jobs called `earlier` are no jobs of the fake node.
      findJob: async (job: string) => node.job(job) ?? { phase: 'ended' },
      data: {
        copyFiles: async () => undefined,
        pinFiles: async ({ path = this.named }) => hash('sha256', JSON.stringify(filesIn(path)))
      },
      result: async (job: string) => {
        const { folder = '', isHere = false, output = '' } = this.#results.get(job) ?? {}
        const kept = folder.startsWith(output) ? {} : { keptUntilAt: 1 }
        const providers = [{ folder: isHere ? join(output, job) : '', missing: false, reason: '', ...kept }]
        return { output, log: join(output, 'log.txt'), providers }
      },
      submit: async (job: JobSubmission) => {
        const env = { ...job.env, ...this.variablesOf(job) }
        const submitted = await submit({ ...job, env })
        // The jobs of maps have a port.
        if (job.env['PORT'] === undefined) await this.#runJob(submitted.job, job, env)
        return submitted
      }
    })
    this.steps = this.#openSteps()
  }

  /** Another job called `earlier` has ended with this result. */
  finishEarlier(text: string): void {
    this.earlier = `earlier-${this.#results.size}`
    const output = join(this.top, 'earlier')
    put(join(output, this.earlier, 'value'), text)
    this.#results.set(this.earlier, { folder: join(output, this.earlier), isHere: true, output })
  }

  /** What a provider gives a job: copies of its data sets. Its image and its packages are variables here. */
  variablesOf({ data = [], image = '', requirements }: Pick<JobSubmission, 'data' | 'image' | 'requirements'>) {
    const sets = mkdtempSync(join(this.top, 'sets-'))
    for (const { name, path = this.named } of data) {
      const job = path === 'job:earlier' ? this.earlier : path.replace(/^job:/, '')
      cpSync(this.#results.get(job)?.folder ?? path, join(sets, name), { recursive: true })
    }
    const packages = requirements === undefined ? {} : filesIn(dirname(requirements))
    return { PATH, SWARM_DATA: sets, IMAGE: image.split('@')[1] ?? this.image, PACKAGES: JSON.stringify(packages) }
  }

  /** Runs a command in a folder. @returns its exit code and standard output, and the folder with what it wrote */
  run(cwd: string, [program = '', ...args]: readonly string[], variables: Record<string, string>) {
    const folder = mkdtempSync(join(this.top, 'out-'))
    const env = { ...process.env, ...variables, OUT: folder, PYTHONDONTWRITEBYTECODE: '1' }
    const { status, stdout, stderr } = spawnSync(program, args, { cwd, env, encoding: 'utf8', timeout: 60_000 })
    if (stderr !== '') throw new Error(stderr)
    return { status, stdout, folder }
  }

  /** What programs have noted as executed since the last call. */
  executed(): string[] {
    const file = join(this.top, 'executed')
    const lines = existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n') : []
    rmSync(file, { force: true })
    return [...new Set(lines)].sort()
  }

  async restart(): Promise<void> {
    await Promise.all([this.steps.close(), this.stage.maps.close()])
    this.stage.maps = this.stage.open()
    this.steps = this.#openSteps()
    await Promise.all([this.stage.maps.open(), this.steps.open()])
  }

  #openSteps(): Steps {
    const { node, maps } = this.stage
    const options = { node, maps, dataDir: join(this.top, 'data'), maxArchiveBytes: () => 1e7 }
    const steps = new Steps(options as unknown as StepsOptions)
    this.#t.teardown(async () => await steps.close())
    return steps
  }

  /** Each job has another provider, and so another folder in the result. */
  async #runJob(job: string, { source, command, output, result }: JobSubmission, env: Record<string, string>) {
    const cwd = join(this.top, `work-${job}`)
    if ('archive' in source) await unpackArchive(source.archive, cwd)
    const { status, folder } = this.run(cwd, command, env)
    const isHere = result !== 'provider' || status !== 0
    put(join(output, 'log.txt'), '')
    if (isHere) cpSync(folder, join(output, job), { recursive: true })
    this.#results.set(job, { folder: result === 'here' ? join(output, job) : folder, isHere, output })
    this.stage.node.end(job, status === 0 ? 'succeeded' : 'failed')
  }
}
