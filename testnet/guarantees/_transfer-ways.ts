/** Each way in which Swarm moves files, as a user runs it. The keys are the rows of the manual's table. */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { withTimeout } from '../local/_running.ts'
import { startServers } from '../local/_servers.ts'
import { PATIENT_FLAGS, type Stage } from '../local/_stage.ts'
import { cliMain } from '../local/process.ts'

const PROGRAM = join(import.meta.dirname, 'awkward_tree.py')
const SMALL = ['--yes', '--ray=none', '--cpus=1', '--memory=300MB']
const WAIT = 'cd /work; exec python main.py'
const LIST = 'python main.py list tree'
const LIST_DATASET = 'python main.py list $SWARM_DATA/tree'

/** A project directory, and the commands that move one tree from or to it. */
export class Trip {
  readonly t: ExecutionContext
  readonly stage: Stage
  readonly dir: string
  readonly output: string
  readonly name: string
  /** The command that writes the tree in a job. */
  readonly make: string
  readonly env: Record<string, string> = {}
  /** All that the commands printed, except listings. */
  messages = ''
  readonly #without: readonly string[]

  constructor(t: ExecutionContext, stage: Stage, without: readonly string[]) {
    this.t = t
    this.stage = stage
    this.dir = stage.folder(readFileSync(PROGRAM, 'utf8'))
    this.output = stage.output()
    this.name = `trip-${basename(this.output)}`
    this.make = `python /work/main.py make ${this.name} ${without.join(' ')}`
    this.#without = without
  }

  /** Writes the tree on this machine, by default outside the project. */
  makeIn(cwd = this.stage.output()): string {
    mkdirSync(cwd, { recursive: true })
    execFileSync('python3', [PROGRAM, 'make', this.name, ...this.#without], { cwd })
    return join(cwd, 'tree')
  }

  async swarm(...args: string[]): Promise<string> {
    const running = this.stage.start(this.stage.requester, args, this.dir, this.env)
    const { code, stdout, stderr } = await withTimeout(running.ended, () => `${args.join(' ')}: ${running.stderr}`)
    this.messages += stderr + stdout.replaceAll(/.*entry \[.*\n/g, '')
    if (code !== 0) throw new Error(`swarm ${args[0]} exited with ${code}:\n${this.messages}`)
    return stdout
  }

  async submit(verb: string, flags: string[], ...command: string[]): Promise<string> {
    return await this.swarm(verb, ...SMALL, '--name', this.name, '--output', this.output, ...flags, '--', ...command)
  }

  async run(script: string, ...flags: string[]): Promise<string> {
    return await this.submit('run', flags, 'sh', '-c', script)
  }

  /** Resolves once the script has reached `WAIT`. */
  async detach(script: string, ...flags: string[]) {
    const printed = await this.run(script, '--detach', ...flags)
    const job = /j-[0-9a-f]{16}/.exec(printed + this.messages)?.[0] ?? ''
    return { job, ...(await this.stage.waitForProgram(this.stage.requester, job)) }
  }

  result(): string {
    return list(globSync(join(this.output, '*', 'tree'))[0] ?? 'no result')
  }
}

export function list(tree: string): string {
  return execFileSync('python3', [PROGRAM, 'list', tree], { encoding: 'utf8' })
}

/** Returns the listing of what arrived. */
type Way = (trip: Trip) => Promise<string>

const upload: Way = async (trip) => {
  trip.makeIn(trip.dir)
  return await trip.run(LIST)
}

const result: Way = async (trip) => {
  await trip.run(trip.make)
  return trip.result()
}

const incremental: Way = async (trip) => {
  const provider = trip.stage.providers[0]!
  const peer = trip.stage.peerOf(provider)
  const archives = (): string[] => globSync(join(provider.dataDir, 'upload-cache', '!(tree-*)'))
  await trip.swarm('own', 'add', peer)
  for (let at = 0; at < 300; at++) writeFileSync(join(trip.dir, `ballast-${at}`), randomBytes(20_000))
  await trip.run('true', '--only', peer)
  const before = archives()
  trip.makeIn(trip.dir)
  const listing = await trip.run(LIST, '--only', peer)
  trip.t.not(before.length, 0)
  trip.t.deepEqual(archives(), before, 'it was sent as a patch')
  return listing
}

/** In place of ssh, a script runs the host's command on this machine. */
function onHost(way: Way): Way {
  return async (trip) => {
    const bin = trip.stage.folder('')
    const script = (name: string, text: string) => writeFileSync(join(bin, name), `#!/bin/sh\n${text}`, { mode: 0o755 })
    script('ssh', 'for last; do :; done; unset SWARM_ON; cd /; exec sh -c "$last"')
    script('swarm', `exec '${process.execPath}' '${cliMain}' "$@"`)
    Object.assign(trip.env, {
      SWARM_ON: 'lab',
      XDG_STATE_HOME: join(bin, 'state'),
      PATH: `${bin}:${process.env['PATH']}`
    })
    return await way(trip)
  }
}

function checkpointIn(folder: string): Way {
  return async (trip) => {
    const first = `${trip.make}; ${WAIT}`
    const script = `cd ${folder}; if [ -e tree ]; then python /work/main.py list tree; else ${first}; fi`
    const { job, lead } = await trip.detach(script, '--min-nodes=1')
    const lines = list(trip.makeIn()).trim().split('\n')
    const count = lines.filter((line) => !line.includes('"directory"')).length
    await trip.stage.event(
      lead,
      ({ event, job: of, files }) => event === 'saving:saved' && of === job && Number(files) >= count,
      `a backup of ${count} files`
    )
    await trip.swarm('job', 'replace', job, lead.name, '--now')
    await trip.stage.waitForEnd(trip.stage.requester, job)
    return await trip.swarm('job', 'logs', job)
  }
}

/** Starts the store once per test, and reads the uploaded result back as a dataset. */
const bucket: Way = async (trip) => {
  const { stage, t, env } = trip
  const config = join(stage.dir, 'aws-config')
  if (!existsSync(config))
    for (const server of await startServers({ nodes: [stage.requester] }, '_seaweed-main.ts', trip.dir, config))
      t.teardown(async () => {
        if (server.kill()) await once(server, 'exit')
      })
  // The host's own settings would take precedence over the profile.
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) env[name] = ''
  Object.assign(env, { AWS_CONFIG_FILE: config, AWS_SHARED_CREDENTIALS_FILE: '/dev/null' })
  await trip.run(trip.make, '--output', `s3://lab/${trip.name}`)
  return await trip.run(LIST_DATASET, '--data', `tree=s3://lab/${trip.name}/tree`)
}

async function startDev(trip: Trip, script: string): Promise<void> {
  await trip.swarm('dev', ...SMALL, ...PATIENT_FLAGS, '--output', trip.output, '--', 'sh', '-c', script)
}

export const WAYS: Record<string, Record<string, Way>> = {
  upload: { whole: upload, incremental, 'with --on': onHost(upload) },
  results: { '': result },
  'results with `--on`': { '': onHost(result) },
  '`--result provider`': {
    '': async (trip) => {
      await trip.run(trip.make, '--result=provider')
      await trip.swarm('job', 'result', trip.name, '--output', trip.output)
      return trip.result()
    }
  },
  dataset: { '': async (trip) => await trip.run(LIST_DATASET, '--data', `tree=${trip.makeIn()}`) },
  bucket: { '': bucket },
  'map inputs': {
    '': async (trip) => {
      const tree = trip.makeIn()
      return await trip.submit('map', [`${tree}/**/*`, `${tree}/plain/.hidden`], 'python', 'main.py', 'list', '{}')
    }
  },
  'map results': {
    '': async (trip) => {
      await trip.submit('map', ['1..1'], 'sh', '-c', trip.make)
      return trip.result()
    }
  },
  '`job copy` in': {
    '': async (trip) => {
      const { job } = await trip.detach(WAIT)
      await trip.swarm('job', 'copy', trip.makeIn(), `${job}:.`)
      return await trip.swarm('job', 'exec', job, '--', 'sh', '-c', LIST)
    }
  },
  '`job copy` out': {
    '': async (trip) => {
      const { job } = await trip.detach(`${trip.make}; ${WAIT}`)
      await trip.swarm('job', 'copy', `${job}:tree`, '.')
      return list(join(trip.dir, 'tree'))
    }
  },
  '`dev` sync': {
    '': async (trip) => {
      await startDev(trip, 'true')
      trip.makeIn(trip.dir)
      return await trip.swarm('dev', '--', 'sh', '-c', LIST)
    }
  },
  '`dev pull`': {
    '': async (trip) => {
      await startDev(trip, trip.make)
      await trip.swarm('dev', 'pull')
      return list(join(trip.dir, 'tree'))
    }
  },
  checkpoint: { 'in the working directory': checkpointIn('.'), 'in $SWARM_OUTPUT': checkpointIn('$SWARM_OUTPUT') }
}
