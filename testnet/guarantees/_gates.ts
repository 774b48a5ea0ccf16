/** Watches the gates of `_deputy-rows.ts` on providers, and opens them. */
import { isAlive, commandLine, type ProcessId } from '../../node/machine/privileged/host/process-table.ts'
import { processesOf, signalProgram } from '../local/_processes.ts'

interface Gate {
  work: string
  stage: string
  process: ProcessId
}

export class Gates {
  readonly #providers: readonly string[]
  /** A program cannot pass a gate unseen, so this has every run. */
  readonly #seen = new Map<string, Gate>()

  /** @param providers their peer IDs */
  constructor(providers: readonly string[]) {
    this.#providers = providers
  }

  /** The variable with which the programs of this work name their gates. */
  static variableOf(work: string): string {
    return `GATE=gate ${work}`
  }

  /** The stages that this work has begun, in alphabetical order. */
  runsOf(work: string): string[] {
    return this.#look()
      .flatMap((gate) => (gate.work === work ? gate.stage : []))
      .toSorted()
  }

  isWaiting(work: string, stage: string): boolean {
    return this.#look().some((gate) => gate.work === work && gate.stage === stage && isAlive(gate.process))
  }

  /** @param stage default: all */
  open(stage?: string): void {
    for (const gate of this.#look()) if (gate.stage === (stage ?? gate.stage)) signalProgram(gate.process)
  }

  #look(): Gate[] {
    for (const peer of this.#providers)
      for (const process of processesOf(peer, ([name = '']) => name.startsWith('gate '))) {
        const [, work, stage] = commandLine(process.pid)[0]?.split(' ') ?? []
        if (work !== undefined && stage !== undefined)
          this.#seen.set(`${process.pid} ${process.startTime}`, { work, stage, process })
      }
    return [...this.#seen.values()]
  }
}
