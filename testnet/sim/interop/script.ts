/**
 * Reads gossipsub-interop scripts (libp2p/test-plans), which specify what each node does and when. `run.py --dry-run`
 * writes them as `params.json`, and `script_instruction.py` defines the instructions. Their durations are in
 * nanoseconds.
 */
import type { GossipOptions } from '../scenario/gossip-options.ts'
import { SwarmError } from '../../../protocol/errors.ts'

/** A script cannot be run. */
export class InteropError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('InteropError', 'ERR_INTEROP_SCRIPT', message, options)
  }
}

/** An action of one node. */
export type InteropAction = { atMs: number; node: number } & (
  | { type: 'connect'; to: number[] }
  | { type: 'subscribe'; topic: string }
  | { type: 'publish'; topic: string; bytes: number; message: string }
)

/** A parsed script. */
export interface InteropScript {
  nodes: number
  /** The actions in time order. Simultaneous ones keep the script's order. */
  actions: InteropAction[]
  /** Parameters of GossipSub, which are the same for all nodes. */
  gossip: Partial<GossipOptions>
  /** The time of each node's first heartbeat, if the script sets it. */
  firstHeartbeatMs: Array<number | undefined>
  /** How long nodes validate a message before they forward it, by topic. */
  validationMs: Record<string, number>
  /** When the last instruction ends. */
  endMs: number
}

type Fields = Record<string, unknown>

/**
 * Ten times the size of the largest scripts. A higher count is a typo in an index, which would otherwise take minutes
 * to notice.
 */
const MAX_NODES = 100_000

/** Maps the script's parameter names to the model's. Values are divided by `per`. */
const PARAMS: Readonly<Record<string, { name: keyof GossipOptions; per: number }>> = {
  D: { name: 'd', per: 1 },
  Dlo: { name: 'dLow', per: 1 },
  Dhi: { name: 'dHigh', per: 1 },
  Dscore: { name: 'dScore', per: 1 },
  Dout: { name: 'dOut', per: 1 },
  Dlazy: { name: 'dLazy', per: 1 },
  GossipFactor: { name: 'gossipFactor', per: 1 },
  HistoryLength: { name: 'historyLength', per: 1 },
  HistoryGossip: { name: 'historyGossip', per: 1 },
  HeartbeatInterval: { name: 'heartbeatMs', per: 1e6 },
  PruneBackoff: { name: 'pruneBackoffMs', per: 1e6 },
  UnsubscribeBackoff: { name: 'unsubscribeBackoffMs', per: 1e6 },
  IDontWantMessageThreshold: { name: 'idontwantBytes', per: 1 }
}
/**
 * Parameters that have no effect here, because the model has no peer exchange, scores, direct peers, flood limits or
 * fanout TTL.
 */
const IGNORED_PARAMS = new Set([
  'GossipRetransmission',
  'SlowHeartbeatWarning',
  'FanoutTTL',
  'PrunePeers',
  'Connectors',
  'MaxPendingConnections',
  'ConnectionTimeout',
  'DirectConnectTicks',
  'DirectConnectInitialDelay',
  'OpportunisticGraftTicks',
  'OpportunisticGraftPeers',
  'GraftFloodThreshold',
  'MaxIHaveLength',
  'MaxIHaveMessages',
  'MaxIDontWantLength',
  'MaxIDontWantMessages',
  'IWantFollowupTime',
  'IDontWantMessageTTL'
])

/**
 * Parses a `params.json`.
 * @param nodes the node count; by default one more than the highest index in the script
 * @throws InteropError if the script is invalid, or if it uses partial messages, which the model does not support
 */
export function readInteropScript(text: string, nodes?: number): InteropScript {
  let params: unknown
  try {
    params = JSON.parse(text)
  } catch (cause) {
    throw new InteropError(`this is no JSON: ${(cause as Error).message}; give the params.json of run.py --dry-run`, {
      cause
    })
  }
  const script = (params as Fields | null)?.['script']
  if (!Array.isArray(script)) throw new InteropError("there is no list 'script'; give the params.json of run.py")
  const highest = highestNode(script)
  const count = nodes ?? highest + 1
  if (count < 2 || highest >= count) {
    throw new InteropError(`the script names node ${highest} and there are ${count} nodes; say how many there are`)
  }
  if (count > MAX_NODES)
    throw new InteropError(`the script has ${count} nodes, and at most ${MAX_NODES} are accepted; is an index wrong?`)
  const reader = new ScriptReader(count)
  script.forEach((instruction, i) => reader.read(instruction, `script[${i}]`))
  return reader.end()
}

/** Interprets a script's instructions, with a separate clock for each node. */
class ScriptReader {
  #nodes: number
  #clocks: Float64Array
  #actions: InteropAction[] = []
  #gossip: Partial<GossipOptions> | undefined
  #firstHeartbeatMs: Array<number | undefined>
  #validationMs: Record<string, number> = {}
  #initialized: Uint8Array

  constructor(nodes: number) {
    this.#nodes = nodes
    this.#clocks = new Float64Array(nodes)
    this.#firstHeartbeatMs = Array.from({ length: nodes }, () => undefined)
    this.#initialized = new Uint8Array(nodes)
  }

  /** @param onlyNode the single node that executes the instruction, or undefined for all nodes */
  read(input: unknown, where: string, onlyNode?: number): void {
    const instruction = fieldsOf(input, where)
    if (instruction['type'] === 'ifNodeIDEquals') {
      const node = numberOf(instruction, 'nodeID', where)
      return this.read(instruction['instruction'], `${where}.instruction`, onlyNode ?? node)
    }
    if (onlyNode !== undefined) return this.#execute(onlyNode, instruction, where)
    for (let node = 0; node < this.#nodes; node++) this.#execute(node, instruction, where)
  }

  end(): InteropScript {
    const uninitializedNode = this.#initialized.indexOf(0)
    if (uninitializedNode >= 0)
      throw new InteropError(`node ${uninitializedNode} has no initGossipSub; each node has to begin with one`)
    // The sort is stable, so actions at the same time keep the order of the script.
    const actions = this.#actions.toSorted((a, b) => a.atMs - b.atMs)
    return {
      nodes: this.#nodes,
      actions,
      gossip: this.#gossip ?? {},
      firstHeartbeatMs: this.#firstHeartbeatMs,
      validationMs: this.#validationMs,
      endMs: this.#clocks.reduce((latest, each) => Math.max(latest, each), 0)
    }
  }

  #execute(node: number, instruction: Fields, where: string): void {
    const atMs = this.#clocks[node] as number
    switch (instruction['type']) {
      case 'initGossipSub':
        return this.#init(node, fieldsOf(instruction['gossipSubParams'] ?? {}, `${where}.gossipSubParams`), where)
      case 'waitUntil':
        this.#clocks[node] = Math.max(atMs, numberOf(instruction, 'elapsedSeconds', where) * 1_000)
        return
      case 'connect':
        this.#actions.push({ atMs, node, type: 'connect', to: this.#nodesOf(instruction, where) })
        return
      case 'subscribeToTopic':
        if (instruction['partial'] === true) throw partialUnsupportedError(where)
        this.#actions.push({ atMs, node, type: 'subscribe', topic: textOf(instruction, 'topicID', where) })
        return
      case 'setTopicValidationDelay':
        this.#validationMs[textOf(instruction, 'topicID', where)] = Math.round(
          numberOf(instruction, 'delaySeconds', where) * 1_000
        )
        return
      case 'publish': {
        const message = String(numberOf(instruction, 'messageID', where))
        const bytes = numberOf(instruction, 'messageSizeBytes', where)
        this.#actions.push({
          atMs,
          node,
          type: 'publish',
          topic: textOf(instruction, 'topicID', where),
          bytes,
          message
        })
        return
      }
      case 'addPartialMessage':
      case 'publishPartial':
        throw partialUnsupportedError(where)
      default:
        throw new InteropError(`${where}: there is no instruction '${String(instruction['type'])}'`)
    }
  }

  #init(node: number, params: Fields, where: string): void {
    const nodeParams: Partial<Record<keyof GossipOptions, number>> = {}
    for (const [key, value] of Object.entries(params)) {
      if (value === null || IGNORED_PARAMS.has(key)) continue
      if (key === 'HeartbeatInitialDelay') {
        this.#firstHeartbeatMs[node] = Math.round(numberOf(params, key, where) / 1e6)
        continue
      }
      const mapping = PARAMS[key]
      if (mapping === undefined) throw new InteropError(`${where}: there is no parameter '${key}' of GossipSub`)
      nodeParams[mapping.name] = numberOf(params, key, where) / mapping.per
    }
    const earlierParams = this.#gossip
    if (earlierParams !== undefined && JSON.stringify(earlierParams) !== JSON.stringify(nodeParams)) {
      const a = JSON.stringify(earlierParams)
      const b = JSON.stringify(nodeParams)
      throw new InteropError(`${where}: node ${node} has ${b}, others have ${a}; the model has one set for all nodes`)
    }
    this.#gossip = nodeParams as Partial<GossipOptions>
    this.#initialized[node] = 1
  }

  #nodesOf(instruction: Fields, where: string): number[] {
    const to = instruction['connectTo']
    if (!Array.isArray(to)) throw new InteropError(`${where}: connectTo is a list of nodes`)
    return to.map((node) => {
      if (Number.isInteger(node) && node >= 0 && node < this.#nodes) return node as number
      throw new InteropError(`${where}: connectTo has ${String(node)}; nodes are 0 to ${this.#nodes - 1}`)
    })
  }
}

/** The highest index of a node in a script. */
function highestNode(input: unknown): number {
  if (Array.isArray(input)) return input.reduce<number>((most, each) => Math.max(most, highestNode(each)), -1)
  if (typeof input !== 'object' || input === null) return -1
  const { nodeID, connectTo, instruction } = input as Fields
  const nodeIds = [nodeID, ...(Array.isArray(connectTo) ? connectTo : [])].filter((each) => typeof each === 'number')
  return Math.max(highestNode(instruction), ...nodeIds)
}

function partialUnsupportedError(where: string): InteropError {
  return new InteropError(`${where}: the model has no partial messages; take another scenario, like subnet-blob-msg`)
}

function fieldsOf(input: unknown, where: string): Fields {
  if (typeof input === 'object' && input !== null && !Array.isArray(input)) return input as Fields
  throw new InteropError(`${where}: this should be an object`)
}

function numberOf(fields: Fields, name: string, where: string): number {
  const value = fields[name]
  if (typeof value === 'number' && value >= 0) return value
  throw new InteropError(`${where}: ${name} is ${JSON.stringify(value)}; a number of at least 0 is accepted`)
}

function textOf(fields: Fields, name: string, where: string): string {
  const value = fields[name]
  if (typeof value === 'string' && value !== '') return value
  throw new InteropError(`${where}: ${name} is ${JSON.stringify(value)}; a name is accepted`)
}
