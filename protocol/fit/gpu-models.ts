/**
 * GPU names and sizes. Maps a driver's product name to a GPU class, and reported memory to the marketed size. Drivers
 * report less than the marketed size, because firmware and ECC reserve some: 24 GB GPUs report 24564, 23034 or 23028
 * MiB.
 */

/**
 * A GPU with its class, its marketed size in GB, and the sizes in MiB that drivers report for it, the most common
 * first.
 */
export interface MarketedGpu {
  model: string
  memoryGb: number
  reportedMib: number[]
}

/**
 * GPUs whose reported size is known: MiB as printed by `nvidia-smi --query-gpu=memory.total`, or by `rocm-smi` for the
 * MI300X. Several values come from drivers before and after R515, or from ECC on and off. For other GPUs
 * `COMMON_SIZES_GB` is used.
 */
export const MARKETED_GPUS: readonly MarketedGpu[] = Object.freeze([
  { model: 'rtx3060', memoryGb: 12, reportedMib: [12288] },
  { model: 'rtx3080', memoryGb: 10, reportedMib: [10240] },
  { model: 'rtx3090', memoryGb: 24, reportedMib: [24576] },
  { model: 'rtx4060', memoryGb: 8, reportedMib: [8188] },
  { model: 'rtx4070', memoryGb: 12, reportedMib: [12282] },
  { model: 'rtx4080', memoryGb: 16, reportedMib: [16376] },
  { model: 'rtx4090', memoryGb: 24, reportedMib: [24564] },
  { model: 'rtx5090', memoryGb: 32, reportedMib: [32607] },
  { model: 'rtx2080ti', memoryGb: 11, reportedMib: [11264, 11019] },
  { model: 'rtx6000ada', memoryGb: 48, reportedMib: [49140, 46068] },
  { model: 'rtxpro6000', memoryGb: 96, reportedMib: [97887] },
  { model: 'a6000', memoryGb: 48, reportedMib: [49140, 46068] },
  { model: 'p100', memoryGb: 16, reportedMib: [16384, 16280] },
  { model: 'v100', memoryGb: 16, reportedMib: [16384, 16160] },
  { model: 'v100', memoryGb: 32, reportedMib: [32768, 32510] },
  { model: 't4', memoryGb: 16, reportedMib: [15360, 15109] },
  { model: 'a2', memoryGb: 16, reportedMib: [15356] },
  { model: 'a10', memoryGb: 24, reportedMib: [23028, 22731] },
  { model: 'a10g', memoryGb: 24, reportedMib: [23028, 22731] },
  { model: 'a16', memoryGb: 16, reportedMib: [15356] },
  { model: 'a30', memoryGb: 24, reportedMib: [24576, 24258] },
  { model: 'a40', memoryGb: 48, reportedMib: [46068, 45634] },
  { model: 'l4', memoryGb: 24, reportedMib: [23034] },
  { model: 'l40', memoryGb: 48, reportedMib: [46068] },
  { model: 'l40s', memoryGb: 48, reportedMib: [46068] },
  { model: 'a100', memoryGb: 40, reportedMib: [40960, 40536] },
  { model: 'a100', memoryGb: 80, reportedMib: [81920, 81251] },
  { model: 'h100', memoryGb: 80, reportedMib: [81559] },
  { model: 'h100', memoryGb: 94, reportedMib: [95830] },
  { model: 'h20', memoryGb: 96, reportedMib: [97871] },
  { model: 'gh200', memoryGb: 96, reportedMib: [97871] },
  { model: 'gh200', memoryGb: 144, reportedMib: [146831] },
  { model: 'h200', memoryGb: 141, reportedMib: [143771] },
  { model: 'b200', memoryGb: 180, reportedMib: [183359] },
  { model: 'gb200', memoryGb: 186, reportedMib: [189471] },
  { model: 'b300', memoryGb: 288, reportedMib: [275040] },
  { model: 'gb300', memoryGb: 252, reportedMib: [256703] },
  { model: 'gb300', memoryGb: 288, reportedMib: [284208] },
  // These share the machine's memory, of which the OS sees slightly less than the marketed size.
  { model: 'gb10', memoryGb: 128, reportedMib: [124610, 122548] },
  { model: 'thor', memoryGb: 128, reportedMib: [125748] },
  { model: 'mi300x', memoryGb: 192, reportedMib: [196592] }
])

/** Sizes with which GPUs are sold, for models that are not in `MARKETED_GPUS`. */
const COMMON_SIZES_GB = [
  1, 2, 3, 4, 5, 6, 8, 10, 11, 12, 16, 20, 24, 32, 40, 48, 64, 80, 94, 96, 128, 141, 144, 180, 192, 256, 288
]

/**
 * The fraction by which a driver's figure may fall short of the marketed size. ECC takes 6.3 % of a 48 GB GPU with
 * GDDR6.
 */
const MAX_SHORTFALL = 0.1

/** Words in product names that identify the vendor, form factor or product line, not the model. */
const NOISE_WORDS = new Set(
  'nvidia amd intel geforce tesla quadro instinct radeon corporation graphics gpu generation pcie pcie4 pcie5 nvl oem hbm2 hbm2e hbm3 hbm3e sxm sxm2 sxm3 sxm4 sxm5 oam blackwell server workstation edition max q with design d v2 jetson agx tm r'.split(
    ' '
  )
)

/** Words that name a line of AMD's GPUs. In NVIDIA's names `PRO` belongs to the model. */
const RADEON_LINES = new Set(['ai', 'pro'])

/**
 * Matches the first word of a data center GPU's name: `a100`, `l40s`, `gb300`, `mi355x`. The remaining words describe
 * form factor, memory or cooling, as in `B300 SXM6 AC` and `GH200 144G HBM3e`.
 */
const DATA_CENTER_MODEL = /^[a-z]{1,2}\d{1,3}[a-z]{0,2}$/

/** The words of a product name in lower case. */
function words(name: string): string[] {
  return name
    .toLowerCase()
    .split(/[^a-z0-9.]+/)
    .map((word) => word.replaceAll('.', ''))
    .filter((word) => word !== '')
}

/**
 * The class of a GPU: lower-case letters and digits, as used in requests, keys and topics. `NVIDIA A100-SXM4-80GB`
 * becomes `a100`, `NVIDIA GeForce RTX 4090` becomes `rtx4090`, and `NVIDIA RTX A6000` becomes `a6000`. MIG slices
 * (`a100mig`) and laptop chips (`rtx4090laptop`) are separate classes, because neither equals the full GPU. Idempotent.
 * Returns '' if no word is left.
 */
export function gpuClass(product: string): string {
  const nameWords = words(product)
  const mig = nameWords.includes('mig')
  const wordsBeforeMig = mig ? nameWords.slice(0, nameWords.indexOf('mig')) : nameWords
  const isRadeon = nameWords.includes('radeon')
  const model = wordsBeforeMig.filter(
    (word) => !NOISE_WORDS.has(word) && !/^\d+gb$/.test(word) && !(isRadeon && RADEON_LINES.has(word))
  )
  const [first = ''] = model
  const name = DATA_CENTER_MODEL.test(first) && !model.includes('laptop') ? first : model.join('')
  return name.replace(/^rtxa(\d)/, 'a$1') + (mig ? 'mig' : '')
}

/**
 * Whether a class is an AMD GPU. Programs for CUDA do not run there, so a job gets one only if it names the model.
 */
export function isAmdClass(model: string): boolean {
  return /^(mi\d|rx\d|w\d{4}|r9\d{3}|v(520|620|710)$|8\d{3}s$)/.test(model)
}

/** Whether a class is one of NVIDIA's data center GPUs, on which CUDA's forward compatibility works. */
export function isDataCenterClass(model: string): boolean {
  return /^(p40?|[pv]100s?|t4g?|a(2|10g?|16|30|40)|l(4|20|40s?)|[ah][18]00|h20|g?h200|g?b[123]00)(mig)?$/.test(model)
}

/**
 * The marketed size in GB of a GPU that reports `vramMib`. For a known model it is the nearest of its own sizes. For
 * others it is the smallest common size that is at least the reported one and at most a tenth above it, or else the
 * reported size rounded to whole GiB. 0 for 0.
 */
export function marketedGb(model: string, vramMib: number): number {
  if (!(vramMib > 0)) return 0
  const name = gpuClass(model)
  const nearest = MARKETED_GPUS.filter((gpu) => gpu.model === name)
    .map((gpu) => ({ gb: gpu.memoryGb, off: Math.min(...gpu.reportedMib.map((mib) => Math.abs(mib - vramMib))) }))
    .filter((size) => size.off <= size.gb * 1024 * MAX_SHORTFALL)
    .sort((a, b) => a.off - b.off)[0]
  if (nearest !== undefined) return nearest.gb
  const gib = vramMib / 1024
  return (
    COMMON_SIZES_GB.find((gb) => gb >= gib - 0.01 && gb * (1 - MAX_SHORTFALL) <= gib) ?? Math.max(1, Math.round(gib))
  )
}

/** The memory that a driver would report for a marketed GPU. For an unknown GPU: GB × 1024 MiB. */
export function reportedMib(model: string, memoryGb: number): number {
  const name = gpuClass(model)
  const gpu = MARKETED_GPUS.find((gpu) => gpu.model === name && gpu.memoryGb === memoryGb)
  return gpu?.reportedMib[0] ?? memoryGb * 1024
}

/** The known marketed sizes of a class, ascending. Empty for an unknown class. */
export function marketedSizes(model: string): number[] {
  const name = gpuClass(model)
  return MARKETED_GPUS.filter((gpu) => gpu.model === name)
    .map((gpu) => gpu.memoryGb)
    .sort((a, b) => a - b)
}
