/** The official OpenAI client for Python at the address of a service. `serving/openai.test.ts` and `batches/` have the one for Node. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'
import { downloadPackages } from '../../lease/environment/_downloads.ts'
import { setUp } from '../batches/_batches.ts'
import { openAiEngine, WORDS } from '../serving/_engine.ts'

const run = promisify(execFile)
const CLIENT = `
import io, json, time, openai
client = openai.OpenAI(max_retries=0)
hello = {'model': 'chat', 'messages': [{'role': 'user', 'content': 'Hello'}]}
stream = client.chat.completions.create(**hello, stream=True)
said = ''.join(part.choices[0].delta.content or '' for part in stream)
tool = {'type': 'function', 'function': {'name': 'weather', 'parameters': {}}}
message = client.chat.completions.create(**hello, tools=[tool]).choices[0].message
vectors = [item.embedding for item in client.embeddings.create(model='chat', input=['a', 'four']).data]
models = [model.id for model in client.models.list()]
try:
    client.chat.completions.create(**{**hello, 'model': 'gpt-9'})
except openai.NotFoundError as error:
    code = error.code
url = '/v1/chat/completions'
lines = [json.dumps({'custom_id': name, 'method': 'POST', 'url': url, 'body': hello}) for name in 'ab']
file = client.files.create(file=('questions.jsonl', io.BytesIO('\\n'.join(lines).encode())), purpose='batch')
batch = client.batches.create(input_file_id=file.id, endpoint=url, completion_window='24h')
while batch.status not in ('completed', 'failed'):
    time.sleep(0.05)
    batch = client.batches.retrieve(batch.id)
answers = [json.loads(line) for line in client.files.content(batch.output_file_id).text.splitlines()]
answers = {one['custom_id']: one['response']['body']['choices'][0]['message']['content'] for one in answers}
listed = [one.id == batch.id for one in client.batches.list(limit=1)]
deleted = client.files.delete(batch.output_file_id).deleted
done = [answers, batch.request_counts.completed, batch.usage.total_tokens, listed, deleted]
print(json.dumps([said, message.tool_calls[0].function.name, vectors, models, code, done]))
`

test('the official client for Python gets streams, tool calls, embeddings, models, errors and batches', async (t) => {
  const folder = await downloadPackages(['openai>=2,<4'])
  const { services } = await setUp(t, openAiEngine())
  const { address, key } = await services.list()
  const client = { OPENAI_BASE_URL: address, OPENAI_API_KEY: key, PYTHONPATH: folder, NO_PROXY: '127.0.0.1' }
  const { stdout } = await run('python3', ['-c', CLIENT], { env: { ...process.env, ...client } })
  const vectors = [
    [1, 0.5],
    [4, 0.5]
  ]
  const said = WORDS.join('')
  const done = [{ a: said, b: said }, 2, 2 * (7 + WORDS.length), [true], true]
  t.deepEqual(JSON.parse(stdout), [said, 'weather', vectors, ['chat', 'tiny-llm'], 'model_not_found', done])
})
