/**
 * Tracks the budget of agents that use `swarm mcp`. Clients restart their MCP servers often, so it is stored in the
 * node's data directory, and shared by all servers of that node.
 */
import { randomUUID } from 'node:crypto'
import { withFileLock } from '../../core/disk/file-lock.ts'
import { CliError } from '../command/errors.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { DAY_MS, HOUR_MS, priceText } from '../format/units.ts'
import { formatAmount } from '../../core/text/money.ts'
import type { Currency } from '../../../protocol/messages/payment.ts'
import { writeState, readState } from '../../core/state/state-files.ts'

/** The limit applies to a sliding window of this length. */
export const WINDOW_MS = DAY_MS
/** Billable time after a job's time limit, in which it saves its work and packs its files. */
export const BILLED_SHUTDOWN_MS = 5 * 60_000
/** The lowest possible price limit, since 0 means unlimited. */
const MIN_PRICE_MICRO = 1

/** A job or a service that an agent has started. */
export interface Expense {
  id: string
  kind: 'job' | 'service'
  /** The job's id, or the service's name. Empty while it is being submitted. */
  name: string
  startedAt: number
  endsAt: number
  /** Undefined if its costs are in credits. */
  currency?: Currency | undefined
  /** The worst-case cost. */
  mostMicro: number
  /** Whether its providers, and so its price, can change while it runs. */
  isElastic?: boolean | undefined
  /** How much later it ends, because it waited for other jobs. */
  delayMs?: number | undefined
  /** The final cost. Absent until it is settled. */
  paidMicro?: number
}

/** The node's current amount for an expense: its worst-case cost, or its final cost if `isOver`. */
export type CostOf = (expense: Expense) => Promise<{ micro: number; isOver: boolean; delayMs?: number }>

export interface SpendingOptions {
  file: string
  limitMicro: number
  /** If undefined, the limit is in credits, and agents spend no money. */
  currency?: Currency | undefined
  costOf: CostOf
}

export class Spending {
  readonly limitMicro: number
  readonly currency: Currency | undefined
  readonly #file: string
  readonly #costOf: CostOf

  constructor({ file, limitMicro, currency, costOf }: SpendingOptions) {
    this.currency = currency
    this.limitMicro = limitMicro
    this.#file = file
    this.#costOf = costOf
  }

  /** The remaining budget. Running work counts at its worst-case cost. */
  async leftMicro(): Promise<number> {
    return await this.#updateExpenses((expenses) => ({ expenses, result: this.#remainingMicro(expenses) }))
  }

  /**
   * Reserves budget for a job or a service, and starts it with the highest price per GPU hour that the reservation
   * allows. If it fails to start, the reservation is released.
   * @param request `requestedMicro` defaults to half of the remaining budget, so that a second job can start too
   * @param start resolves with the job's ID or the service's name
   * @throws CliError if the remaining budget is less than `requestedMicro`
   */
  async spend<T extends { name: string }>(
    request: Pick<Expense, 'kind' | 'isElastic'> & {
      units: number
      forMs: number
      requestedMicro?: number | undefined
    },
    start: (limit: { priceMicro: number; perHourMicro: number }) => Promise<T>
  ): Promise<T> {
    const { kind, units, forMs, requestedMicro, isElastic } = request
    const unitHours = (units * (forMs + BILLED_SHUTDOWN_MS)) / HOUR_MS
    const id = randomUUID()
    const priceMicro = await this.#updateExpenses((expenses) => {
      const remaining = this.#remainingMicro(expenses)
      const requested = requestedMicro ?? Math.floor(remaining / 2)
      if (requested > remaining) throw this.#overBudgetError(requested, remaining)
      const price = Math.max(MIN_PRICE_MICRO, Math.floor(requested / unitHours))
      const startedAt = Date.now()
      const expense = {
        id,
        kind,
        name: '',
        startedAt,
        endsAt: startedAt + forMs,
        mostMicro: Math.ceil(price * unitHours)
      }
      return { expenses: [...expenses, { ...expense, isElastic, currency: this.currency }], result: price }
    })
    try {
      const started = await start({ priceMicro, perHourMicro: priceMicro * units })
      await this.#updateExpenses((expenses) => ({
        expenses: expenses.map((one) => (one.id === id ? { ...one, name: started.name } : one)),
        result: undefined
      }))
      return started
    } catch (error) {
      await this.#updateExpenses((expenses) => ({
        expenses: expenses.filter((one) => one.id !== id),
        result: undefined
      }))
      throw error
    }
  }

  #remainingMicro(expenses: readonly Expense[]): number {
    const counted = expenses.filter(({ currency }) => currency === this.currency)
    return Math.max(
      0,
      this.limitMicro - counted.reduce((sum, { mostMicro, paidMicro }) => sum + (paidMicro ?? mostMicro), 0)
    )
  }

  #overBudgetError(requestedMicro: number, leftMicro: number): CliError {
    const message = `${formatAmount(requestedMicro, this.currency)} exceed the ${priceText(leftMicro, this.currency)} left of the agents' 24-hour budget of ${priceText(this.limitMicro, this.currency)}`
    const hint =
      'request less, stop what is no longer needed, or ask the user to start `swarm mcp` with a higher --max-cost'
    return new CliError(ExitCode.usage, 'ERR_AGENT_LIMIT', message, hint)
  }

  /** Refreshes and modifies the expenses under a file lock that all MCP servers share. */
  async #updateExpenses<T>(update: (expenses: Expense[]) => { expenses: Expense[]; result: T }): Promise<T> {
    return await withFileLock(
      `${this.#file}.lock`,
      async () => {
        const stored = readState<{ expenses: Expense[] }>(this.#file, 'agents.json') ?? { expenses: [] }
        const refreshed = await Promise.all(stored.expenses.map(async (one) => await this.#withCurrentCost(one)))
        const { expenses, result } = update(refreshed.filter(isRecent))
        writeState(this.#file, { expenses })
        return result
      },
      () => {}
    )
  }

  async #withCurrentCost(expense: Expense): Promise<Expense> {
    if (expense.paidMicro !== undefined || expense.name === '') return expense
    const { micro, isOver, delayMs } = await this.#costOf(expense)
    return isOver
      ? { ...expense, delayMs, paidMicro: micro, endsAt: Math.min(expense.endsAt, Date.now() - (delayMs ?? 0)) }
      : { ...expense, delayMs, mostMicro: micro }
  }
}

function isRecent({ endsAt, delayMs = 0 }: Expense): boolean {
  return endsAt + delayMs > Date.now() - WINDOW_MS
}
