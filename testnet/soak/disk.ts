/** A small tmpfs for a node's data directory, so that the soak test can fill a disk without harming the machine. */
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, symlinkSync, writeSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { command } from '../local/command.ts'

const SIZE_MIB = 1024
const FILLER_FILE = 'filler'

export class SmallDisk {
  readonly dir: string

  constructor(dir: string) {
    this.dir = dir
  }

  /**
   * Mounts the tmpfs and links `dataDir` to it. Resolves with an error message if this machine does not allow mounting.
   */
  async mount(dataDir: string): Promise<string | undefined> {
    mkdirSync(this.dir, { recursive: true, mode: 0o700 })
    mkdirSync(dirname(dataDir), { recursive: true, mode: 0o755 })
    // Use a symlink, because a mount point inside the testnet's directory would prevent its removal at the end.
    symlinkSync(this.dir, dataDir)
    try {
      await command('mount', ['-t', 'tmpfs', '-o', `size=${SIZE_MIB}m,mode=700`, 'swarm-soak', this.dir])
      return undefined
    } catch (error) {
      return (error as Error).message
    }
  }

  /** Uses up all remaining space. */
  fill(): void {
    const file = openSync(join(this.dir, FILLER_FILE), 'w')
    try {
      for (let size = 2 ** 20; size >= 1; size = Math.floor(size / 2)) writeUntilFull(file, Buffer.alloc(size, 1))
    } finally {
      closeSync(file)
    }
  }

  free(): void {
    rmSync(join(this.dir, FILLER_FILE), { force: true })
  }

  /** Also removes mounts left behind by earlier soak tests that were killed. */
  async unmount(): Promise<void> {
    const isMounted = (): boolean => readFileSync('/proc/mounts', 'utf8').includes(` ${this.dir} tmpfs `)
    while (isMounted()) await command('umount', ['--lazy', this.dir])
  }
}

function writeUntilFull(file: number, chunk: Buffer): void {
  try {
    while (writeSync(file, chunk) === chunk.length);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
  }
}
