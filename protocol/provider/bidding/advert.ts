/**
 * Publishes this node's advert: every 5 s right after startup, then at half of its TTL, and as a tombstone when the
 * node stops offering. Only peers that may run jobs here get it.
 */
import { MAX_ADVERT_BYTES } from '../../advert/store.ts'
import { sealedBytesOf } from '../../messages/codec.ts'
import type { PeerId, ResourceAdvert } from '../../messages/messages.ts'
import { ADVERT_TTL_MS, ANNOUNCE_EVERY_MS, ANNOUNCE_FOR_MS } from '../../limits.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { imagesNote } from '../../fit/image.ts'
import { udpNotes } from '../../fit/udp.ts'
import { POOL_NOTE } from '../../pool/types.ts'
import { hoursNote } from '../hours.ts'
import { freeUnits } from '../units.ts'
import type { Transition } from '../transition.ts'
import { egressNote } from '../demands.ts'
import type { WalletInfo } from '../../payment/policy.ts'
import { listPrice } from '../price.ts'
import { isWelcome } from './offer.ts'

/** Key of the timer for the next advert. */
export const ADVERT_TIMER = 'provider/advert'

/** Adverts are sent often, so notes are kept short. */
const MAX_NOTE_CHARS = 200

/** The peers that get the advert. Undefined if the provider serves everybody, and so stores it on the DHT. */
export function advertAudience(settings: ProviderSettings): PeerId[] | undefined {
  const { allow, friends = [] } = settings
  if (allow.includes('*')) return undefined
  return [...new Set([...allow, ...friends])].filter((peer) => isWelcome(settings, peer))
}

/** Applies new settings. A tombstone withdraws the advert if nothing is offered any more, or from its former place. */
export function changeSettings(transition: Transition, settings: ProviderSettings): void {
  const previous = transition.state.live.settings
  if (previous?.offering === true && !(settings.offering && isPublic(previous) === isPublic(settings)))
    advertise(transition, previous, 0)
  transition.updateLive({ settings, announceMono: transition.at.monoMs })
  if (settings.offering) announce(transition)
  else transition.clearTimer(ADVERT_TIMER)
}

function isPublic(settings: ProviderSettings): boolean {
  return advertAudience(settings) === undefined
}

/** Applies a new wallet, and republishes if the chain changed, since a paid provider's advert names it. */
export function changeWallet(transition: Transition, wallet: WalletInfo | undefined): void {
  const previousChain = listPrice(transition.state.live).payment?.chain
  transition.updateLive({ wallet })
  if (listPrice(transition.state.live).payment?.chain !== previousChain) announce(transition)
}

/** Publishes an advert and starts the timer for the next one. */
export function announce(transition: Transition): void {
  const { settings, announceMono } = transition.state.live
  if (settings === undefined || !settings.offering) return
  advertise(transition, settings, ADVERT_TTL_MS)
  const isStartupPhase = transition.at.monoMs - announceMono < ANNOUNCE_FOR_MS
  transition.setTimer(ADVERT_TIMER, isStartupPhase ? ANNOUNCE_EVERY_MS : ADVERT_TTL_MS / 2)
}

/** The advert note that tells users which GPUs are withheld, and why. */
function withheldNote({ withheld = [] }: ProviderSettings): Record<string, string> {
  const text = withheld.map(({ model, reason }) => `${model}: ${reason}`).join('; ')
  return text === '' ? {} : { withheld: text.slice(0, MAX_NOTE_CHARS) }
}

/** The sequence number follows the wall clock, so it grows across restarts without being stored. */
function advertise(transition: Transition, settings: ProviderSettings, ttlMs: number): void {
  const seq = Math.max(transition.state.live.advertSeq + 1, transition.at.wallMs)
  const { name, region, units, diskMib, versions, addrs } = settings
  const notes = {
    ...settings.notes,
    ...egressNote(settings),
    ...imagesNote(settings.images),
    ...udpNotes(settings),
    ...withheldNote(settings),
    ...hoursNote(settings),
    ...(settings.pool && { [POOL_NOTE]: String(settings.pool.max) })
  }
  const description = { name, region, units, diskMib, ...listPrice(transition.state.live), versions, addrs, notes }
  transition.updateLive({ advertSeq: seq })
  const advert = {
    type: 'resourceAdvert',
    seq,
    ...description,
    freeUnits: freeUnits(transition, settings).length,
    ttlMs
  } as const
  const audience = advertAudience(settings)
  transition.effects.push({ type: 'advertise', advert: fittedAdvert(advert), ...(audience && { audience }) })
}

/** Drops addresses, worst first, until the advert fits the size limit of DHT servers. */
export function fittedAdvert(advert: ResourceAdvert): ResourceAdvert {
  if (advert.addrs.length <= 1 || sealedBytesOf(advert) <= MAX_ADVERT_BYTES) return advert
  return fittedAdvert({ ...advert, addrs: advert.addrs.slice(0, -1) })
}
