/** The provider settings: price, hours and power limit. Changes persist across node restarts. */
import type { JSX } from 'preact'
import { formatAmount, parseAmount } from '../../../core/text/money.ts'
import { priceText } from '../../format/units.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { apiRequest, Failure } from '../api.tsx'
import { DialogButton, Field, type FieldProps, formText } from '../parts/controls.tsx'
import { Card, LocalOnly } from '../parts/layout.tsx'
import { confinedText, sandboxFields } from '../../format/sandbox.ts'

const PRICE_FORMATS = 'an amount of money such as 0.40USD, or a number of credits such as 0.5'

export function ProviderSettingsCard({ status }: { status: NodeStatus }): JSX.Element {
  const { provider } = status
  const { settings, hours = '' } = provider
  const { priceMicroPerGpuHour, currency, chargeFriends, powerLimit = '' } = settings
  const friendsSuffix = currency === undefined ? '' : chargeFriends === true ? ', friends too' : ', free for friends'
  const save = async (patch: object): Promise<unknown> =>
    await apiRequest('PATCH', 'provider', { ...patch, save: true })
  const savePrice = async (text: string): Promise<unknown> => {
    const price = parseAmount(text)
    if (price === undefined) throw new Failure(400, { message: `the price must be ${PRICE_FORMATS}`, hint: '' })
    return await save({ priceMicroPerGpuHour: price.micro, currency: price.currency })
  }
  const hasGpus = settings.units.some(({ vramMib }) => vramMib > 0)
  return (
    <Card title="Provider settings">
      <dl class="terms">
        <SettingRow
          title="Price"
          of="the price"
          now={
            priceMicroPerGpuHour === 0
              ? 'free'
              : `${formatAmount(priceMicroPerGpuHour, currency)} per hour${friendsSuffix}`
          }
          onSave={savePrice}
          label="Price per GPU hour"
          value={priceText(priceMicroPerGpuHour, currency)}
          hint={`Enter ${PRICE_FORMATS}.`}
          required
        />
        <SettingRow
          title="Hours"
          of="the hours"
          now={hours === '' ? 'always' : hours}
          onSave={async (text) => await save({ hours: text })}
          label="Hours when jobs are accepted"
          value={hours}
          hint="For example 22-8, or mon-fri 18-8, sat-sun. Leave empty for always."
        />
        {hasGpus && (
          <SettingRow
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

interface SettingRowProps extends FieldProps {
  title: string
  /** Names the setting that the button changes, for screen readers. */
  of: string
  /** The dialog's title. Defaults to `title`. */
  heading?: string
  /** The current value, as displayed. */
  now: string
  onSave: (text: string) => Promise<unknown>
}

/** One setting, with a button to change it. */
function SettingRow({ title, of, heading = title, now, onSave, ...field }: SettingRowProps): JSX.Element {
  return (
    <div>
      <dt>{title}</dt>
      <dd>
        <span>{now}</span>
        <LocalOnly>
          <DialogButton
            button="Change"
            of={of}
            title={heading}
            confirm="Save"
            onConfirm={async (form) => await onSave(formText(form, 'term'))}
          >
            <Field name="term" {...field} />
          </DialogButton>
        </LocalOnly>
      </dd>
    </div>
  )
}
