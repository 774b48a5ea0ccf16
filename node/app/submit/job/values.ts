/** Parses flag values. Errors name the flag, its value and the accepted format. */
import { GpuGrammarError, parseGpuRequest } from '../../../../protocol/fit/gpu-grammar.ts'
import type { GpuRequest } from '../../../../protocol/messages/messages.ts'
import { HOURS, parseHours } from '../../../core/offering/hours.ts'
import { IMAGES, parseImages } from '../../../core/offering/images.ts'
import * as kinds from '../../../jobs/fields/kinds.ts'
import { UsageError } from '../../command/errors.ts'
import { DATA_HOSTS, parseDataHosts } from '../../../core/offering/data-hosts.ts'

/** @throws UsageError */
export function readAs<W, V>(kind: kinds.Kind<W, V>, flag: string, rawValue: W): V {
  return requireParsed(kind.read?.(rawValue), flag, rawValue, kind.accepted)
}

function requireParsed<V>(value: V | undefined, flag: string, rawValue: unknown, expectedFormat: string): V {
  if (value !== undefined) return value
  throw new UsageError(`${flag}: '${String(rawValue)}' is not accepted; use ${expectedFormat}`)
}

/** Reads the value of a flag that may be missing. */
export function ifGiven<V>(value: string | undefined, read: (value: string) => V): V | undefined {
  return value === undefined ? undefined : read(value)
}

/** A whole number from `min` to `max`. */
export function readInteger(flag: string, value: string | number, min: number, max: number): number {
  return readAs(kinds.integer(min, max), flag, value)
}

/** `90s`, `10m`, `2h` or `1d` in milliseconds. @param bounds default: 1 ms to 365 days */
export function time(flag: string, value: string, bounds: readonly [min?: string, max?: string] = []): number {
  return readAs(kinds.time(...bounds), flag, value)
}

/** `4GB`, `512MB` or `4GiB` in MiB, rounded up. */
export function memoryMib(flag: string, value: string): number {
  return readAs(kinds.memory, flag, value)
}

export function region(flag: string, value: string): string {
  return readAs(kinds.region, flag, value)
}

/** GPUs, such as `A100:40GB:2`. */
export function gpus(flag: string, value: string | number): GpuRequest {
  try {
    return parseGpuRequest(String(value))
  } catch (cause) {
    if (!(cause instanceof GpuGrammarError)) throw cause
    throw new UsageError(`${flag} '${value}': ${cause.message}`, '', { cause })
  }
}

/** Parses the list of container images that may run on a machine. */
export function images(flag: string, value: string): string[] {
  return requireParsed(parseImages(value), flag, value, IMAGES)
}

export function dataHosts(flag: string, value: string): string[] {
  return requireParsed(parseDataHosts(value), flag, value, DATA_HOSTS)
}

/** Validates a daily schedule of time ranges. Returns '' if there is no restriction. */
export function hours(flag: string, value: string): string {
  const ranges = requireParsed(parseHours(value), flag, value, HOURS)
  return ranges.length === 0 ? '' : value.trim()
}
