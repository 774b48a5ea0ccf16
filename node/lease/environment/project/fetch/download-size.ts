/**
 * Estimates the download size of a job's packages before a provider resolves them, and finds smaller CPU builds of
 * PyTorch.
 */
import { hasCpuTorch } from './cuda-builds.ts'
import * as z from 'zod'
import { readTextFile } from '../../../../core/disk/text-file.ts'
import { rangeIn, satisfies } from '../../packages/version-ranges.ts'
import { parseToml } from '../../toml.ts'

/**
 * Matching versions of torch, torchvision and torchaudio, from PyTorch 2.13 down to 2.1. Not every patch release
 * exists, so `.0` is listed first.
 */
const RELEASES: ReadonlyArray<Record<string, string>> = Array.from({ length: 13 }, (_, age) => 13 - age).flatMap(
  (minor) =>
    [0, 1, 2].map((patch) => ({
      torch: `2.${minor}.${patch}`,
      torchvision: `0.${minor + 15}.${patch}`,
      torchaudio: `2.${minor}.${patch}`
    }))
)

const File = z.looseObject({ url: z.string().default(''), hash: z.string().default(''), size: z.number().optional() })
const Lock = z.looseObject({
  package: z
    .array(z.looseObject({ name: z.string(), wheels: z.array(File).default([]), sdist: File.optional() }))
    .default([])
})

/**
 * The total size of one file per package that the job installs from a `uv.lock`. Undefined if the lock lacks a size.
 * @param requirements the job's requirement lines, with hashes
 */
export function lockedBytes(path: string, requirements: string): number | undefined {
  const hashes = new Set(requirements.match(/sha256:[0-9a-f]{64}/g))
  const sizes = new Map<string, number>()
  for (const { name, wheels, sdist } of Lock.parse(parseToml(readTextFile(path))).package) {
    const files = [...wheels, sdist].filter((file) => hashes.has(file?.hash ?? ''))
    const file = files.find((each) => each?.url.includes('x86_64')) ?? files[0]
    if (file === undefined) continue
    if (file.size === undefined) return undefined
    sizes.set(name, file.size)
  }
  return sizes.size === 0 ? undefined : [...sizes.values()].reduce((sum, size) => sum + size)
}

/**
 * The requirements that replace CUDA builds of PyTorch with CPU builds. Empty if the given requirements need no CUDA
 * build, or match no known release.
 */
export function cpuBuilds(requirements: string): string[] {
  if (hasCpuTorch(requirements)) return []
  const lines = [
    ...requirements.matchAll(/^(torch(?:vision|audio)?)(?![\w.-])(?:\s*==\s*(\d+(?:\.\d+)+)(?![\d.*]))?.*/gm)
  ]
  if (lines.length === 0) return []
  const release = RELEASES.find((each) =>
    lines.every(([line, name = '', pin]) => satisfies(each[name] ?? '', pin ? `==${pin}` : rangeIn(line)))
  )
  const versions = new Map([['torch', release?.['torch']]])
  // Not every torch version has a matching torchaudio, so leave that choice to the resolver.
  for (const [, name = '', pin] of lines)
    versions.set(name, pin ?? (name === 'torchaudio' ? undefined : release?.[name]))
  if (versions.get('torch') === undefined) return []
  return [...versions].flatMap(([name, version]) => (version === undefined ? [] : `${name}==${version}+cpu`))
}
