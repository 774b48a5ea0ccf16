/** The fields as files, flags and the node have them. All of it follows from the tables. */
import type { Kind } from './kinds.ts'
import { type Field, JOB_FIELDS, SERVICE_FIELDS } from './table.ts'

type Job = typeof JOB_FIELDS
type All = Job & typeof SERVICE_FIELDS
export type FieldName = keyof Job

/** Every field of a job, with what all have in common. */
export const ALL_FIELDS = Object.entries(JOB_FIELDS) as ReadonlyArray<readonly [FieldName, Field]>

type Written<F> = F extends { kind: Kind<infer W, unknown> } ? W : never
type Value<F> = F extends { kind: Kind<never, infer V> } ? V : never
type NameInFiles<F, K> = F extends { inFiles: infer Name extends string } ? Name : K

/** Fields as a file has them. */
export type InFile<Fields> = { [K in keyof Fields as NameInFiles<Fields[K], K>]?: Written<Fields[K]> }
export type JobFile = InFile<Job>

/** Fields as flags have them. One that can be repeated is a list, with `NAME=VALUE` for each of a map. */
export type AsFlags<Fields> = {
  [K in keyof Fields]?: Fields[K] extends { kind: { add: unknown } } ? Written<Fields[K]> : AsFlag<Written<Fields[K]>>
}
type AsFlag<W> = [W] extends [string | number | boolean] ? W : string[]
export type FieldFlags = AsFlags<Job>

/** Fields of a job with the meaning that they have for another command. */
export function reworded<Name extends FieldName>(meanings: Record<Name, string>): Pick<Job, Name> {
  const fields = Object.entries(meanings).map(([name, meaning]) => [name, { ...JOB_FIELDS[name as Name], meaning }])
  return Object.fromEntries(fields) as Pick<Job, Name>
}

/** The fields that the node gets in one place, such as `times`. */
export type Part = 'needs' | 'gpus' | 'times' | 'job' | 'service'
type NameIn<P extends Part, K extends keyof All> = All[K] extends { to: `${P}.${infer Name}` } ? Name : never
type AlwaysSet = { [K in keyof All]: All[K] extends { unset: unknown } ? K : never }[keyof All]
export type PartOf<P extends Part> = { [K in AlwaysSet as NameIn<P, K>]: Value<All[K]> } & {
  [K in Exclude<keyof All, AlwaysSet> as NameIn<P, K>]?: Value<All[K]> | undefined
}

/** The fields of a part, by the names that the node has for them. */
export function fieldsOf(part: Part): Array<[name: string, flag: string, field: Field]> {
  return Object.entries<Field>({ ...JOB_FIELDS, ...SERVICE_FIELDS }).flatMap(([flag, field]) => {
    const [place, name = ''] = field.to?.split('.') ?? []
    return place === part ? [[name, flag, field]] : []
  })
}
