import test from 'ava'
import { audienceOf } from '../../../protocol/requester/audience.ts'
import { KEPT_DEFAULT, KEPT_MEMBERS } from '../../core/text/only.ts'
import { DEFAULT_RULE, type JobWithRules, type RuleContext, rulesOfJob } from './audience-rules.ts'

const PEER = `12D3KooW${'x'.repeat(44)}`
const contacts = { mine: ['me'], friends: { a: 'anna', b: 'ben' }, banned: [] }
const inLab = { contacts: { ...contacts, members: { c1: 'member:carl', c2: 'member:carl', x: 'member:anna' } } }

/** A pattern stands for a refusal. */
const ROWS: Array<[JobWithRules, Partial<RuleContext>, audience: string | RegExp]> = [
  [{}, {}, 'anyone'],
  [{}, { setting: 'friends' }, 'me a b'],
  [{ only: 'anyone' }, { setting: 'mine' }, 'anyone'],
  [{ only: 'mine,anna', withinSetting: true }, { setting: 'friends' }, 'me a'],
  [{ only: 'mine,anna', withinSetting: true }, { setting: 'anyone' }, 'me a'],
  [{ only: 'mine,anna', withinSetting: true }, { setting: 'mine', isProvider: true }, 'me'],
  [{ only: 'mine,anna,ben', withinSetting: true, origin: { setting: '' } }, { setting: 'ben' }, 'b'],
  [{ only: 'anna', withinSetting: true }, { setting: 'ben' }, /--only anna.*the setting only=ben, so nothing/],
  [{ only: `mine,Anna,${PEER}` }, {}, `me a ${PEER}`],
  [{ only: 'anyone', datasets: [{ name: 'open' }, { name: 'scans', only: 'ben' }] }, {}, 'b'],
  [{ origin: { setting: 'anna' } }, { setting: 'friends' }, 'a'],
  [{ origin: { setting: 'friends' } }, { setting: 'anna' }, 'a'],
  [{ origin: { setting: KEPT_DEFAULT } }, { setting: 'anyone' }, 'me a b'],
  [{ origin: { setting: KEPT_DEFAULT } }, {}, 'me a b'],
  [{ origin: { setting: KEPT_MEMBERS } }, { contacts: { ...contacts, isPrivate: true } }, 'anyone'],
  [{ origin: { setting: KEPT_MEMBERS } }, { setting: 'anyone' }, 'me a b'],
  [{ origin: { setting: KEPT_DEFAULT } }, { setting: 'anna' }, 'a'],
  [{ only: 'anyone', origin: { setting: KEPT_DEFAULT } }, { defaultRule: DEFAULT_RULE }, 'anyone'],
  [{ origin: { setting: '' } }, { defaultRule: DEFAULT_RULE }, 'me a b'],
  [{ origin: { setting: '' } }, { setting: 'anyone' }, 'anyone'],
  [{ only: 'ben,removed', origin: { setting: 'anna' } }, {}, 'b'],
  [{ only: 'attested', origin: { setting: '' } }, {}, ''],
  [{ only: 'mine' }, { isProvider: true }, 'me'],
  [{ only: 'mine' }, {}, /by --only mine, so nothing was sent; `swarm friends`/],
  [{ origin: { setting: 'mine' } }, { setting: 'mine' }, /by the setting only=mine, so/],
  [{ only: 'anna', datasets: [{ name: 'scans', only: 'ben', via: 'a.csv' }] }, {}, /scans \(only ben\) via a.csv, so/],
  [{ datasets: [{ name: 'scans', only: 'mine' }] }, {}, /scans \(only mine\), so/],
  [{}, { contacts: { ...contacts, confinedTo: 'me' } }, /unconfirmed.*nothing was sent$/],
  [{ only: 'attested' }, {}, /`swarm attest`/],
  [{ only: 'attested,anna' }, {}, /attested cannot be combined/],
  [{ only: 'anyone,anna' }, {}, /anyone cannot be combined/],
  [{ only: 'ana' }, {}, /no friend named ana.*one of anna, ben/],
  [{ only: 'ana' }, { contacts: { ...contacts, friends: {} } }, /swarm invite/],
  [{ only: 'Member:Carl,ben' }, inLab, 'b c1 c2'],
  [{ only: 'anna' }, inLab, 'a'],
  [{ only: 'member:anna' }, inLab, 'x'],
  [{ only: 'friends' }, inLab, 'me a b'],
  [{ only: 'member:carl,ben', withinSetting: true }, { ...inLab, setting: 'friends' }, 'b'],
  [{ datasets: [{ name: 'scans', only: 'member:carl' }] }, inLab, 'c1 c2'],
  [{}, { ...inLab, setting: 'carl,ben' }, 'b'],
  [{}, { setting: 'member:anna,ben' }, 'b'],
  [{ only: 'carl' }, inLab, /no friend named carl; .* use member:carl$/],
  [{ only: 'member:ben' }, inLab, /no member is named ben; `swarm network members`/],
  [{ only: 'member:anna' }, {}, /member:anna needs a managed network/]
]

test('--only replaces the setting, datasets narrow both, and a job that nobody may run is refused', (t) => {
  for (const [job, context, expected] of ROWS) {
    const rules = () => rulesOfJob(job, { contacts, setting: '', self: 'me', isProvider: false, ...context })
    if (expected instanceof RegExp) t.throws(rules, { message: expected })
    else t.is(audienceOf(context.contacts ?? contacts, rules())?.join(' ') ?? 'anyone', expected, JSON.stringify(job))
  }
})
