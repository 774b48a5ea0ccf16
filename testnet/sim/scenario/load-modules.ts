/** Loads the user modules that a scenario names, and wraps each so that its errors include the file and line. */
import { pathToFileURL } from 'node:url'
import { DEFAULT_MARKET_VIEW } from '../../../protocol/market/ranker.ts'
import { ModuleError, moduleError } from './module-error.ts'
import { registerSwarmImportFallback, toRunnableUrl } from './module-imports.ts'
import type {
  ChurnModule,
  LatencyModule,
  LoadedModules,
  LookupModule,
  MeshModule,
  Observer,
  ObserverModule,
  RankingModule,
  WorkloadModule
} from './modules.ts'
import type { ModuleSpec } from './scenario.ts'

type AnyFunction = (...args: never[]) => unknown

/** @param spec absolute paths of .ts, .js or .mjs files @throws ModuleError */
export async function loadModules(spec: ModuleSpec): Promise<LoadedModules> {
  const loaded: LoadedModules = {}
  const { churn, latency, workload, ranking, observer, lookup, mesh } = spec
  if (churn !== undefined) {
    const userFunction = await load<ChurnModule>(churn, 'churn')
    loaded.churn = (context) => iterateWithErrorLocation(churn, 'churn', () => userFunction(context))
  }
  if (latency !== undefined) {
    const userFunction = withErrorLocation(latency, 'latency', await load<LatencyModule>(latency, 'latency'))
    loaded.latency = (network) => withErrorLocation(latency, 'latency', userFunction(network))
  }
  if (workload !== undefined) {
    const userFunction = await load<WorkloadModule>(workload, 'workload')
    loaded.workload = (context) => iterateWithErrorLocation(workload, 'workload', () => userFunction(context))
  }
  if (ranking !== undefined) {
    const userFunction = withErrorLocation(ranking, 'ranking', await load<RankingModule>(ranking, 'ranking'))
    loaded.ranking = rankerOf((...args) => checkedScore(ranking, userFunction(...args)))
  }
  if (observer !== undefined) {
    const userFunction = withErrorLocation(observer, 'observer', await load<ObserverModule>(observer, 'observer'))
    loaded.observer = () => wrapObserver(observer, userFunction())
  }
  if (lookup !== undefined) {
    const userFunction = withErrorLocation(lookup, 'lookup', await load<LookupModule>(lookup, 'lookup'))
    loaded.lookup = () => {
      const rules = userFunction()
      return { next: withErrorLocation(lookup, 'lookup', rules?.next?.bind(rules)) }
    }
  }
  if (mesh !== undefined) {
    const userFunction = withErrorLocation(mesh, 'mesh', await load<MeshModule>(mesh, 'mesh'))
    loaded.mesh = () => {
      const rules = userFunction()
      return { heartbeat: withErrorLocation(mesh, 'mesh', rules?.heartbeat?.bind(rules)) }
    }
  }
  return loaded
}

async function load<F extends AnyFunction>(path: string, role: keyof ModuleSpec): Promise<F> {
  let module: Record<string, unknown>
  try {
    registerSwarmImportFallback()
    module = (await import(toRunnableUrl(pathToFileURL(path)).href)) as Record<string, unknown>
  } catch (cause) {
    throw moduleError(path, role, cause)
  }
  const exported = module[role]
  if (typeof exported === 'function') return exported as F
  const names = Object.keys(module)
  throw new ModuleError(
    `${path}: a ${role} module exports a function named '${role}'; this one exports ${names.length === 0 ? 'nothing' : names.join(', ')}`
  )
}

function withErrorLocation<F extends AnyFunction>(path: string, role: string, userFunction: F): F {
  if (typeof userFunction !== 'function') throw new ModuleError(`${path}: the ${role} module must return a function`)
  return ((...args: Parameters<F>) => {
    try {
      return userFunction(...args)
    } catch (cause) {
      throw moduleError(path, role, cause)
    }
  }) as F
}

/**
 * Rejects a score that is not a number, for example because it reads a field that bids do not have. Otherwise all bids
 * would tie, and the default ranking would silently take over.
 */
function checkedScore(path: string, score: unknown): number {
  if (typeof score === 'number' && !Number.isNaN(score)) return score
  throw new ModuleError(`${path}: the ranking module must return a number, not ${String(score)}`)
}

function* iterateWithErrorLocation<T>(path: string, role: string, open: () => Iterable<T>): Generator<T> {
  try {
    yield* open()
  } catch (cause) {
    throw moduleError(path, role, cause)
  }
}

/** A ranker that orders bids by the module's score, and breaks ties with the built-in ranker. */
function rankerOf(score: RankingModule): NonNullable<LoadedModules['ranking']> {
  return (base) => ({
    rank(bids, needs, job, view = DEFAULT_MARKET_VIEW) {
      const scores = new Map(bids.map((bid) => [bid.peer, score(bid, needs, view)]))
      const scoreOf = (peer: string): number => scores.get(peer) ?? Infinity
      const ranked = base.rank(bids, needs, job, view).toSorted((a, b) => scoreOf(a.peer) - scoreOf(b.peer))
      // Multi-provider groups are also chosen in this order, rather than by speed.
      return ranked.map((row, position) => ({ ...row, order: { ...row.order, first: position } }))
    }
  })
}

function wrapObserver(path: string, observer: Observer): Observer {
  if (typeof observer?.metrics !== 'object') throw new ModuleError(`${path}: the observer must have 'metrics'`)
  const { metrics, everyMs, observe, onChange, onMessage, onLookup, onDecision } = observer
  return {
    metrics,
    ...(everyMs === undefined ? {} : { everyMs }),
    ...(observe === undefined ? {} : { observe: withErrorLocation(path, 'observer', observe.bind(observer)) }),
    ...(onChange === undefined ? {} : { onChange: withErrorLocation(path, 'observer', onChange.bind(observer)) }),
    ...(onMessage === undefined ? {} : { onMessage: withErrorLocation(path, 'observer', onMessage.bind(observer)) }),
    ...(onLookup === undefined ? {} : { onLookup: withErrorLocation(path, 'observer', onLookup.bind(observer)) }),
    ...(onDecision === undefined ? {} : { onDecision: withErrorLocation(path, 'observer', onDecision.bind(observer)) })
  }
}
