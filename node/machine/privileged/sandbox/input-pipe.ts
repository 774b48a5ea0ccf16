/** The pipe on a program's stdin. `enter.py` creates it, because Node has only sockets, which /dev/stdin cannot open. */
import type { ChildProcess } from 'node:child_process'
import { constants, fstatSync, openSync } from 'node:fs'
import { Socket } from 'node:net'
import { fileURLToPath } from 'node:url'
import { Helper } from '../host/helper.ts'

const READERS_SCRIPT = fileURLToPath(new URL('../process/supervisor/readers.py', import.meta.url))
/** Where `enter.py` keeps the writing end until its own stdin is closed. */
const WRITER_FD = 9

/** Belongs to a job, of which only the main program gets such a pipe. */
export class InputPipe {
  #inode: number | undefined
  #readers: Helper | undefined

  /** Takes over the writing end from a started `enter.py`. Undefined if the program has closed its end. */
  open(child: ChildProcess): Socket | undefined {
    try {
      // Until the child's exit is reported, its pid stands for no other process.
      if (child.exitCode !== null || child.signalCode !== null) return undefined
      const fd = openSync(`/proc/${child.pid}/fd/${WRITER_FD}`, constants.O_WRONLY | constants.O_NONBLOCK)
      this.#inode = fstatSync(fd).ino
      return new Socket({ fd, readable: false }).on('error', () => {})
    } catch (error) {
      if (['ENXIO', 'ENOENT'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
      // The program must not take the closed pipe for empty input.
      child.kill('SIGKILL')
      throw error
    } finally {
      child.stdin?.end()
    }
  }

  async isAwaited(pids: readonly number[]): Promise<boolean> {
    if (this.#inode === undefined) return false
    if (this.#readers?.isAlive !== true) this.#readers = new Helper(['python3', '-I', '-S', '-B', READERS_SCRIPT])
    return (await this.#readers.ask([this.#inode, ...pids].join(' '))) === 'true'
  }

  async close(): Promise<void> {
    this.#inode = undefined
    await this.#readers?.close()
  }
}
