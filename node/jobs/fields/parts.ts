/**
 * Types for job fields as they appear in files, in flags and in API requests. All are derived from the field tables.
 */
import type { Kind } from './kinds.ts'
import { type Field, JOB_FIELDS, SERVICE_FIELDS } from './table.ts'

type JobFields = typeof JOB_FIELDS
type AllFields = JobFields & typeof SERVICE_FIELDS
export type FieldName = keyof JobFields

/** All job fields, widened to the common `Field` type. */
export const ALL_FIELDS = Object.entries(JOB_FIELDS) as ReadonlyArray<readonly [FieldName, Field]>

type Written<F> = F extends { kind: Kind<infer W, unknown> } ? W : never
type Value<F> = F extends { kind: Kind<never, infer V> } ? V : never
type NameInFiles<F, K> = F extends { isFlagOnly: true }
  ? never
  : F extends { inFiles: infer Name extends string }
    ? Name
    : K

/** Fields as they appear in a file. */
export type InFile<Fields> = { [K in keyof Fields as NameInFiles<Fields[K], K>]?: Written<Fields[K]> }
export type JobFile = InFile<JobFields>

/** Fields as parsed flags. A repeatable flag is a list; a map becomes a list of `NAME=VALUE`. */
export type AsFlags<Fields> = {
  [K in keyof Fields]?: Fields[K] extends { kind: { add: unknown } } ? Written<Fields[K]> : AsFlag<Written<Fields[K]>>
}
type AsFlag<W> = [W] extends [string | number | boolean] ? W : string[]
export type FieldFlags = AsFlags<JobFields>

/** Copies of job fields with different descriptions, for another command. */
export function withDescriptions<Name extends FieldName>(meanings: Record<Name, string>): Pick<JobFields, Name> {
  const fields = Object.entries(meanings).map(([name, meaning]) => [name, { ...JOB_FIELDS[name as Name], meaning }])
  return Object.fromEntries(fields) as Pick<JobFields, Name>
}

/** A section of the API request, such as `times`. */
export type Part = 'needs' | 'gpus' | 'times' | 'job' | 'service'
type NameIn<P extends Part, K extends keyof AllFields> = AllFields[K] extends { to: `${P}.${infer Name}` }
  ? Name
  : never
/** The names of the fields that have a default (`unset`), and so are always in the API request. */
type AlwaysSet = { [K in keyof AllFields]: AllFields[K] extends { unset: unknown } ? K : never }[keyof AllFields]
/** The fields of one section of the API request. A field's `to` is its path there, as `SECTION.NAME`. */
export type PartOf<P extends Part> = { [K in AlwaysSet as NameIn<P, K>]: Value<AllFields[K]> } & {
  [K in Exclude<keyof AllFields, AlwaysSet> as NameIn<P, K>]?: Value<AllFields[K]> | undefined
}

/** The fields of one section, with their names in the API request. */
export function fieldsOf(part: Part): Array<[name: string, flag: string, field: Field]> {
  return Object.entries<Field>({ ...JOB_FIELDS, ...SERVICE_FIELDS }).flatMap(([flag, field]) => {
    const [section, name = ''] = field.to?.split('.') ?? []
    return section === part ? [[name, flag, field]] : []
  })
}
