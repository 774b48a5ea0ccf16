/**
 * Runs scripts of nft in the node's own namespace. A provider has a shell that waits for them: a path of a tunnel is often
 * set while a mesh forms, and starting nft from the node itself would stop the node meanwhile (see `helper.ts`).
 */
import { run } from '../host/command.ts'
import { NetShell } from './net-shell.ts'

/** A path of the namespace that `nsenter` is in already. */
const OWN_NAMESPACE = '/proc/self/ns/net'

/** The scripts of one node. */
export class HostShell {
  #shell: NetShell | undefined

  /** Keeps a shell running from now on, or ends it. */
  async keepReady(isWanted: boolean): Promise<void> {
    const shell = this.#shell
    this.#shell = isWanted ? (shell ?? new NetShell(OWN_NAMESPACE)) : undefined
    if (!isWanted) await shell?.close()
  }

  /** Applies a script as a whole. Rejects with `tool-failed`. */
  async nft(script: string): Promise<void> {
    const argv: [string, ...string[]] = ['nft', '-f', '-']
    if (this.#shell?.isAlive === false) this.#shell = new NetShell(OWN_NAMESPACE)
    await (this.#shell?.run([{ argv, input: script }]) ?? run(argv, script))
  }
}
