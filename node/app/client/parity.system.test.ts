/** The CLI, MCP, the HTTP API and both clients make the same submission of a job, with the same credentials and warnings. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { asCaller } from '../../core/caller-env.ts'
import type { JobFile } from '../../jobs/fields/parts.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import { projectFolder } from '../../lease/environment/project/_project.ts'
import { venvFiles } from '../../lease/environment/project/local/_environment.ts'
import { clientPath } from '../../python/_client-path.ts'
import { Maps } from '../../workloads/maps/maps.ts'
import { makePlace, serveDouble, swarm } from '../cli/_harness.ts'
import { JOB } from '../http/_samples.ts'
import { callOperation } from '../http/client.ts'
import { socketPath } from '../http/socket.ts'
import { startAgent } from '../mcp/_agent.ts'

const CHANGE = 'tqdm 4.67.0 instead of 4.66.0'
const HUB = 'http://127.0.0.1:1'
const command = 'python train.py'

interface Row {
  job: JobFile
  submission: object
  credentials?: unknown[]
  warnings?: string[]
}

const JOBS: Row[] = [
  {
    job: {
      command,
      gpus: 'A100:2',
      memory: '2GiB',
      nodes: 3,
      minNodes: 2,
      perNode: true,
      only: 'mine',
      forget: true,
      acceptLoss: true
    },
    submission: {
      acceptLoss: true,
      only: 'mine',
      needs: { nodes: 3, minNodes: 2, perNode: true, memoryMib: 2048, forget: true }
    }
  },
  {
    job: {
      command: `${command} --out /tmp/ck`,
      with: ['tqdm'],
      setup: 'make',
      shared: ['out'],
      maxNodes: 4,
      env: { LEVEL: 'a=b' },
      note: 'a note',
      strict: true
    },
    submission: {
      strict: true,
      setup: 'make',
      shared: ['out'],
      env: { LEVEL: 'a=b' },
      note: 'a note',
      needs: { nodes: 1, maxNodes: 4 }
    }
  },
  {
    job: { command, totalGpus: 6, gpus: '24GB..' },
    submission: { needs: { nodes: 1, totalGpus: 6, gpus: { count: 1, minMemoryGb: 24 } } }
  },
  {
    job: { command, image: '127.0.0.1:1/lab/train:1', data: { model: 'hf:lab/gated', code: 'train.py' } },
    submission: {
      image: '127.0.0.1:1/lab/train:1',
      data: [{ name: 'model', path: 'hf:lab/gated', hub: HUB }, { name: 'code' }]
    },
    credentials: [{ token: 'hf_canary', hub: HUB }]
  }
]

const PYTHON = `
import json, re, sys, swarm
fields = {re.sub("[A-Z]", lambda m: "_" + m[0].lower(), re.sub("^with$", "with_", k)): v for k, v in json.load(sys.stdin).items()}
swarm.start(*fields.pop("command").split(), **fields).wait()`

const CLIENT = JSON.stringify(import.meta.resolve('./index.ts'))
const CONNECT = `const swarm = await (await import(${CLIENT})).connect({ start: false })`

/** A node that records what it gets, and whose jobs succeed at once. It contacts nobody. */
async function recordingNode(t: ExecutionContext) {
  const { dir, dataDir, workDir: cwd, env: plain } = makePlace(t)
  const env = {
    ...plain,
    SWARM_PROFILE: 'testnet',
    SWARM_MDNS: 'false',
    HF_ENDPOINT: HUB,
    PYTHONPATH: await clientPath()
  }
  mkdirSync(join(dir, '.cache/huggingface'), { recursive: true })
  writeFileSync(join(dir, '.cache/huggingface/token'), 'hf_canary\n')
  const node = await serveDouble(t, dataDir)
  const credentials: unknown[] = []
  const submissions: JobSubmission[] = []
  const outcome = { cause: 'succeeded' as const, exitCode: 0, signal: '', peer: '', detail: '', lastLines: [] }
  node.data.useToken = (token, hub) => void credentials.push({ token, hub })
  node.state.found.seen = 1
  node.state.result = { job: JOB, outcome, output: cwd, log: '', providers: [], packageChanges: [CHANGE] }
  node.appendLog('', true)
  node.onSubmit = (job) => {
    submissions.push(job)
    node.change({ phase: 'ended', outcome, startedAt: Date.now(), endedAt: Date.now(), packageChanges: [CHANGE] })
    node.push({ event: 'job:ended', cause: 'succeeded' })
  }
  const options = { cwd, env, extendEnv: false }
  return {
    cwd,
    env,
    credentials,
    submissions,
    socket: socketPath(dataDir),
    python: async (code: string, input = '') => (await execa('python3', ['-Bc', code], { ...options, input })).stderr,
    typescript: async (code: string) =>
      (await execa(process.execPath, ['--input-type=module', '-e', `${CONNECT}\n${code}`], options)).stderr
  }
}

/**
 * Leaves out what differs by design: Python queues by default, an agent's budget limits the price and restarts, and the
 * HTTP API knows only the node's home. `swarm run` fills in the default of `inPlace`, and the node does for the others.
 * Only a command has a stdin, and a stdout to keep apart from stderr.
 */
function comparable({ recipe: _, output, source, needs, localPaths, ...job }: JobSubmission, via: string): unknown {
  const same = {
    ...job,
    output: dirname(output),
    dir: 'dir' in source && source.dir,
    needs,
    inPlace: job.inPlace ?? true,
    stdin: undefined,
    marksStderr: undefined,
    localPaths: { project: localPaths?.project },
    ...(via === 'python' && { waitMs: 0 }),
    ...(via === 'mcp' && { maxRestarts: undefined, needs: { ...needs, maxPriceMicroPerGpuHour: 0 } })
  }
  return JSON.parse(JSON.stringify(same))
}

test('every interface submits the same jobs with the same credentials, and shows the same warnings', async (t) => {
  const { cwd, env, socket, credentials, submissions, python, typescript } = await recordingNode(t)
  // This process is the caller of the HTTP API, and the node must not have the variable itself.
  const header = new URLSearchParams({ HF_ENDPOINT: HUB }).toString()
  const agent = await startAgent(t, cwd, env)
  /** Each runs a job to its end, and returns what the user reads. */
  const interfaces: Record<string, (job: JobFile) => Promise<string>> = {
    async cli(job) {
      const file = join(cwd, 'job.yaml')
      writeFileSync(file, JSON.stringify(job))
      const { stdout, stderr } = await swarm(['run', file], { cwd, env })
      return stdout + stderr
    },
    mcp: async ({ maxTime: _, ...job }) => await agent.call('run', { ...job, minutes: 30 }),
    http: async (job) =>
      JSON.stringify([
        await asCaller(
          header,
          async () => await callOperation(socket, 'POST /v1/run/job', { body: { folder: cwd, job } })
        ),
        await callOperation(socket, 'GET /v1/jobs/:job/wait', { params: { job: JOB } })
      ]),
    python: async (job) => await python(PYTHON, JSON.stringify(job)),
    typescript: async (job) => await typescript(`await (await swarm.run(${JSON.stringify(job)})).wait()`)
  }
  const allWarnings = [CHANGE, ...JOBS.flatMap(({ warnings = [] }) => warnings)]
  for (const row of JOBS) {
    let first: unknown
    for (const [via, run] of Object.entries(interfaces)) {
      const shown = await run({ ...row.job, maxTime: '30m' })
      const about = `${via}: ${JSON.stringify(row.job)}\n${shown}`
      const sent = submissions.splice(0).map((job) => comparable(job, via))
      t.like(sent, [row.submission], about)
      t.deepEqual(sent, (first ??= sent), about)
      // A caller of the HTTP API sends credentials in requests of its own.
      t.deepEqual(credentials.splice(0), via === 'http' ? [] : (row.credentials ?? []), about)
      t.deepEqual(
        allWarnings.filter((text) => shown.includes(text)),
        [CHANGE, ...(row.warnings ?? [])],
        about
      )
    }
  }
})

test("every interface uses its caller's local environment", async (t) => {
  const { cwd, env, socket, submissions } = await recordingNode(t)
  const python = (await execa('python3', ['-c', 'import sys; print("%d.%d" % sys.version_info[:2])'])).stdout
  // Providers choose the build of torch, so no index is asked.
  const venv = join(projectFolder(t, venvFiles('venv', [{ name: 'torch', version: '2.9.0+cpu' }], python)), 'venv')
  await execa('python3', ['-m', 'venv', '--without-pip', venv])
  const active = { cwd, env: { ...env, VIRTUAL_ENV: venv }, extendEnv: false }
  const job = { command: 'nvidia-smi', requirements: 'local' }
  await swarm(['run', '--requirements', 'local', '--', 'nvidia-smi'], active)
  await (await startAgent(t, cwd, active.env)).call('run', { ...job, minutes: 30 })
  const post = async () => await callOperation(socket, 'POST /v1/run/job', { body: { folder: cwd, job } })
  await asCaller(new URLSearchParams({ VIRTUAL_ENV: venv }).toString(), post)
  await execa(join(venv, 'bin/python'), ['-Bc', PYTHON], { ...active, env, input: JSON.stringify(job) })
  const typescript = `${CONNECT}\nawait swarm.run(${JSON.stringify(job)})`
  await execa(process.execPath, ['--input-type=module', '-e', typescript], active)
  t.deepEqual(
    submissions.map(({ packages }) => packages?.text.match(/^torch.*/m)?.[0]),
    Array(5).fill('torch==2.9.0')
  )
})

test.serial("every interface with maps passes on a map's check and cost limit", async (t) => {
  const { cwd, env, socket, python, typescript } = await recordingNode(t)
  const sent: unknown[] = []
  const units: unknown[] = []
  const begin = Reflect.get(Maps.prototype, 'begin')
  t.teardown(() => void (Maps.prototype.begin = begin))
  Maps.prototype.begin = async function (map) {
    sent.push({ check: map.check, maxCostMicro: map.maxCostMicro })
    units.push(map.job.needs.limitUnit)
    return await begin.call(this, map)
  }
  const limits = { check: { share: 0.05 }, maxCostMicro: 2_500_000 }
  const map = (name: string) => ({ inputs: ['1..2'], job: { name, command: 'echo {} /tmp/ck' }, ...limits })
  const shown = [
    (await swarm('map --detach --check 5% --max-cost 2.5 1..2 -- echo {} /tmp/ck'.split(' '), { cwd, env })).stderr,
    JSON.stringify(await callOperation(socket, 'POST /v1/run/map', { body: { ...map('http'), folder: cwd } })),
    await typescript(`await swarm.map(${JSON.stringify(map('typescript'))})`)
  ]
  await python('import swarm; swarm.job(lambda x: x).map([1, 2], check=0.05, max_cost=2.5)')
  await python('import swarm; swarm.job(lambda x: x).map([1, 2], check=0.05, max_cost="2.50USD")')
  await typescript(
    `await swarm.map(${JSON.stringify({ ...map('paid'), maxCostMicro: undefined, maxCost: '2.50USD' })})`
  )
  t.deepEqual(sent, [limits, limits, limits, limits, limits, limits], shown.join('\n'))
  t.deepEqual(units, [undefined, undefined, undefined, undefined, 'USD', 'USD'])
})
