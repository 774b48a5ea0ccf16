/** Builds provider images (bootable disk images for attested providers) with this checkout's `swarm attest build`. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { digestOfFile } from '../../../node/core/disk/file-bytes.ts'
import { COMMANDS_FOLDER } from '../../../node/core/installation.ts'
import { SCRIPTS_FOLDER } from '../../../node/jobs/attestation/image/builder.ts'
import { cachedBuild } from '../build/cache.ts'
import { printProgress, type Shell } from '../shell.ts'

export async function buildProviderImage(shell: Shell, folder: string, packageFile: string): Promise<void> {
  printProgress('  swarm attest build')
  await shell.run([join(COMMANDS_FOLDER, 'swarm'), 'attest', 'build', folder, '--package', packageFile])
}

/** Returns a folder with `image.efi` and `disk.img`. */
export async function providerImage(shell: Shell, packageFile: string): Promise<string> {
  const names = readdirSync(SCRIPTS_FOLDER).filter((name) => name.endsWith('.sh'))
  const scripts = names.map((name) => readFileSync(join(SCRIPTS_FOLDER, name), 'utf8'))
  const inputs = [await digestOfFile(packageFile), ...scripts]
  return await cachedBuild('provider-image', inputs, (folder) => buildProviderImage(shell, folder, packageFile))
}
