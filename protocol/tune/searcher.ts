/** The built-in searchers: random and grid. The others run in Optuna, outside the node's process. */
import { createRng } from '../rng.ts'
import { gridPoint, type Params, randomPoint, type Space } from './space.ts'

/** The names of the searchers. `tpe` and `gp` are from Optuna. */
export const SEARCHERS = ['tpe', 'gp', 'random', 'grid'] as const
export type SearcherName = (typeof SEARCHERS)[number]

/** A searcher and its seed. */
export interface SearcherSpec {
  name: SearcherName
  seed: number
}

/**
 * The hyperparameters of a trial, whose `number` counts from 0. They depend only on the seed and that number, so a
 * study can resume after a restart. Undefined after the last point of a grid.
 */
export function builtInSearchPoint(
  name: 'random' | 'grid',
  space: Space,
  seed: number,
  number: number
): Params | undefined {
  if (name === 'grid') return gridPoint(space, number)
  return randomPoint(space, createRng([seed >>> 0, number, 0x9e3779b9, 1]))
}
