/**
 * Runs nft scripts in the node's own namespace. A provider keeps a shell running for them: tunnel paths change often
 * while a mesh forms, and spawning nft from the node would block it each time (see `helper.ts`).
 */
import { run } from '../host/command.ts'
import { NetShell } from './net-shell.ts'

/** The current network namespace, so `nsenter` changes nothing. */
const OWN_NAMESPACE = '/proc/self/ns/net'

/** Runs one node's nft scripts. */
export class HostShell {
  #shell: NetShell | undefined

  /** Starts or stops the persistent shell. */
  async keepReady(isEnabled: boolean): Promise<void> {
    const shell = this.#shell
    this.#shell = isEnabled ? (shell ?? new NetShell(OWN_NAMESPACE)) : undefined
    if (!isEnabled) await shell?.close()
  }

  /** Applies a script atomically. Rejects with `tool-failed`. */
  async nft(script: string): Promise<void> {
    const argv: [string, ...string[]] = ['nft', '-f', '-']
    if (this.#shell?.isAlive === false) this.#shell = new NetShell(OWN_NAMESPACE)
    await (this.#shell?.run([{ argv, input: script }]) ?? run(argv, script))
  }
}
