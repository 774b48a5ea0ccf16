/**
 * Builds zod schemas for user-written files and for API requests, from each field's `Form`: the description of its
 * value's shape in `kinds.ts`.
 */
import * as z from 'zod'
import type { DescribedField, Form, Kind } from './kinds.ts'
import { fieldsOf, type InFile, type Part, type PartOf } from './parts.ts'
import { MAX_REPLICAS } from './replicas.ts'
import { type Field, JOB_FIELDS } from './table.ts'

/** An integer in a file. `accepted` completes the sentence "… is not accepted; use …". */
export function wholeNumber(accepted: string, min: number, max?: number): z.ZodType<number, number> {
  const form: Form = { type: 'number', isWhole: true, least: min, ...(max === undefined ? {} : { most: max }) }
  return allowQuoted(schemaOf(form, accepted)) as z.ZodType<number, number>
}

/** Also accepts the number as a quoted string. */
function allowQuoted(number: z.ZodType): z.ZodType {
  const isNumber = (written: unknown): boolean => typeof written === 'string' && /^\d+(\.\d+)?$/.test(written)
  return z.preprocess((written) => (isNumber(written) ? Number(written) : written), number)
}

/** @param error describes the accepted values. Default: zod's message */
function schemaOf(form: Form, error?: string): z.ZodType {
  const zodParams = error === undefined ? {} : { error }
  switch (form.type) {
    case 'number': {
      const number = (form.isWhole ? z.number(zodParams).int(zodParams) : z.number(zodParams)).min(
        form.least,
        zodParams
      )
      return form.most === undefined ? number : number.max(form.most, zodParams)
    }
    case 'text': {
      const text = form.pattern === undefined ? z.string(zodParams) : z.string(zodParams).regex(form.pattern, zodParams)
      if (form.orCount === true) return z.union([text, z.number(zodParams)], zodParams)
      return form.most === undefined ? text : text.max(form.most, zodParams)
    }
    case 'words':
      return z.enum(form.words, zodParams)
    case 'switch':
      return z.boolean(zodParams)
    case 'written':
      return form.pattern === undefined
        ? z.union([z.string(), z.number(), z.boolean()], zodParams)
        : z.string(zodParams).regex(form.pattern, zodParams)
    case 'list':
      return z.union(
        [z.string(zodParams).min(1, zodParams), z.array(schemaOf(form.of, error)).min(form.least, zodParams)],
        zodParams
      )
    case 'map':
      return z.record(z.string().regex(form.names, zodParams), schemaOf(form.of, form.accepted).nullable(), zodParams)
    case 'fields':
      return z.strictObject(fileShape(form.fields), zodParams)
  }
}

/** The schema of a field in a file. */
export function fileSchema<W>({ written, accepted }: Kind<W, unknown>): z.ZodType<W, W> {
  const schema = schemaOf(written, accepted)
  return (written.type === 'number' ? allowQuoted(schema) : schema) as z.ZodType<W, W>
}

/** The schemas of fields in a file. All of them are optional. */
export function fileShape<Fields extends Readonly<Record<string, DescribedField & { inFiles?: string }>>>(
  fields: Fields
): { [K in keyof InFile<Fields>]-?: z.ZodOptional<z.ZodType<NonNullable<InFile<Fields>[K]>>> } {
  const shape = Object.entries(fields).map(([name, { kind, meaning, inFiles = name }]) => [
    inFiles,
    fileSchema(kind).describe(meaning).optional()
  ])
  return Object.fromEntries(shape) as never
}

/**
 * The schema of a job in a file. For a study or service, it omits the fields whose `not` list names that kind.
 * @param fileKind the kind of file; omit it for a job file
 */
export function jobSchema(
  fileKind?: 'study' | 'service'
): z.ZodObject<ReturnType<typeof fileShape<typeof JOB_FIELDS>>> {
  const fields = Object.entries<Field>(JOB_FIELDS).filter(
    ([, field]) => !field.isFlagOnly && (fileKind === undefined || !field.not?.includes(fileKind))
  )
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

/** The schema of a field's value in the API. */
export function apiSchema<V>({ value, written, accepted }: Kind<never, V>, unset?: unknown): z.ZodType<V, V> {
  const form = value ?? written
  // Also accept 0 if it means "unset".
  if (form.type === 'number' && unset === 0) return schemaOf({ ...form, least: 0 }) as z.ZodType<V, V>
  const error = form.type === 'text' && form.pattern !== undefined ? `must be ${accepted}` : undefined
  return schemaOf(form, error) as z.ZodType<V, V>
}

/**
 * The schemas for one section of the API request. Fields with a default (`unset`) are required, because the client
 * always sends them.
 */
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
