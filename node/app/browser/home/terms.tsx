/** On which terms jobs of others run here. Changes also hold after a restart of the node. */
import type { JSX } from 'preact'
import { formatAmount, parseAmount } from '../../../core/text/money.ts'
import { priceText } from '../../format/units.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { ask, Failure } from '../api.tsx'
import { Ask, Field, type FieldProps, textIn } from '../parts/controls.tsx'
import { Card, OnlyHere } from '../parts/layout.tsx'
import { confinedText, sandboxFields } from '../../format/sandbox.ts'

const PRICE_FORMS = 'an amount of money such as 0.40USD, or a number of credits such as 0.5'

export function Terms({ status }: { status: NodeStatus }): JSX.Element {
  const { provider } = status
  const { settings, hours = '' } = provider
  const { priceMicroPerGpuHour, currency, chargeFriends, powerLimit = '' } = settings
  const friends = currency === undefined ? '' : chargeFriends === true ? ', friends too' : ', free for friends'
  const save = async (patch: object): Promise<unknown> => await ask('PATCH', 'provider', { ...patch, save: true })
  const savePrice = async (text: string): Promise<unknown> => {
    const price = parseAmount(text)
    if (price === undefined) throw new Failure(400, { message: `the price must be ${PRICE_FORMS}`, hint: '' })
    return await save({ priceMicroPerGpuHour: price.micro, currency: price.currency })
  }
  const hasGpus = settings.units.some(({ vramMib }) => vramMib > 0)
  return (
    <Card title="Provider settings">
      <dl class="terms">
        <Term
          title="Price"
          of="the price"
          now={
            priceMicroPerGpuHour === 0 ? 'free' : `${formatAmount(priceMicroPerGpuHour, currency)} per hour${friends}`
          }
          onSave={savePrice}
          label="Price per GPU hour"
          value={priceText(priceMicroPerGpuHour, currency)}
          hint={`Enter ${PRICE_FORMS}.`}
          required
        />
        <Term
          title="Hours"
          of="the hours"
          now={hours === '' ? 'always' : hours}
          onSave={async (text) => await save({ hours: text })}
          label="Hours when jobs are accepted"
          value={hours}
          hint="For example 22-8, or mon-fri 18-8, sat-sun. Leave empty for always."
        />
        {hasGpus && (
          <Term
            title="Power"
            of="the power limit"
            heading="Power limit"
            now={powerLimit === '' ? 'GPU default' : `at most ${powerLimit}`}
            onSave={async (text) => await save({ powerLimit: text })}
            label="Maximum power per GPU during jobs"
            value={powerLimit}
            hint="For example 250W. Leave empty for the GPU's default."
          />
        )}
        {Object.entries({ ...sandboxFields(provider), confined: confinedText(status) }).map(
          ([title, text]) =>
            text !== '' && (
              <div>
                <dt>{title[0]?.toUpperCase() + title.slice(1)}</dt>
                <dd>{text}</dd>
              </div>
            )
        )}
      </dl>
    </Card>
  )
}

interface TermProps extends FieldProps {
  title: string
  /** What the button changes, for those who hear the page. */
  of: string
  /** The title of the form. Default: that of the term. */
  heading?: string
  now: string
  onSave: (text: string) => Promise<unknown>
}

/** One of the terms, with a button that changes it. */
function Term({ title, of, heading = title, now, onSave, ...field }: TermProps): JSX.Element {
  return (
    <div>
      <dt>{title}</dt>
      <dd>
        <span>{now}</span>
        <OnlyHere>
          <Ask
            button="Change"
            of={of}
            title={heading}
            confirm="Save"
            onConfirm={async (form) => await onSave(textIn(form, 'term'))}
          >
            <Field name="term" {...field} />
          </Ask>
        </OnlyHere>
      </dd>
    </div>
  )
}
