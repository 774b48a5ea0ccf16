/**
 * The requester's side of attestation: the images and machines that it accepts, and the nodes that have proved to match
 * them. A verdict records one such proof.
 */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { HOUR_MS, MINUTE_MS } from '../../core/text/duration.ts'
import { AttestationError } from './evidence/errors.ts'
import { keyFingerprint, qualifyingData } from './evidence/quote.ts'
import type { Evidence, Measurements } from './evidence/schema.ts'
import { checkHardwareReport } from './evidence/snp.ts'
import { verifyAttestation } from './judge.ts'
import type { AttestationView, Enrolment, ListedImage, ListedMachine, Verdict } from './schema.ts'
import { writeState, readState } from '../../core/state/state-files.ts'

const FILE = 'attestation.json'
export const RENEW_MS = HOUR_MS
export const VALID_MS = 2 * HOUR_MS
/** A TPM can take a minute to derive its key. */
const CHALLENGE_TIMEOUT_MS = 3 * MINUTE_MS
/** Pending challenges are capped, because anyone with a join token can connect under many peer IDs. */
const MAX_CHALLENGES = 1024
const MAX_REFUSALS = 32

interface AttestationFile {
  images: ListedImage[]
  machines: ListedMachine[]
  /** Saved so that a restart of this node does not leave its workloads without providers. */
  verdicts: Verdict[]
}

export interface AttestationOptions {
  dataDir: string
  network: string
  self: PeerId
  now: () => number
  /** Called when the set of attested nodes may have changed. */
  onChange: () => void
}

/** @throws PeopleError damaged */
export function readAttestationFile(dataDir: string): AttestationFile {
  return readState(join(dataDir, FILE)) ?? { images: [], machines: [], verdicts: [] }
}

export class Attestation {
  readonly #options: AttestationOptions
  readonly #challenges = new Map<PeerId, { nonce: string; atMono: number }>()
  readonly #refusals = new Map<PeerId, { reason: string; at: number }>()
  readonly #delisted = new Set<PeerId>()
  #stored: AttestationFile

  /** @throws PeopleError damaged */
  constructor(options: AttestationOptions) {
    this.#options = options
    this.#stored = readAttestationFile(options.dataDir)
  }

  get view(): AttestationView {
    const { images, machines } = this.#stored
    const refused = [...this.#refusals].map(([peer, refusal]) => ({ peer, ...refusal }))
    return { images, machines, attested: this.verdicts, refused }
  }

  /** The unexpired verdicts. Setting the clock back does not extend one. */
  get verdicts(): Verdict[] {
    const nowAt = this.#options.now()
    return this.#stored.verdicts.filter(({ at }) => at - MINUTE_MS <= nowAt && nowAt < at + VALID_MS)
  }

  verdictOf(peer: PeerId): Verdict | undefined {
    return this.verdicts.find((verdict) => verdict.peer === peer)
  }

  /** Whether a node was de-listed or refused. A verdict that has merely expired is renewed at the next check-in. */
  isRevoked(peer: PeerId): boolean {
    return this.#delisted.has(peer) || this.#refusals.has(peer)
  }

  /** Listing an image again adds the measurements that its entry lacks. @throws AttestationError */
  addImage(name: string, { pcr4, pcr4WithoutAction, pcr11 }: Measurements): void {
    const listed = { name, pcr4, ...(pcr4WithoutAction && { pcr4WithoutAction }), pcr11 }
    const { images } = this.#stored
    const duplicate = images.find((image) => image.pcr11 === pcr11 && image.pcr4.join() === pcr4.join())
    if (duplicate?.name === name)
      return this.#save({ images: images.with(images.indexOf(duplicate), { ...duplicate, ...listed }) })
    if (duplicate !== undefined) throw new AttestationError(`this image is already listed as ${duplicate.name}`)
    this.#checkUnused(name)
    this.#save({ images: [...images, listed] })
  }

  /** @throws AttestationError */
  addMachine(name: string, { identity, amdChain }: Enrolment): void {
    const { machines } = this.#stored
    const { key, pcrs, hardwareReport } = identity
    const fingerprint = keyFingerprint(key)
    const duplicate = machines.find((machine) => machine.fingerprint === fingerprint)
    if (duplicate !== undefined)
      throw new AttestationError(
        `this machine is already listed as ${duplicate.name}; to enrol it again, first run: swarm attest remove ${duplicate.name}`
      )
    this.#checkUnused(name)
    if (amdChain !== undefined) checkHardwareReport(identity, amdChain, { nowAt: this.#options.now() })
    else if (hardwareReport !== undefined)
      throw new AttestationError(
        "this machine has an AMD SEV-SNP report; to verify it, add AMD's certificates with --amd-chain"
      )
    this.#save({ machines: [...machines, { name, key, pcrs, fingerprint, hasSnpReport: amdChain !== undefined }] })
  }

  /** Removes an image or machine, and revokes the verdicts based on it. @throws AttestationError */
  remove(name: string): void {
    const { images, machines, verdicts } = this.#stored
    if (!this.#isListed(name))
      throw new AttestationError(`no image or machine is named ${name}; \`swarm attest\` lists them`)
    for (const { peer, image, machine } of verdicts) if (image === name || machine === name) this.#delisted.add(peer)
    this.#save({
      images: images.filter((image) => image.name !== name),
      machines: machines.filter((machine) => machine.name !== name),
      verdicts: verdicts.filter(({ image, machine }) => image !== name && machine !== name)
    })
  }

  /**
   * Returns a fresh nonce if the node's verdict is missing or due for renewal. It replaces that node's earlier nonce.
   */
  challenge(peer: PeerId): string | undefined {
    const verdict = this.verdictOf(peer)
    if (verdict !== undefined && this.#options.now() - verdict.at < RENEW_MS) return undefined
    const nonce = randomBytes(32).toString('base64url')
    setBounded(this.#challenges, peer, { nonce, atMono: performance.now() }, MAX_CHALLENGES)
    return nonce
  }

  /**
   * Verifies the response to a challenge. Each challenge can be used once. A refusal also revokes the node's earlier
   * verdict.
   * @returns the reason for a refusal, or undefined on success
   */
  verifyEvidence(peer: PeerId, evidence: Evidence): string | undefined {
    const { network, self, now } = this.#options
    const challenge = this.#challenges.get(peer)
    this.#challenges.delete(peer)
    // This node may have restarted since the challenge, so do not hold it against the machine.
    if (challenge === undefined || performance.now() - challenge.atMono > CHALLENGE_TIMEOUT_MS)
      return 'its quote answers no current challenge'
    const others = this.verdicts.filter((verdict) => verdict.peer !== peer)
    try {
      const qualifying = qualifyingData({ network, owner: self, peer, nonce: challenge.nonce })
      const match = verifyAttestation(evidence, qualifying, this.#stored)
      this.#refusals.delete(peer)
      this.#delisted.delete(peer)
      // A machine gets a new peer ID at each boot, so drop the verdicts for its earlier peer IDs.
      const otherMachines = others.filter(({ machine }) => machine !== match.machine)
      this.#setVerdicts([...otherMachines, { peer, ...match, at: now() }])
      return undefined
    } catch (error) {
      if (!(error instanceof AttestationError)) throw error
      this.noteRefusal(peer, error.message)
      if (this.verdictOf(peer) !== undefined) this.#setVerdicts(others)
      return error.message
    }
  }

  noteRefusal(peer: PeerId, reason: string): void {
    setBounded(this.#refusals, peer, { reason, at: this.#options.now() }, MAX_REFUSALS)
  }

  /** Call periodically, so that the scheduler notices expired verdicts. */
  sweep(): void {
    const { verdicts } = this
    if (verdicts.length < this.#stored.verdicts.length) this.#setVerdicts(verdicts)
  }

  #setVerdicts(verdicts: Verdict[]): void {
    this.#stored = { ...this.#stored, verdicts }
    try {
      writeState(join(this.#options.dataDir, FILE), this.#stored)
    } catch {
      // The disk is full, which the node reports. The change still applies in memory.
    }
    this.#options.onChange()
  }

  #isListed(name: string): boolean {
    return [...this.#stored.images, ...this.#stored.machines].some((each) => each.name === name)
  }

  #checkUnused(name: string): void {
    if (this.#isListed(name))
      throw new AttestationError(
        `the name ${name} is in use; choose another, or first run: swarm attest remove ${name}`
      )
  }

  #save(changes: Partial<AttestationFile>): void {
    const stored = { ...this.#stored, ...changes }
    writeState(join(this.#options.dataDir, FILE), stored)
    this.#stored = stored
    this.#options.onChange()
  }
}

/** Sets a key as the newest, and drops the oldest beyond the limit. */
function setBounded<Value>(map: Map<PeerId, Value>, peer: PeerId, value: Value, limit: number): void {
  map.delete(peer)
  map.set(peer, value)
  const [oldest] = map.keys()
  if (map.size > limit && oldest !== undefined) map.delete(oldest)
}
