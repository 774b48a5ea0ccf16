/** Shows whether this machine accepts jobs from others, with the buttons to change that. */
import type { JSX } from 'preact'
import { momentText } from '../../../core/text/moment.ts'
import { formatAmount } from '../../../core/text/money.ts'
import { count, HOUR_MS } from '../../format/units.ts'
import { units } from '../../format/gpus.ts'
import type { NodeStatus, ProviderView } from '../../../jobs/node.ts'
import { apiRequest } from '../api.tsx'
import { DialogButton, Button, ConfirmButton } from '../parts/controls.tsx'
import { UntrustedText, LocalOnly } from '../parts/layout.tsx'

/**
 * True if hosting jobs is disabled or impossible on this machine. False for a provider that is only paused or has a
 * full disk.
 */
export function onlySubmits(provider: ProviderView): boolean {
  const { settings, leases, draining, closed } = provider
  if (settings.offering || draining || closed !== undefined || leases.length > 0) return false
  return isDisabled(provider) || settings.runtimeMissing !== ''
}

function isDisabled({ notOfferedCode }: ProviderView): boolean {
  return notOfferedCode === 'disabled'
}

export function ProviderStatus({ status }: { status: NodeStatus }): JSX.Element {
  const { provider, name } = status
  const { title, text, look } = describeState(provider)
  const isPausedOrDraining = provider.draining || provider.closed?.by === 'pause'
  return (
    <section class="hero">
      <div>
        <h1>
          <UntrustedText>{name}</UntrustedText>
        </h1>
        <p>
          <span class={`state ${look}`}>{title}</span> {text}
        </p>
      </div>
      <div class="actions">
        {isPausedOrDraining ? (
          <Button look="main" onClick={async () => await apiRequest('POST', 'provider/resume')}>
            Resume
          </Button>
        ) : provider.settings.offering || provider.closed !== undefined ? (
          <>
            <PauseButton />
            <ConfirmButton
              button="Drain"
              title="Drain this machine?"
              confirmLook="main"
              request={['POST', 'drain', {}]}
            >
              Running jobs finish, then your own services stop on this machine. No new jobs are accepted until you
              resume.
            </ConfirmButton>
          </>
        ) : (
          <LocalOnly>
            {onlySubmits(provider) && (
              <a class="button main" href="#/run">
                Start a job
              </a>
            )}
            <Button onClick={async () => await apiRequest('PATCH', 'provider', { offering: true, save: true })}>
              Offer this machine
            </Button>
          </LocalOnly>
        )}
      </div>
    </section>
  )
}

/**
 * The provider's state for display. `look` is the badge's CSS class, where `rest` means inactive. `provider.closed` is
 * set while the provider is paused or outside its scheduled hours.
 */
function describeState(provider: ProviderView): {
  title: string
  text: string
  look: string
} {
  const { settings, leases, draining, notOffered = '', closed } = provider
  if (draining)
    return leases.length === 0
      ? { title: 'Paused', text: 'No jobs are running, and new jobs are not accepted.', look: 'rest' }
      : {
          title: 'Draining',
          text: `Waiting for ${count(leases.length, 'job')} to finish. New jobs are not accepted.`,
          look: 'rest'
        }
  if (closed !== undefined) {
    const until = closed.untilAt === undefined ? 'you resume' : momentText(closed.untilAt, Date.now())
    return {
      title: 'Paused',
      text: `${closed.by === 'hours' ? 'Outside scheduled hours, ' : ''}until ${until}.`,
      look: 'rest'
    }
  }
  if (!settings.offering) {
    const text = isDisabled(provider) ? 'This machine only submits jobs.' : notOffered || settings.runtimeMissing
    return { title: 'Not offered', text, look: onlySubmits(provider) ? 'rest' : 'bad' }
  }
  const price = settings.priceMicroPerGpuHour
  const cost = price === 0 ? 'free of charge' : `${formatAmount(price, settings.currency)} per hour`
  return { title: 'Accepting jobs', text: `${units(settings.units)}, ${cost}.`, look: 'good' }
}

function PauseButton(): JSX.Element {
  const choices: Array<[string, string, number | undefined]> = [
    ['1', 'For 1 hour', HOUR_MS],
    ['3', 'For 3 hours', 3 * HOUR_MS],
    ['morning', 'Until tomorrow at 8:00', undefined],
    ['open', 'Until I resume', undefined]
  ]
  const pause = async (form: FormData): Promise<unknown> => {
    const chosen = form.get('for')
    // Hour 32 is 8:00 tomorrow.
    const msUntilMorning = new Date().setHours(32, 0, 0, 0) - Date.now()
    const forMs = chosen === 'morning' ? msUntilMorning : choices.find(([value]) => value === chosen)?.[2]
    return await apiRequest('POST', 'provider/pause', {
      ...(forMs === undefined ? {} : { forMs }),
      now: form.has('now')
    })
  }
  return (
    <DialogButton button="Pause" title="Pause new jobs" confirm="Pause" onConfirm={pause}>
      <fieldset>
        <legend class="unseen">Duration</legend>
        {choices.map(([value, text], index) => (
          <label class="choice">
            <input type="radio" name="for" value={value} defaultChecked={index === 0} /> {text}
          </label>
        ))}
      </fieldset>
      <label class="choice">
        <input type="checkbox" name="now" /> Also stop running jobs. They can save a checkpoint first.
      </label>
    </DialogButton>
  )
}
