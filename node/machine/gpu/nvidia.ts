/** Finds the machine's NVIDIA GPUs through `nvidia-smi` and the driver's files. */
import { existsSync } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { driverProblem } from './driver-problem.ts'
import { type MigDevice, parseMigDevices, parseMigIds, parseMigMinors } from './mig.ts'
import {
  FIELDS,
  type GpuRow,
  type GpuRows,
  COMPUTE_CAP_FIELD,
  type NvidiaGpu,
  parseGpuRows,
  STATE_FIELD
} from './nvidia-rows.ts'
import { runSmi, type SmiOutput } from '../privileged/gpu/smi.ts'
import { parseMinor } from '../privileged/gpu/gpu-proc.ts'

/** The GPUs of the machine. */
export interface NvidiaReport {
  gpus: NvidiaGpu[]
  /** Problems with the driver or individual GPUs, each with its fix. */
  problems: string[]
}

/** Paths to probe. Tests override them. */
export interface NvidiaDetectionOptions {
  /** The directories to search for `nvidia-smi`, separated by colons. */
  path?: string
  /** The driver's folder in /proc. */
  driverFolder?: string
  /** The machine's memory, which some GPUs share. */
  machineMib?: number
  /** The folder of device nodes. */
  deviceFolder?: string
}

/**
 * Finds the machine's NVIDIA GPUs. Without `nvidia-smi`, reports no GPUs and no problems. A call can take seconds per
 * GPU, so further calls run only in parallel with the main one, or after an error.
 */
export async function detectNvidia(options: NvidiaDetectionOptions = {}): Promise<NvidiaReport> {
  const { driverFolder = '/proc/driver/nvidia', machineMib = 0 } = options
  const smi = (args: string[]): Promise<SmiOutput | undefined> => runSmi('nvidia-smi', args, options.path)
  const slices = (await hasSlices(driverFolder)) ? listSlices(smi) : undefined
  const [output, information] = await Promise.all([queryGpus(smi), driverInformation(driverFolder)])
  if (output === undefined) return { gpus: [], problems: [] }
  const { gpus: rows, problems } = await readRows(output, machineMib, smi)
  if (rows.length === 0) {
    const problem = problems.length === 0 ? driverProblem(output, information.length) : undefined
    return { gpus: [], problems: problem === undefined ? problems : [problem] }
  }
  const wsl = isWsl(options.deviceFolder ?? '/dev') ? { isWsl: true } : {}
  const gpus = rows.map(({ bus, ...row }) => ({
    ...row,
    minor: minorOf({ ...row, bus }, information) ?? row.index,
    mig: [],
    ...wsl
  }))
  if (!gpus.some((gpu) => gpu.migEnabled)) return { gpus, problems }
  const minors = parseMigMinors(await readFile(`${driverFolder}-caps/mig-minors`, 'utf8').catch(() => ''))
  return { gpus: withMig(gpus, await (slices ?? listSlices(smi)), minors), problems }
}

/** WSL accesses GPUs through /dev/dxg, and has none of the NVIDIA driver's device nodes. */
function isWsl(deviceFolder: string): boolean {
  return existsSync(join(deviceFolder, 'dxg')) && !existsSync(join(deviceFolder, 'nvidiactl'))
}

type Smi = (args: string[]) => Promise<SmiOutput | undefined>

async function queryGpus(smi: Smi, uuids: readonly string[] = []): Promise<SmiOutput | undefined> {
  const query = (fields: string[]): Promise<SmiOutput | undefined> =>
    smi([
      `--query-gpu=${fields.join(',')}`,
      '--format=csv,noheader,nounits',
      ...(uuids.length === 0 ? [] : ['-i', uuids.join(',')])
    ])
  const output = await query([...FIELDS, COMPUTE_CAP_FIELD, STATE_FIELD])
  return output?.text.includes('not a valid field') === true ? await query([...FIELDS, STATE_FIELD]) : output
}

/**
 * With an unresponsive GPU, nvidia-smi may exit before it lists the others. `nvidia-smi -L` still lists the responsive
 * ones, which are then queried again by UUID.
 */
async function readRows(output: SmiOutput, machineMib: number, smi: Smi): Promise<GpuRows> {
  const found = parseGpuRows(output.text, machineMib)
  if (found.gpus.length > 0 || found.problems.length === 0 || output.code === 0) return found
  const list = await smi(['-L'])
  const uuids = [...(list?.text ?? '').matchAll(/^GPU \d+: .*\(UUID: (GPU-[0-9a-f-]+)\)/gim)].map(
    ([, uuid = '']) => uuid
  )
  const retryOutput = uuids.length === 0 ? undefined : await queryGpus(smi, uuids)
  if (retryOutput === undefined) return found
  const others = parseGpuRows(retryOutput.text, machineMib)
  return { gpus: others.gpus, problems: [...new Set([...found.problems, ...others.problems])] }
}

/** Whether any GPU has MIG slices. The driver has a directory for each slice, so this needs no nvidia-smi call. */
async function hasSlices(driverFolder: string): Promise<boolean> {
  const root = join(driverFolder, 'capabilities')
  const gpus = await readdir(root).catch(() => [])
  const instances = await Promise.all(gpus.map((gpu) => readdir(join(root, gpu, 'mig')).catch(() => [])))
  return instances.flat().some((name) => /^gi\d+$/.test(name))
}

async function listSlices(smi: Smi): Promise<Omit<MigDevice, 'capabilityPaths'>[]> {
  const [list, details] = await Promise.all([smi(['-L']), smi(['-q', '-x'])])
  return parseMigDevices(list?.text ?? '', parseMigIds(details?.text ?? ''))
}

function withMig(
  gpus: NvidiaGpu[],
  slices: readonly Omit<MigDevice, 'capabilityPaths'>[],
  minors: ReturnType<typeof parseMigMinors>
): NvidiaGpu[] {
  return gpus.map((gpu) => ({
    ...gpu,
    mig: slices
      .filter((slice) => slice.parent === gpu.uuid)
      .map((slice) => ({ ...slice, capabilityPaths: minors(gpu.minor, slice.gpuInstance, slice.computeInstance) }))
  }))
}

async function driverInformation(driverFolder: string): Promise<string[]> {
  const root = join(driverFolder, 'gpus')
  const names = await readdir(root).catch(() => [])
  return await Promise.all(names.map((name) => readFile(join(root, name, 'information'), 'utf8').catch(() => '')))
}

/**
 * Finds a GPU's device minor in the texts of `/proc/driver/nvidia/gpus/<bus id>/information`. Until the driver has
 * initialized a GPU, its UUID there is question marks, and only the PCI address identifies it.
 */
export function minorOf({ uuid, bus }: GpuRow, texts: readonly string[]): number | undefined {
  const describesThisGpu = (text: string): boolean =>
    text.includes(uuid) || /^Bus Location:\s+(\S+)/m.exec(text)?.[1] === bus
  return parseMinor(texts.find(describesThisGpu) ?? '')
}
