/** Converts a SkyPilot task. Every node runs `setup` and then `run` in bash, which continues after a failed line. */
import { parse } from 'node:path'
import { type Document, isScalar, parseAllDocuments } from 'yaml'
import * as z from 'zod'
import { ownValue } from '../../../../protocol/own-value.ts'
import { readGivenText } from '../../command/given-file.ts'
import { readYamlFile } from '../../command/yaml-file.ts'
import { shellWord } from '../../format/text.ts'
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
  setWorkingDir,
  unsetLauncherDefaults,
  WORK_DIR_EXPR
} from './script.ts'

const Text = z.string('text').nullish()
const Fields = z.record(z.string(), z.unknown(), 'a map')
const Variables = z.record(z.string(), z.string('text').nullable(), 'a map of names and values').nullish()
const Candidates = z.array(Fields, 'a list').nullish()
const Resources = z.looseObject({ any_of: Candidates, ordered: Candidates }, 'a map')
const Task = z.looseObject({
  name: Text,
  num_nodes: Text,
  setup: Text,
  run: Text,
  envs: Variables,
  secrets: Variables,
  resources: Resources.nullish(),
  file_mounts: Fields.nullish()
})

const NO_VOLUMES_MESSAGE =
  'Swarm has no durable volumes; cache files with --volume, read inputs with --data, and write results to $SWARM_OUTPUT'
const UNCONVERTED_FIELDS: UnconvertedFieldRules = {
  ignored: splitWords('config experimental inputs outputs'),
  refused: {
    service: 'this is a service; start its command with swarm serve',
    pool: 'this is a pool of workers; use swarm map',
    volumes: NO_VOLUMES_MESSAGE,
    event_callback: 'callbacks are not run; remove it, and use --notify'
  }
}
const UNCONVERTED_RESOURCES: UnconvertedFieldRules = {
  ignored: splitWords(`cloud infra region zone use_spot spot_recovery job_recovery disk_size disk_tier ephemeral_storage
    local_disk network_tier max_hourly_cost labels autostop priority priority_class accelerator_args ports`),
  refused: { volumes: NO_VOLUMES_MESSAGE }
}

/** `task.typed` holds the flags, arguments and variables from the command line. */
export function convertSkyPilot(task: Conversion): void {
  const { file, job, typed } = task
  const [document, secondDocument] = parseAllDocuments(readGivenText(file))
  if (secondDocument !== undefined)
    return task.refuse(file, 'it has several tasks; put each in a file, and chain them with --after')
  const { value, at } = readYamlFile(file, Task, {
    asWritten: splitWords('name num_nodes setup run envs secrets'),
    secret: ['envs', 'secrets']
  })
  const { name, num_nodes, setup, run, envs, secrets, resources, file_mounts, workdir, ...others } = value
  task.classifyUnconverted(others, UNCONVERTED_FIELDS, (key) => at([key]))
  task.setName(name ?? parse(file).name)
  if (isSet(num_nodes)) setCount(task, 'nodes', at(['num_nodes']), Number(num_nodes))
  if (isSet(envs ?? secrets)) task.set('env', at(['envs']), { ...withPythonBooleans(envs ?? {}, document), ...secrets })
  convertResources(task, resources ?? {}, (key) => at(['resources', key]))
  job.requirements = 'none'
  convertWorkdir(task, workdir, at(['workdir']))
  const script = typed.args.length > 0 ? typed.args.map(shellWord).join(' ') : run
  if (!script) task.refuse(file, 'it has no run section; add one, or put a command after --')
  const mounts = mountLines(
    task,
    Object.entries(file_mounts ?? {}).map(([target, from]) => mountOf(task, target, from, at(['file_mounts', target])))
  )
  const preambleLines = (copies: string[]): string[] => [
    `[ -e ~/sky_workdir ] || ln -s ${WORK_DIR_EXPR} ~/sky_workdir`,
    ...copies,
    '[ ! -f ~/.bashrc ] || . ~/.bashrc',
    `cd ${WORK_DIR_EXPR}`
  ]
  const variables = exportLines({
    SKYPILOT_NUM_NODES: '$SWARM_NUM_NODES',
    SKYPILOT_TASK_ID: '$SWARM_JOB',
    SKYPILOT_NODE_RANK: '$SWARM_NODE_RANK',
    SKYPILOT_NODE_IPS: NODE_IPS,
    SKYPILOT_NUM_GPUS_PER_NODE: '$SWARM_GPUS_PER_NODE',
    SKYPILOT_USER: '"$USER"',
    SKYPILOT_CLUSTER_INFO: `'{"cluster_name": "'$SWARM_JOB'", "cloud": "Swarm", "region": null, "zone": null}'`
  })
  if (setup) {
    // Export the job ID only if the script uses it, because a setup that contains the ID is never reused from the
    // cache.
    const setupVariables = variables
      .filter((line) => !line.includes('SWARM_JOB') || /SKYPILOT_(TASK_ID|CLUSTER_INFO)/.test(setup))
      .map((line) => line.replace(/SKYPILOT_(?=NODE_|NUM_GPUS)/, '$&SETUP_'))
    task.set(
      'setup',
      at(['setup']),
      [
        'set +e +o pipefail',
        unsetLauncherDefaults(task),
        ...setupVariables,
        ...preambleLines(mounts.setup),
        setup
      ].join('\n')
    )
  }
  job.command = [
    'bash',
    '-c',
    [
      unsetLauncherDefaults(task),
      ...packageIndexLines(task),
      ...variables,
      ...preambleLines(mounts.command),
      script
    ].join('\n')
  ]
  noteDifferences(task, `${setup}\n${script}`, resources?.['ports'])
}

/** SkyPilot reads YAML 1.1, and passes each value through Python's `str`. */
function withPythonBooleans(envs: Record<string, string | null>, document: Document | undefined) {
  const values = { ...envs }
  for (const [name, text] of Object.entries(envs)) {
    const node = document?.getIn(['envs', name], true)
    if (text !== null && isScalar(node) && node.type === 'PLAIN')
      values[name] = text.replace(/^(true|yes|on)$/i, 'True').replace(/^(false|no|off)$/i, 'False')
  }
  return values
}

/** Expands the task's variables in a path. */
function expandVariables({ job, typed }: Conversion, text: string): string {
  const values = new Map(Object.entries({ ...job.env, ...typed.variables }))
  return text.replace(/\$(?:\{(\w+)\}|(\w+))/g, (all, braced?: string, bare?: string) => {
    const name = braced ?? bare ?? ''
    return values.has(name) ? String(values.get(name) ?? ownValue(typed.own, name) ?? all) : all
  })
}

function convertWorkdir(task: Conversion, workdir: unknown, location: string): void {
  if (!isSet(workdir)) return task.set('workingDir', location, 'none')
  if (typeof workdir !== 'string')
    return task.refuse(location, 'clone this repository, and pass it with --working-dir', 'workingDir')
  setWorkingDir(task, location, localPath(expandVariables(task, workdir)))
}

function mountOf(task: Conversion, rawTarget: string, from: unknown, location: string): Mount {
  const copySource = z.object({ source: z.string(), mode: z.string().regex(/^copy$/i) }).safeParse(from).data?.source
  const source = expandVariables(task, typeof from === 'string' ? from : (copySource ?? ''))
  const local = source === '' || source.includes('://') ? undefined : localPath(source)
  const target = expandVariables(task, rawTarget)
  return { place: location, target: /^[/~]/.test(target) ? target : `~/sky_workdir/${target}`, source: local }
}

function convertResources(task: Conversion, resources: z.infer<typeof Resources>, at: (key: string) => string): void {
  const { any_of, ordered, ...common } = resources
  const [first] = any_of ?? ordered ?? []
  if (first !== undefined) task.notes.push('only the first of the alternative resources is requested')
  const merged: Record<string, unknown> = { ...common, ...first }
  const { cpus, memory, accelerators, image_id, instance_type, ...others } = merged
  task.classifyUnconverted(others, UNCONVERTED_RESOURCES, at)
  const lowerBound = (amount: unknown): string => String(amount).replace(/\+$/, '')
  if (isSet(cpus)) setCount(task, 'cpus', at('cpus'), Math.ceil(Number(lowerBound(cpus))))
  if (isSet(memory)) setMemory(task, at('memory'), sizeMib(lowerBound(memory), 'G'))
  if (isSet(accelerators) && !task.isOverridden('gpus')) convertAccelerators(task, accelerators, at('accelerators'))
  if (isSet(instance_type)) {
    task.ignored.push('instance_type')
    if (!isSet(accelerators)) task.refuse(at('instance_type'), 'state its GPUs with --gpus, or pass --gpus 0', 'gpus')
  }
  if (typeof image_id === 'string' && image_id.startsWith('docker:'))
    task.set('image', at('image_id'), image_id.slice('docker:'.length))
  else if (isSet(image_id))
    task.refuse(at('image_id'), 'images of virtual machines cannot run; name a container image with --image', 'image')
}

/** Reads `A100-80GB:2`, `24GB+`, a list or set of these, and `{A100: 2}`. */
function convertAccelerators(task: Conversion, accelerators: object, location: string): void {
  const texts =
    typeof accelerators !== 'object' || Array.isArray(accelerators)
      ? [accelerators].flat().map(String)
      : Object.entries(accelerators).map(([name, count]) => (count === null ? name : `${name}:${count}`))
  const choices = texts.map((text) => {
    const [kind = '', count = '1', ...extraParts] = text.replace(/^nvidia:/i, '').split(':')
    const [, model = kind, gb, plus] = /^(?:(.*)-)?(\d+GB)(\+)?$/i.exec(kind) ?? []
    const size = gb === undefined ? [] : [plus === undefined ? gb : `${gb}..`]
    return {
      model: gb !== undefined && model === kind ? '' : model,
      rest: [...size, Math.ceil(Number(count)), ...extraParts].join(':')
    }
  })
  const rest = choices[0]?.rest
  const models = choices.filter((choice) => choice.rest === rest).map(({ model }) => model)
  if (models.some((model) => /^(tpu|trainium|inferentia)/i.test(model)))
    return task.refuse(location, 'providers offer only GPUs; choose some with --gpus')
  const gpus = [models.join(), rest].filter(Boolean).join(':')
  task.set('gpus', location, gpus)
  if (models.length < choices.length) task.notes.push(`of the alternative accelerators, only ${gpus} is requested`)
}
