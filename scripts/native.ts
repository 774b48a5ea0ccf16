/** Checks and prebuilds the C networking library that jobs use. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { compile, findCompiler } from '../node/machine/privileged/shared-network/build.ts'

/** Compiles the library for each architecture that has a compiler on this machine. */
export async function prebuildNative(dist: string): Promise<void> {
  for (const arch of ['x64', 'arm64']) {
    const compiler = findCompiler(arch)
    if (compiler !== undefined)
      await compile(compiler, join(dist, 'node/machine/privileged/shared-network/prebuilds', arch))
    else console.error(`No C compiler for Linux on ${arch}: providers without root will need their own there.`)
  }
}

/** Warnings are errors only here, so that a provider's newer compiler still builds the code. */
export async function nativeProblems(): Promise<string[]> {
  const compiler = findCompiler()
  if (compiler === undefined)
    return process.platform === 'linux' ? ['no C compiler: apt-get install gcc libc6-dev'] : []
  const folder = mkdtempSync(join(tmpdir(), 'swarm-native-'))
  try {
    await compile(compiler, folder, ['-O2', '-Wall', '-Wextra', '-Wshadow', '-Werror'])
    return []
  } catch (error) {
    return [(error as Error).message]
  } finally {
    rmSync(folder, { recursive: true })
  }
}
