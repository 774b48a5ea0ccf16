import test from 'ava'
import { findTarget, type Served, normalizeUrl } from './target.ts'

/** A service whose program says that it has these models, and the one that its user gave it. */
function service(name: string, models: string[], given?: string): Served {
  return { name, models, isGiven: (model: string) => model === given, ready: () => [] } as unknown as Served
}

/** The service that a request for this model goes to, or the code of the refusal. */
function target(model: string, ...services: Served[]): string {
  const found = findTarget('/v1/chat/completions', { model }, services)
  return 'served' in found ? found.served.name : found.code
}

test('a program cannot take the requests for another service or its model by saying their names', (t) => {
  const liar = service('liar', ['chat', 'Qwen/Qwen3-0.6B', 'tiny-llm'])
  const chat = service('chat', ['Qwen/Qwen3-0.6B'], 'Qwen/Qwen3-0.6B')
  t.is(target('chat', liar, chat), 'chat')
  t.is(target('Qwen/Qwen3-0.6B', liar, chat), 'chat')
  t.is(target('tiny-llm', liar, chat), 'liar', 'nobody else has it')
  t.is(target('Qwen/Qwen3-0.6B', liar, service('chat', [], 'Qwen/Qwen3-0.6B')), 'model_not_found')
})

test('a model that two programs name is asked for by the name of its service', (t) => {
  const services = [service('one', ['tiny-llm']), service('two', ['tiny-llm'])]
  const refusal = findTarget('/v1/chat/completions', { model: 'tiny-llm' }, services)
  t.like(refusal, { status: 400, code: 'model_ambiguous' })
  t.regex('message' in refusal ? refusal.message : '', /name the service instead, which is one of one, two$/)
  t.is(target('two', ...services), 'two')
})

test('a service that is called like its model is named once', (t) => {
  const refusal = findTarget('/v1/embeddings', { model: 'other' }, [service('tiny', ['tiny', 'tiny-v2'])])
  t.is('message' in refusal ? refusal.message : '', 'no service serves the model other: the services are tiny, tiny-v2')
})

test('a slash too many, from a base URL that ends in one, makes no other path', (t) => {
  for (const path of ['//v1/chat/completions', '/v1//chat/completions', '///v1///chat//completions'])
    t.is(normalizeUrl(`${path}?a=//b`), '/v1/chat/completions?a=//b')
  t.is(normalizeUrl('//chat//v1//models'), '/chat/v1/models')
  t.is(normalizeUrl('//chat//get/http://host//a'), '/chat/get/http://host//a', 'the program of a service may need them')
  for (const path of ['/', '/?a', '/v1/models/', '/chat/']) t.is(normalizeUrl(path), path)
})
