/** Remembers the providers on which the user has agreed to run jobs without her paths or one directory, so that she is asked once. */
import { type ApiClient, responseJson } from '../../../http/client.ts'
import type { PlanRow } from '../../../job-text/plan.ts'
import { type Answer, changeAnswers, readAnswers } from '../../../submit/shell/consent.ts'
import { lacksMounts } from './brief-plan.ts'

/** These answers hold for all projects. `swarm consent` lists them under this heading. */
const HEADING = 'jobs without your paths'

export class AcceptedProviders {
  readonly #client: ApiClient
  readonly #dataDir: string

  constructor(client: ApiClient, dataDir: string) {
    this.#client = client
    this.#dataDir = dataDir
  }

  /** The rows that lack such a mount and need no question. All providers of a testnet are the user's own processes. */
  async among(rows: readonly PlanRow[]): Promise<PlanRow[]> {
    const answers = await this.#answersFor(rows)
    const known = readAnswers(this.#dataDir).filter(({ project }) => project === HEADING)
    const isKnown = ({ name, audience }: Answer): boolean =>
      audience.network.startsWith('testnet-') || known.some((answer) => answer.name === name)
    return [...answers].flatMap(([row, answer]) => (isKnown(answer) ? row : []))
  }

  async add(rows: readonly PlanRow[]): Promise<void> {
    const added = new Map([...(await this.#answersFor(rows)).values()].map((answer) => [answer.name, answer]))
    if (added.size === 0) return
    await changeAnswers(this.#dataDir, (answers) => [
      ...answers.filter(({ project, name }) => project !== HEADING || !added.has(name)),
      ...added.values()
    ])
  }

  /** The machines of a pool or a join token come and go, so one answer holds for them all. */
  async #answersFor(rows: readonly PlanRow[]): Promise<Map<PlanRow, Answer>> {
    const lacking = rows.filter((row) => lacksMounts(row) && row.role !== 'reserve')
    if (lacking.length === 0) return new Map()
    const [{ tokens }, { network }] = await Promise.all([
      responseJson(this.#client.people.tokens.$get()),
      responseJson(this.#client.status.$get())
    ])
    const answerFor = ({ peer, pool, name: provider }: PlanRow): Answer => {
      const token = tokens.find(({ machines }) => machines.some((machine) => machine.peer === peer))
      const name = pool === undefined ? (token === undefined ? peer : `join token ${token.id}`) : `pool ${pool}`
      const audience = { host: '', network, names: [provider] }
      return { project: HEADING, audience, kind: 'path', name, isAllowed: true }
    }
    return new Map(lacking.map((row) => [row, answerFor(row)]))
  }
}
