/**
 * The run form's privacy fields: which providers may run the job, and whether they are asked to delete it afterwards.
 */
import type { JSX } from 'preact'
import { useId } from 'preact/hooks'
import { ANYONE, defaultOnly, ONLY_KEYWORDS, othersText } from '../../../core/text/only.ts'
import type { NodeStatus, ProviderQueryResult } from '../../../jobs/node.ts'
import type { PeopleView } from '../../../jobs/people/people.ts'
import { useLive } from '../api.tsx'
import { ALL_PROVIDERS_QUERY } from '../network/kinds.ts'
import { formFlags } from '../parts/controls.tsx'

const REFRESH_MS = 30_000

export function PrivacyFields(): JSX.Element {
  const id = useId()
  const { data: setting } = useLive<{ only: string }>('privacy', REFRESH_MS)
  const { data: people } = useLive<PeopleView>('people', REFRESH_MS)
  const { data: searchResult } = useLive<ProviderQueryResult>('providers/search', REFRESH_MS, ALL_PROVIDERS_QUERY)
  const { data: status } = useLive<NodeStatus>('status', REFRESH_MS)
  const isPrivate = status?.networkMark !== undefined
  const providers = searchResult?.providers ?? []
  const friends = (people?.friends ?? []).map(({ name }) => name)
  const rule = setting && status && (setting.only || defaultOnly(status.network, isPrivate))
  const defaultText = rule === ANYONE ? `anyone, including ${othersText(isPrivate)}` : rule
  return (
    <>
      <p class="field">
        <label for={id}>Allowed providers</label>
        <input
          id={id}
          name="only"
          list={`${id}-list`}
          autocomplete="off"
          spellcheck={false}
          aria-describedby={`${id}-hint`}
        />
        <datalist id={`${id}-list`}>
          {[...ONLY_KEYWORDS, ...friends].map((value) => (
            <option value={value} />
          ))}
          {providers.map(({ peer, advert }) => (
            <option value={peer} label={advert.name} />
          ))}
        </datalist>
        <span class="muted" id={`${id}-hint`}>
          mine, friends, attested, anyone, friends' names, member:NAME, or a machine from the suggestions.{' '}
          {defaultText !== undefined && `Default: ${defaultText}.`}
        </span>
      </p>
      <label class="choice">
        <input type="checkbox" name="forget" /> Ask providers to delete its files and log afterwards
      </label>
    </>
  )
}

export function privacyOptionsOf(form: FormData): { only?: string; forget?: true } {
  return { ...formFlags(form, ['only']), ...(form.has('forget') ? { forget: true } : {}) }
}
