import test from 'ava'
import { needsOf } from '../../../protocol/requester/_script.ts'
import { unitOf } from '../../../protocol/simulate/scenario.ts'
import { type CheckedJob, findDrawback, findRefusal, findUnpayable } from './obstacles.ts'

const DEPUTY = {
  host: { peer: 'tower', name: 'tower' },
  terms: { memoryMib: 1, quotaBytes: 1, dataHosts: ['example.org'] }
}
const CONTACTS = { mine: ['self'], friends: { tower: 'anna', desk: 'ben', joined: 'token-1' }, banned: [] }
const GPU = { gpus: { ...needsOf().gpus, count: 1 }, nodes: 1 }
const USD = { currency: 'USD', lowestMicro: 5, highestMicro: 5 }
const FREE = { lowestMicro: 0, highestMicro: 0 }
const SELLER = { peer: 'shop', advert: { payment: { currency: 'USD' } } }
const TOTAL = { needs: { totalGpus: 3, gpus: { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1 } } }

function withGpus(peer: string, count: number, advert = {}) {
  const units = Array.from({ length: count }, (_, at) => unitOf(`${peer}:${at}`))
  return { peer, advert: { units, notes: {}, versions: {}, ...advert } }
}

type Node = Parameters<typeof findDrawback>[0]
type Lists = Record<'banned' | 'providers' | 'leases' | 'queue' | 'prices', readonly unknown[]>
type World = Partial<Lists & { only: string; hasLimit: boolean }>

function nodeWith({
  only = '',
  banned = [],
  providers = [],
  leases = [],
  queue = [],
  prices = [],
  hasLimit = true
}: World): Node {
  return {
    people: { only, storedRule: (text: string) => text, contacts: { ...CONTACTS, banned } },
    providers: async () => ({
      providers: providers.map((each) =>
        typeof each === 'object' ? each : { peer: each, self: each === 'self', advert: {} }
      )
    }),
    provider: { view: () => ({ settings: { units: [{}] }, leases, queue }) },
    tokens: { view: [{ machines: [{ peer: 'joined' }] }] },
    limit: { view: () => (hasLimit ? { limit: { micro: 1, currency: 'USD' } } : {}) },
    quote: async () => prices
  } as unknown as Node
}

const jobWith = ({ needs, ...fields }: { needs?: object; [field: string]: unknown }) =>
  ({ needs: { ...GPU, ...needs }, command: [], ...fields }) as unknown as CheckedJob

for (const [name, job, node, expected] of [
  ['no rule', {}, {}, undefined],
  ["a rule that names the host's owner", { only: 'anna' }, { only: 'friends' }, undefined],
  ['--only mine', { only: 'mine' }, {}, /^--only mine does not allow tower/],
  ['--only with another friend', { only: 'ben' }, {}, /^--only ben/],
  ['a setting that --only would replace', { only: 'anyone' }, { only: 'mine' }, /^the setting only=mine/],
  ['--only attested', { only: 'attested' }, {}, /^--only attested/],
  ['a banned host', {}, { banned: ['tower'] }, /banned tower/],
  ['a volume', { volume: ['cache'] }, {}, /volumes/],
  ['a desktop notification', { notify: ['desktop'] }, {}, /notify/],
  ['a program to notify', { notify: ['say done'] }, {}, /notify/],
  ['a webhook', { notify: ['https://example.org/hook'] }, {}, undefined],
  ['a webhook outside the data hosts', { notify: ['https://example.com/hook'] }, {}, /webhook on example.com$/]
] as const)
  test(`whether a job may go to the deputy: ${name}`, (t) => {
    const reason = findRefusal(nodeWith(node), DEPUTY, jobWith(job))
    if (expected === undefined) t.is(reason, undefined)
    else t.regex(reason ?? '', expected)
  })

for (const [name, job, node, expected] of [
  ['a free own GPU', {}, { providers: ['self', 'desk'] }, /own GPU/],
  ['a busy own GPU', {}, { providers: ['self', 'desk'], leases: [{ units: [{}] }] }, undefined],
  ['an own GPU that others wait for', {}, { providers: ['self', 'desk'], queue: [{}] }, undefined],
  ['free own CPUs', { needs: { gpus: undefined } }, { providers: ['self', 'desk'] }, undefined],
  ['no other provider', {}, { providers: ['self'], leases: [{ units: [{}] }] }, /this machine as a provider/],
  ['a gang that needs this machine', { needs: { nodes: 2 } }, { providers: ['self', 'desk'] }, /this machine as/],
  ['only a pool', {}, { providers: [{ peer: 'pool', pool: {}, advert: {} }] }, /pool/],
  ['a pool beside a provider', {}, { providers: [{ peer: 'pool', pool: {}, advert: {} }, 'desk'] }, undefined],
  ['a provider outside --only', { only: 'token-1' }, { providers: ['joined', 'desk'] }, /join tokens/],
  ['--forget', { needs: { forget: true } }, { providers: ['desk'] }, /copy despite --forget/],
  ['nobody online', {}, {}, undefined],
  ['only a seller', {}, { providers: [SELLER], prices: [USD] }, /money/],
  ['a seller who does not charge this user', {}, { providers: [SELLER], prices: [FREE] }, undefined],
  ['a seller beside a friend', {}, { providers: [SELLER, 'desk'], prices: [USD] }, undefined],
  [
    'a total that a friend has',
    TOTAL,
    { providers: [withGpus('shop', 4, SELLER.advert), withGpus('desk', 3)], prices: [USD] },
    undefined
  ],
  [
    'a total that needs a seller',
    TOTAL,
    { providers: [withGpus('shop', 4, SELLER.advert), withGpus('desk', 2)], prices: [USD] },
    /money/
  ],
  ['a job that offers money', { needs: { limitUnit: 'USD' } }, { providers: [SELLER, 'desk'], prices: [USD] }, /money/]
] as const)
  test(`whether a job is better off here: ${name}`, async (t) => {
    const reason = await findDrawback(nodeWith(node), jobWith(job))
    t.is((await findUnpayable(nodeWith(node), jobWith(job))) !== undefined, expected?.source === 'money', 'a service')
    if (expected === undefined) t.is(reason, undefined)
    else t.regex(reason ?? '', expected)
  })
