/** The price and the time limit that the node quotes for a form. Submitting the form's prices makes them the ceiling. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { DEFAULT_TERM_MS } from '../../../../protocol/limits.ts'
import { formatAmount, formatTotal } from '../../../core/text/money.ts'
import type { LimitView } from '../../../jobs/limit/monthly-limit.ts'
import { capitalised } from '../../format/text.ts'
import { duration, HOUR_MS } from '../../format/units.ts'
import { currentPriceLines, nonFreeRanges } from '../../job-text/prices.ts'
import type { JobQuote } from '../../schema/models.ts'
import { type Live, useLive } from '../api.tsx'
import { MissingLimit } from '../home/spending.tsx'
import { ErrorNotice } from '../parts/layout.tsx'

const POLL_INTERVAL_MS = 30_000
const DEBOUNCE_MS = 300

/** The quote for exactly these flags of `swarm run`. It has no data while they are being edited. */
export function useQuote(flags: Readonly<Record<string, string | true>>): Live<JobQuote> {
  const query = new URLSearchParams(Object.entries(flags).map(([name, value]) => [name, String(value)])).toString()
  const isSettled = useDebounced(query) === query
  return useLive<JobQuote>(isSettled ? `providers/quote?${query}` : undefined, POLL_INTERVAL_MS)
}

/** Debounces a text whose request is too expensive for every keystroke. */
export function useDebounced(text: string): string {
  const [debounced, setDebounced] = useState(text)
  useEffect(() => {
    const timer = setTimeout(() => setDebounced(text), DEBOUNCE_MS)
    return () => clearTimeout(timer)
  }, [text])
  return debounced
}

interface QuoteTextProps {
  quote: JobQuote
  /** A sentence that tells the user what they are billed for. */
  billing: string
  /** The expected run time. */
  expectedMs?: number | undefined
}

export function LiveQuote({ of, ...props }: { of: Live<JobQuote> } & Omit<QuoteTextProps, 'quote'>): JSX.Element {
  const { data, failure } = of
  return (
    <div class="quote" aria-live="polite">
      <ErrorNotice failure={failure} />
      {data !== undefined && <QuoteText quote={data} {...props} />}
      {data === undefined && failure === undefined && <p class="muted">Asking providers for their prices …</p>}
    </div>
  )
}

export function QuoteText({ quote, billing, expectedMs }: QuoteTextProps): JSX.Element {
  const { data: spending } = useLive<LimitView>('limit', POLL_INTERVAL_MS)
  const { prices, isPriceCeiling, unitsPerJob = 1, maxTimeMs, maxTimeBy } = quote
  const charged = nonFreeRanges(prices)
  const [price = ''] = currentPriceLines({ ...quote, isPriceCeiling: false })
  const costOf = (ms: number): string =>
    charged
      .map(({ highestMicro, currency }) =>
        formatTotal(Math.ceil((highestMicro * unitsPerJob * ms) / HOUR_MS), currency)
      )
      .join(' or ')
  const limit = spending?.limit
  return (
    <>
      {prices.length === 0 ? (
        <p class="notice warn">
          No provider that fits has stated a price. If one accepts the work, you pay what it asks, within your limits.
        </p>
      ) : (
        <p>
          <strong>{charged.length === 0 ? 'Price: free' : capitalised(price)}.</strong> {charged.length > 0 && billing}{' '}
          {isPriceCeiling === true
            ? 'This is also the price ceiling.'
            : 'Your maximum cost replaces the price ceiling.'}
        </p>
      )}
      {charged.length > 0 && expectedMs !== undefined && (
        <p>
          In {duration(expectedMs)}, it costs up to about <strong>{costOf(expectedMs)}</strong>.
        </p>
      )}
      {maxTimeMs !== undefined && (
        <p>
          <strong>Time limit: {duration(maxTimeMs)}.</strong> It is stopped then
          {maxTimeBy === 'network' && ", by the network's limit for other people's machines"}
          {/* Providers with a shorter limit accept only a job with the default. */}
          {maxTimeMs === DEFAULT_TERM_MS && ", or earlier if its provider's own limit is shorter"}.
        </p>
      )}
      {expectedMs !== undefined && expectedMs > (maxTimeMs ?? Infinity) && (
        <p class="notice warn">It is expected to need longer than its time limit.</p>
      )}
      <MissingLimit prices={prices} />
      {charged.length > 0 && limit !== undefined && (
        <p class="muted">Your monthly limit is {formatAmount(limit.micro, limit.currency)}.</p>
      )}
    </>
  )
}
