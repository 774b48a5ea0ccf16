/** Makes zod schemas from the forms of fields: for files that people write, and for what the API takes. */
import * as z from 'zod'
import type { Described, Form, Kind } from './kinds.ts'
import { fieldsOf, type InFile, type Part, type PartOf } from './parts.ts'
import { type Field, JOB_FIELDS, MAX_REPLICAS } from './table.ts'

/** A whole number in a file. `accepted` completes the sentence "… is not accepted; use …". */
export function wholeNumber(accepted: string, least: number, most?: number): z.ZodType<number, number> {
  const form: Form = { type: 'number', isWhole: true, least, ...(most === undefined ? {} : { most }) }
  return withQuotes(schemaOf(form, accepted)) as z.ZodType<number, number>
}

/** A number may stand in quotes. */
function withQuotes(number: z.ZodType): z.ZodType {
  const isNumber = (written: unknown): boolean => typeof written === 'string' && /^\d+(\.\d+)?$/.test(written)
  return z.preprocess((written) => (isNumber(written) ? Number(written) : written), number)
}

/** @param error says what is accepted. Default: what zod says */
function schemaOf(form: Form, error?: string): z.ZodType {
  const told = error === undefined ? {} : { error }
  switch (form.type) {
    case 'number': {
      const number = (form.isWhole ? z.number(told).int(told) : z.number(told)).min(form.least, told)
      return form.most === undefined ? number : number.max(form.most, told)
    }
    case 'text': {
      const text = form.pattern === undefined ? z.string(told) : z.string(told).regex(form.pattern, told)
      if (form.orCount === true) return z.union([text, z.number(told)], told)
      return form.most === undefined ? text : text.max(form.most, told)
    }
    case 'words':
      return z.enum(form.words, told)
    case 'switch':
      return z.boolean(told)
    case 'written':
      return form.pattern === undefined
        ? z.union([z.string(), z.number(), z.boolean()], told)
        : z.string(told).regex(form.pattern, told)
    case 'list':
      return z.union([z.string(told).min(1, told), z.array(schemaOf(form.of, error)).min(form.least, told)], told)
    case 'map':
      return z.record(z.string().regex(form.names, told), schemaOf(form.of, form.accepted).nullable(), told)
    case 'fields':
      return z.strictObject(fileShape(form.fields), told)
  }
}

/** A field as it stands in a file. */
export function fileSchema<W>({ written, accepted }: Kind<W, unknown>): z.ZodType<W, W> {
  const schema = schemaOf(written, accepted)
  return (written.type === 'number' ? withQuotes(schema) : schema) as z.ZodType<W, W>
}

/** Fields as they stand in a file. All of them are optional. */
export function fileShape<Fields extends Readonly<Record<string, Described & { inFiles?: string }>>>(
  fields: Fields
): { [K in keyof InFile<Fields>]-?: z.ZodOptional<z.ZodType<NonNullable<InFile<Fields>[K]>>> } {
  const shape = Object.entries(fields).map(([name, { kind, meaning, inFiles = name }]) => [
    inFiles,
    fileSchema(kind).describe(meaning).optional()
  ])
  return Object.fromEntries(shape) as never
}

/** The job in a file. @param use the kind of file, unless it is a job file */
export function jobSchema(use?: 'study' | 'service'): z.ZodObject<ReturnType<typeof fileShape<typeof JOB_FIELDS>>> {
  const fields = Object.entries<Field>(JOB_FIELDS).flatMap(([name, field]): Array<[string, Field]> => {
    if (use === undefined) return [[name, field]]
    return field.not?.includes(use) ? [] : [[name, { ...field, meaning: field.ignored ?? field.meaning }]]
  })
  return z.strictObject(fileShape(Object.fromEntries(fields)), { error: 'a map of fields' }) as never
}

const REPLICAS = `a whole number from 1 to ${MAX_REPLICAS}, or a map like {min: 1, max: 8}`
const Replicas = z.number().int().max(MAX_REPLICAS)

/** `replicas` in a service file. */
export const ReplicasSchema = z
  .union([wholeNumber(REPLICAS, 1, MAX_REPLICAS), z.strictObject({ min: Replicas.min(0), max: Replicas.min(1) })], {
    error: REPLICAS
  })
  .optional()
  .describe('The number of replicas, or a minimum and maximum for autoscaling. Default: 1.')

/** The value of a field, as the API takes it. */
export function apiSchema<V>({ value, written, accepted }: Kind<never, V>, unset?: unknown): z.ZodType<V, V> {
  const form = value ?? written
  // Where 0 stands for nothing, it is accepted too.
  if (form.type === 'number' && unset === 0) return schemaOf({ ...form, least: 0 }) as z.ZodType<V, V>
  const error = form.type === 'text' && form.pattern !== undefined ? `must be ${accepted}` : undefined
  return schemaOf(form, error) as z.ZodType<V, V>
}

/** The fields of one part of the API's request. Those with a value for `unset` have to be there. */
export function apiShape<P extends Part>(
  part: P
): {
  [K in keyof PartOf<P>]-?: undefined extends PartOf<P>[K]
    ? z.ZodOptional<z.ZodType<NonNullable<PartOf<P>[K]>, NonNullable<PartOf<P>[K]>>>
    : z.ZodType<PartOf<P>[K], PartOf<P>[K]>
} {
  const shape = fieldsOf(part).map(([name, , { kind, unset }]) => {
    const schema = apiSchema(kind, unset)
    return [name, unset === undefined ? schema.optional() : schema]
  })
  return Object.fromEntries(shape) as never
}
