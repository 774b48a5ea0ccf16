/** What the `serve` commands share about places: finding them, and naming those that fail. */
import type { Invocation } from '../../command/command.ts'
import { ensureNode } from '../../connection/background.ts'
import { connect, findNode } from '../../connection/connect.ts'
import { DEPUTY, HERE } from '../../remote/commands.ts'
import { type PlaceFailure, type Responses, ServicePlaces } from '../../remote/services/places.ts'
import { type Sink, warn } from '../../terminal/output.ts'
import { nodeWithDeputy } from '../places/find-deputy.ts'

export interface PlaceFlags {
  on?: string
}

/** Starts this machine's node only if it is needed to reach another place. */
export async function openPlaces(
  invocation: Invocation<PlaceFlags>,
  { isForKeys = false } = {}
): Promise<ServicePlaces> {
  const { flags, env } = invocation
  const node = await findNode(flags, env)
  const mayBeElsewhere = (flags.on ?? HERE) !== HERE || (await nodeWithDeputy(invocation)) !== undefined
  const client = mayBeElsewhere ? await ensureNode(node, invocation) : await connect(invocation)
  return await ServicePlaces.open({ invocation, node, client, isForKeys })
}

/** @throws the first place's error if none has answered */
export function assertAnswered({ answered, absent, failed }: Responses<unknown>): void {
  if (answered.length === 0) throw (failed[0] ?? absent[0])?.error
}

/** For commands that only read. Returns the field that `--json` adds. */
export function reportUnreachable(
  err: Sink,
  places: ServicePlaces,
  failed: readonly PlaceFailure[]
): { unreachable?: string[] } {
  for (const failure of failed) warn(err, places.problemText(failure))
  return failed.length === 0 ? {} : { unreachable: failed.map(({ on }) => on) }
}

/**
 * For commands that change several places.
 * @param change such as `chat is stopped`
 */
export function assertConfirmed(places: ServicePlaces, failed: readonly PlaceFailure[], change: string): void {
  const [first] = failed
  if (first === undefined) return
  const isOwnError = first.on === HERE || (first.on === DEPUTY && places.deputy === undefined)
  throw failed.length === 1 && isOwnError ? first.error : places.unconfirmedError(failed, change)
}
