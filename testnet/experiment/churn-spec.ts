/** Converts a scenario's `churn` field into a churn model or schedule for the simulator. */
import { readSchedule, ScheduleError } from '../sim/churn/schedule-file.ts'
import { readTrace, TraceError } from '../sim/churn/trace.ts'
import { CHURN_MODELS, type ChurnModel, plainModel } from '../sim/churn/model.ts'
import { type Distribution, scaled } from '../sim/math/distribution.ts'
import type { ChurnSpec } from '../sim/scenario/scenario.ts'
import { UsageError } from '../../node/app/command/errors.ts'
import { readDistribution } from './fields.ts'
import type { Files } from './files.ts'
import type { ChurnFile } from './schema.ts'
import { parseFraction } from './units.ts'

/**
 * Resolves a `churn` field. Returns undefined if nodes never leave.
 * @param location the field's location, for error messages
 * @throws UsageError if a trace or schedule cannot be read
 */
export function churnSpec(churn: ChurnFile | undefined, files: Files, location: string): ChurnSpec | undefined {
  if (churn === undefined || churn === 'none') return undefined
  if (typeof churn === 'string') return namedChurn(churn, files, location)
  const { scale = 1, stable } = churn
  const base = churn.model === undefined ? modelFromDistributions(churn) : namedModel(churn.model, files, location)
  return {
    type: 'model',
    model: withStable(withTimeScale(base, scale), stable === undefined ? 0 : parseFraction(stable))
  }
}

function namedChurn(churn: string, files: Files, location: string): ChurnSpec {
  const [, kind, file = ''] = /^(trace|schedule):(.+)$/.exec(churn) ?? []
  if (kind === undefined) return { type: 'model', model: CHURN_MODELS[churn] as ChurnModel }
  try {
    const text = files.text(file, location)
    return kind === 'trace'
      ? { type: 'trace', schedule: readTrace(file, text) }
      : { type: 'schedule', schedule: readSchedule(file, text) }
  } catch (cause) {
    if (cause instanceof TraceError || cause instanceof ScheduleError)
      throw new UsageError(`${location}: ${cause.message}`, '', { cause })
    throw cause
  }
}

function namedModel(name: string, files: Files, location: string): ChurnModel {
  const model = CHURN_MODELS[name]
  if (model !== undefined) return model
  files.text(name.slice('trace:'.length), location)
  throw new UsageError(`${location}: a trace has no scale; write churn: ${name}`)
}

/**
 * Builds a model from the distributions of online (`on`) and offline (`off`) times. `returns` is the probability that a
 * node comes back with the same identity, and `crashes` that a session ends in a crash.
 */
function modelFromDistributions({
  on = '',
  off = '',
  returns = 1,
  crashes = 0.5
}: Exclude<ChurnFile, string>): ChurnModel {
  const options = { returns: parseFraction(returns), crashes: parseFraction(crashes) }
  return plainModel(readDistribution(on) as Distribution, readDistribution(off) as Distribution, options)
}

/** A copy of the model in which all online and offline periods are `factor` times as long. */
function withTimeScale(model: ChurnModel, factor: number): ChurnModel {
  if (factor === 1) return model
  const { zones, gang } = model
  return {
    ...model,
    name: `${factor} x ${model.name}`,
    classes: model.classes.map((each) => ({
      ...each,
      ...(each.on === undefined ? {} : { on: scaled(each.on, factor) }),
      ...(each.off === undefined ? {} : { off: scaled(each.off, factor) })
    })),
    ...(zones === undefined
      ? {}
      : { zones: zones.map(({ name, up, down }) => ({ name, up: scaled(up, factor), down: scaled(down, factor) })) }),
    ...(gang === undefined ? {} : { gang: { ...gang, up: scaled(gang.up, factor), down: scaled(gang.down, factor) } })
  }
}

/** A copy of the model in which the given fraction of the online nodes never leaves. */
function withStable(model: ChurnModel, stable: number): ChurnModel {
  if (stable === 0) return model
  const rest = model.classes.map((each) => ({ ...each, share: each.share * (1 - stable) }))
  return { ...model, classes: [{ name: 'stable', share: stable, returns: 1, crashes: 0 }, ...rest] }
}
