/** Converts a dstack task. Every node runs the commands in one shell, and stops at the first that fails. */
import { dirname, parse, posix } from 'node:path'
import * as z from 'zod'
import { readYamlFile } from '../../command/yaml-file.ts'
import { shellWord } from '../../format/text.ts'
import { commandWords } from '../command-words.ts'
import {
  type Conversion,
  isSet,
  splitWords,
  type UnconvertedFieldRules,
  setCount,
  setMemory,
  sizeMib
} from './conversion.ts'
import { type Mount, mountLines } from './mounts.ts'
import {
  exportLines,
  packageIndexLines,
  localPath,
  NODE_IPS,
  noteDifferences,
  remotePath,
  setWorkingDir,
  unsetLauncherDefaults,
  WORK_DIR_EXPR
} from './script.ts'

const Text = z.string('text').nullish()
const Texts = z.array(z.string('text'), 'a list')
const Range = z
  .union(
    [z.string(), z.strictObject({ min: Text, max: Text }).transform(({ min, max }) => `${min ?? ''}..${max ?? ''}`)],
    'an amount or a range'
  )
  .nullish()
const Gpu = z.looseObject({
  vendor: Text,
  name: z.union([Text, Texts]).optional(),
  count: Range,
  memory: Range,
  compute_capability: Text
})
const Resources = z.looseObject(
  { cpu: Range, memory: Range, gpu: z.union([z.string(), Gpu], 'GPUs, like A100:80GB:2').nullish() },
  'a map'
)
const Mapping = z.union([z.string(), z.looseObject({ local_path: Text, path: Text })], 'LOCAL_PATH:PATH')
const Mappings = z.array(Mapping, 'a list').nullish()
const Task = z.looseObject({
  type: z.literal('task', 'a dstack task; swarm serve runs services, and swarm dev is for interactive work'),
  name: Text,
  nodes: Text,
  image: Text,
  python: Text,
  shell: Text,
  entrypoint: Text,
  working_dir: Text,
  max_duration: Text,
  stop_duration: Text,
  stop_criteria: Text,
  files: Mappings,
  repos: Mappings,
  commands: Texts.nullish(),
  env: z.union([Texts, z.record(z.string(), z.string().nullable())], 'a list or map of variables').nullish(),
  resources: Resources.nullish()
})
type Task = z.infer<typeof Task>
type Locate = (...path: Array<string | number>) => string

const UNCONVERTED_FIELDS: UnconvertedFieldRules = {
  ignored: splitWords(`backends backend_options regions availability_zones instance_types instances fleets reservation
    spot_policy retry max_price creation_policy idle_duration utilization_policy startup_order priority tags
    single_branch home_dir registry_auth user ports`),
  refused: {
    volumes:
      'Swarm has no durable volumes; cache files with --volume, read inputs with --data, and write results to $SWARM_OUTPUT',
    privileged: 'jobs cannot be privileged; remove it',
    docker: 'jobs cannot start containers; name the image with --image',
    schedule: 'remove it, and start swarm run from cron',
    groups: 'all nodes of a job have the same resources and commands; use nodes and $DSTACK_NODE_RANK'
  }
}

/** `task.typed` holds the flags, arguments and variables from the command line. */
export function convertDstack(task: Conversion): void {
  const { file, job, typed } = task
  const { value, at: locatePath } = readYamlFile(file, Task, { asWritten: Object.keys(Task.shape), secret: ['env'] })
  const at: Locate = (...path) => locatePath(path)
  const { nvcc, ...others } = Object.fromEntries(
    Object.entries(value).filter(([key]) => !Object.hasOwn(Task.shape, key))
  )
  task.classifyUnconverted(others, UNCONVERTED_FIELDS, at)
  if (nvcc === true) task.refuse(at('nvcc'), 'name an image that has nvcc with --image', 'image')
  task.setName(value.name ?? parse(file).name.replace(/\.dstack$/, ''))
  if (isSet(value.nodes)) setCount(task, 'nodes', at('nodes'), Number(value.nodes))
  if (task.nodes > 1 && (value.stop_criteria ?? 'all-done') !== 'all-done')
    task.refuse(at('stop_criteria'), 'a job ends when all nodes have finished; remove it, and let the other nodes exit')
  task.set('image', at('image'), value.image ?? undefined)
  if (!task.hasImage) task.set('python', at('python'), value.python ?? undefined)
  for (const [key, field] of [
    ['max_duration', 'maxTime'],
    ['stop_duration', 'grace']
  ] as const) {
    const time = value[key]?.replace(/^\d+$/, '$&s').replace(/^(\d+)w$/, (_, weeks) => `${weeks * 7}d`)
    if (time === 'off' || time === 'false') task.ignored.push(`${key}: off`)
    else task.set(field, at(key), time)
  }
  job.requirements = 'none'
  convertResources(task, value.resources ?? {}, (...path) => at('resources', ...path))
  if (isSet(value.env)) convertVariables(task, value.env, at('env'))
  const script = scriptOf(task, value, at)
  const lines = [
    unsetLauncherDefaults(task),
    ...packageIndexLines(task),
    ...directoryLines(task, value, at),
    ...exportLines({
      DSTACK_RUN_NAME: shellWord(typed.flags.name ?? value.name ?? String(job.name)),
      DSTACK_RUN_ID: '$SWARM_JOB',
      DSTACK_JOB_ID: '$SWARM_JOB-$SWARM_NODE_RANK',
      DSTACK_REPO_DIR: WORK_DIR_EXPR,
      DSTACK_WORKING_DIR: '"$PWD"',
      DSTACK_NODE_RANK: '$SWARM_NODE_RANK',
      DSTACK_NODES_NUM: '$SWARM_NUM_NODES',
      DSTACK_NODES_IPS: NODE_IPS,
      DSTACK_MASTER_NODE_IP: '"$(echo "$SWARM_NODE_IPS" | cut -d, -f1)"',
      DSTACK_GPUS_PER_NODE: '$SWARM_GPUS_PER_NODE',
      DSTACK_GPUS_NUM: '$((SWARM_GPUS_PER_NODE * SWARM_NUM_NODES))'
    })
  ]
  job.command = [parse(value.shell ?? (task.hasImage ? 'sh' : 'bash')).base, '-c', [...lines, script].join('\n')]
  noteDifferences(task, script, value['ports'])
}

function scriptOf(task: Conversion, { commands, entrypoint }: Task, at: Locate): string {
  const args = task.typed.args.map(shellWord).join(' ')
  let takesArgs = false
  const interpolated = (commands ?? []).map((command, index) =>
    command.trim().replace(/(\$?)\$\{\{\s*(.*?)\s*\}\}/g, (all, escape: string, name: string) => {
      if (escape !== '') return all.slice(1)
      if (name !== 'run.args') task.refuse(at('commands', index), `${all} has no value; use a variable and --env`)
      takesArgs = true
      return args
    })
  )
  if (args !== '' && !takesArgs) return args
  if (isSet(entrypoint))
    return ['exec', ...commandWords(entrypoint, at('entrypoint')), ...interpolated].map(shellWord).join(' ')
  if (interpolated.length === 0) task.refuse(task.file, 'it has no commands; add some, or put a command after --')
  if (interpolated.some((command) => command.includes('DSTACK_MPI_HOSTFILE')))
    task.refuse(at('commands'), 'nodes have no SSH between them; use swarm run --nodes N -- mpirun PROGRAM')
  return interpolated.map((command) => (command.endsWith('&') ? `{ ${command} }` : command)).join(' &&\n')
}

function convertVariables(task: Conversion, envField: NonNullable<Task['env']>, location: string): void {
  const pairs = Array.isArray(envField) ? envField.map((pair) => pair.split(/=(.*)/s)) : Object.entries(envField)
  const values = pairs.map(([name, value = null]) => {
    if (!value?.includes('${{')) return [name, value]
    if (
      /^\$\{\{\s*(?:secrets|env)\.(\w+)\s*\}\}$/.exec(value)?.[1] !== name &&
      !Object.hasOwn(task.typed.variables, String(name))
    )
      task.refuse(`${location}.${name}`, `dstack's secrets are not available; pass --env ${name}=…`)
    return [name, null]
  })
  task.set('env', location, Object.fromEntries(values))
}

function pathsOf(mapping: z.infer<typeof Mapping>): [string | undefined, string | undefined] {
  if (typeof mapping !== 'string') return [mapping.local_path ?? undefined, mapping.path ?? undefined]
  const [local, path] = /:\/\/|^[\w-]+@/.test(mapping) ? [] : mapping.split(':')
  return [local, path]
}

/** The repo is the job's working directory, and `files` are copied into place. */
function directoryLines(task: Conversion, { repos, files, working_dir: workingDir }: Task, at: Locate): string[] {
  const folder = dirname(task.file)
  const [repo, secondRepo] = repos ?? []
  const [local, path = '.'] = repo === undefined ? [] : pathsOf(repo)
  if (secondRepo !== undefined) task.refuse(at('repos'), 'a job has one working directory; list the others under files')
  if (
    repo !== undefined &&
    (local === undefined || (typeof repo === 'object' && isSet(repo['branch'] ?? repo['hash'])))
  )
    task.refuse(at('repos'), 'check out this repository, and pass it with --working-dir', 'workingDir')
  const rootMapping =
    repo === undefined ? files?.find((each) => pathsOf(each).every((end = '.') => /^\.\/?$/.test(end))) : undefined
  const uploadedDir = rootMapping === undefined ? local : '.'
  setWorkingDir(task, at('repos'), uploadedDir === undefined ? 'none' : localPath(uploadedDir, folder))
  const lines: string[] = []
  if (path !== '.' && workingDir?.startsWith(`${path}/`)) {
    task.startDir = `.${workingDir.slice(path.length)}`
    lines.push(`cd ${WORK_DIR_EXPR}${shellWord(workingDir.slice(path.length))} || exit`)
  } else if (path !== '.' && path !== workingDir)
    task.refuse(
      at('repos'),
      `the repo must contain the working directory; remove its path and working_dir, and change the commands, which then start in the repo: ${posix.join(path, 'FILE')} becomes FILE`
    )
  else if (isSet(workingDir) && (!/^[/~]/.test(workingDir) || (task.hasImage && uploadedDir === undefined))) {
    task.startDir = workingDir
    lines.push(`mkdir -p ${remotePath(workingDir)} && cd ${remotePath(workingDir)} || exit`)
  } else if (isSet(workingDir)) task.notes.push(`the working directory is the upload instead of ${workingDir}`)
  const mounts = (files ?? []).flatMap((mapping, index): Mount[] => {
    if (mapping === rootMapping) return []
    const [from, to] = pathsOf(mapping)
    if (from === undefined) return task.refuse(at('files', index), 'name a local path') ?? []
    return [{ place: at('files', index), target: to ?? from, source: localPath(from, folder) }]
  })
  return [...lines, ...mountLines(task, mounts).command]
}

/** The lower end of `2..8`, or the only end of `..8`. */
function lowerBound(range: string): string {
  return range.split('..').find(Boolean) ?? ''
}

function convertResources(
  task: Conversion,
  { cpu, memory, gpu, ...others }: z.infer<typeof Resources>,
  at: Locate
): void {
  task.classifyUnconverted(others, { ignored: ['disk', 'shm_size'], refused: {} }, at)
  if (isSet(cpu)) setCount(task, 'cpus', at('cpu'), Number(lowerBound(cpu.replace(/^x86:/, ''))))
  if (isSet(memory)) setMemory(task, at('memory'), sizeMib(lowerBound(memory), 'G'))
  if (!isSet(gpu) || task.isOverridden('gpus')) return
  const {
    vendor,
    name,
    count,
    memory: size,
    compute_capability,
    ...rest
  } = typeof gpu === 'string' ? gpuFields(gpu) : gpu
  for (const key of Object.keys(rest)) task.refuse(at('gpu', key), 'not supported; choose the GPUs with --gpus')
  const models = [name ?? []].flat().join()
  if (
    /^(tpu-)?v\d(p|e|litepod)?-\d+$/.test(models) ||
    !(/^nvidia$/i.test(vendor ?? 'nvidia') || (/^amd$/i.test(vendor ?? '') && models !== ''))
  )
    return task.refuse(at('gpu'), 'name a GPU model with --gpus')
  const amount = lowerBound(count ?? '1')
  if (count?.includes('..')) task.notes.push(`of ${count} GPUs, the job requests ${amount}; --gpus changes that`)
  if (amount === '0') return
  task.set('gpus', at('gpu'), [models, size?.replace(/\d(?=\.\.|$)/g, '$&GB'), amount].filter(Boolean).join(':'))
  task.set('minCompute', at('gpu'), compute_capability ?? undefined)
}

/** The parts of `nvidia:A100:40GB:2` can come in any order. */
function gpuFields(text: string): z.infer<typeof Gpu> {
  const keyOf = (part: string): string => {
    if (/^(nvidia|amd|google|tpu|intel|tenstorrent)$/i.test(part)) return 'vendor'
    if (/^[\d.]+$/.test(part)) return 'count'
    return /^[\d.]/.test(part) ? 'memory' : 'name'
  }
  return Object.fromEntries(text.split(':').map((part) => [keyOf(part), part]))
}
