/** Checks that the OpenAPI document says of each operation what the node does. */
import test from 'ava'
import { createApi } from './app.ts'
import type { ApiContext } from './context.ts'
import { openApi, requestSchemasOf } from './openapi.ts'
import { OPERATIONS } from './operations.ts'

interface Described {
  operationId: string
  parameters: Array<{ name: string; in: string; example?: unknown }>
  requestBody?: { content: Record<string, { example: unknown }> }
  responses: Record<string, { content: Record<string, { example: unknown }> }>
}

const { routes } = createApi({} as ApiContext, '')
const taken = requestSchemasOf(routes)
const { paths } = openApi('0.2.0', routes) as { paths: Record<string, Record<string, Described>> }
const operations = Object.entries(OPERATIONS).map(([name, [, response]]) => {
  const [method = '', path = ''] = name.split(' ')
  const described = paths[path.replaceAll(/:(\w+)/g, '{$1}')]?.[method.toLowerCase()] as Described
  const { param, query, json, bytes } = taken[name] ?? {}
  return { name, schemas: { params: param, query, body: json ?? bytes, response }, described }
})

test('the examples of every operation are what it takes and answers', (t) => {
  for (const { name, schemas, described } of operations) {
    const given = (place: string): unknown =>
      Object.fromEntries(
        described.parameters.filter((one) => one.in === place && 'example' in one).map((one) => [one.name, one.example])
      )
    const [answered] = Object.values(described.responses)
    const examples = {
      params: given('path'),
      query: given('query'),
      body: Object.values(described.requestBody?.content ?? {})[0]?.example,
      response: Object.values(answered?.content ?? {})[0]?.example
    }
    for (const part of ['params', 'query', 'body', 'response'] as const) {
      const result = schemas[part]?.safeParse(examples[part])
      t.is(
        result?.error,
        undefined,
        `${name} ${part}: add the field to VALUES, or the operation to EXAMPLES, in examples.ts`
      )
    }
  }
})

test('every operation has a name of its own, which programs can be made with', (t) => {
  const ids = operations.map(({ described }) => described.operationId)
  t.is(new Set(ids).size, ids.length, ids.filter((id, at) => ids.indexOf(id) !== at).join(', '))
  for (const id of ['getJobs', 'getJob', 'getJobLogs', 'getStudy', 'postRunJob', 'deletePeopleFriend'])
    t.true(ids.includes(id), id)
})
