/**
 * needrestart restarts each service that uses an updated library. Ubuntu Server runs it after every unattended upgrade,
 * and a restart of the node ends the jobs on it. So each system service of Swarm has a file that excludes it.
 */
import { existsSync, rmdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'

export class NeedrestartExclusion {
  readonly #service: string
  readonly #file: string

  /** @param dir needrestart's configuration directory */
  constructor(dir: string, service: string) {
    this.#service = service
    this.#file = join(dir, 'conf.d', `${service}.conf`)
  }

  /** Also works before needrestart is installed. Keeps an existing file, which the owner may have edited. */
  add(): void {
    if (existsSync(this.#file)) return
    const text = `# Written by Swarm, and removed by \`swarm service remove\`. A restart would end the jobs on this machine.
# To let needrestart restart the node, change the 0 to 1.
$nrconf{override_rc}{qr(^${this.#service}\\.service$)} = 0;
`
    makeFolderSync(dirname(this.#file), 0o755)
    replaceFileSync(this.#file, text, { mode: 0o644 })
  }

  remove(): void {
    rmSync(this.#file, { force: true })
    try {
      rmdirSync(dirname(this.#file))
      rmdirSync(dirname(dirname(this.#file)))
    } catch {
      // They contain files of needrestart, or of another node.
    }
  }
}
