/** Builds a provider image: runs the steps of build.sh, and keeps only their results. */
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, renameSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { CODE_FOLDER } from '../../../core/installation.ts'
import { measurementsOf } from '../evidence/measurements.ts'
import type { Measurements } from '../evidence/schema.ts'

export const SCRIPTS_FOLDER = join(CODE_FOLDER, 'node/jobs/attestation/image')
export const DEBIAN_MIRROR = 'http://deb.debian.org/debian'

/** The programs that a build needs on this machine, and their Debian packages. It downloads all others. */
export const BUILD_TOOLS = { mmdebstrap: 'mmdebstrap', unshare: 'util-linux', hostname: 'hostname' }

/** `unshare` flags that end a step's mounts and processes when the step exits. */
const UNSHARE_FLAGS = ['--mount', '--uts', '--pid', '--fork', '--kill-child', '--mount-proc']

const STEPS = {
  system: 'installing Debian 13',
  tools: 'downloading the kernel and the tools',
  nvidia: "building NVIDIA's driver (untested)",
  swarm: 'installing Swarm',
  python: 'installing Python and Ray',
  pack: 'packing the image'
}

export interface ImageOptions {
  /** An empty folder. */
  folder: string
  /** Swarm's npm package. */
  file: string
  mirror: string
  /** NVIDIA's Debian packages. */
  drivers: readonly string[]
  /** Runs `unshare` with these arguments. @throws if it fails */
  run: (title: string, args: string[], options: { cwd: string; env: NodeJS.ProcessEnv }) => Promise<void>
}

export interface BuiltImage {
  /** The unified kernel image, which requesters add to their accepted images. */
  image: string
  /** The bootable disk: that image on an EFI partition, and the root file system. */
  disk: string
  measurements: Measurements
}

export async function makeImage({ folder, file, mirror, drivers, run }: ImageOptions): Promise<BuiltImage> {
  const workDir = mkdtempSync(join(folder, '.building-'))
  try {
    copyFileSync(file, join(workDir, 'swarm.tgz'))
    if (drivers.length > 0) mkdirSync(join(workDir, 'nvidia'))
    for (const [index, driver] of drivers.entries()) copyFileSync(driver, join(workDir, 'nvidia', `${index}.deb`))
    for (const [name, title] of Object.entries(STEPS)) {
      if (name === 'nvidia' && drivers.length === 0) continue
      const args = [...UNSHARE_FLAGS, 'bash', join(SCRIPTS_FOLDER, 'build.sh'), name]
      await run(title, args, { cwd: workDir, env: { ...process.env, MIRROR: mirror } })
    }
    const measurements = measurementsOf(readFileSync(join(workDir, 'image.efi')))
    for (const name of ['image.efi', 'disk.img']) renameSync(join(workDir, name), join(folder, name))
    return { image: join(folder, 'image.efi'), disk: join(folder, 'disk.img'), measurements }
  } finally {
    await rm(workDir, { recursive: true, force: true })
  }
}
