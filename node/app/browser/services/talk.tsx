/** A chat box for a served model. The conversation is kept only in the browser tab's memory. */
import { EventSourceParserStream } from 'eventsource-parser/stream'
import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { apiFetch, Failure } from '../api.tsx'
import { useAsyncAction } from '../parts/controls.tsx'
import { ErrorNotice } from '../parts/layout.tsx'

interface Message {
  role: 'user' | 'assistant'
  content: string
}

interface Chunk {
  choices?: Array<{ delta?: { content?: string | null } }>
  error?: { message: string } | null
}

export function ChatBox({ service, models }: { service: string; models: readonly string[] }): JSX.Element {
  const [messages, setMessages] = useState<readonly Message[]>([])
  const { busy, failure, run } = useAsyncAction()
  const form = useRef<HTMLFormElement>(null)
  const send = async (content: string): Promise<void> => {
    const conversation: readonly Message[] = [...messages, { role: 'user', content }]
    setMessages(conversation)
    form.current?.reset()
    let reply = ''
    for await (const delta of streamCompletion(service, models[0] ?? '', conversation)) {
      reply += delta
      setMessages([...conversation, { role: 'assistant', content: reply }])
    }
  }
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    const text = new FormData(event.currentTarget as HTMLFormElement).get('text')
    if (typeof text === 'string' && text.trim() !== '') run(async () => await send(text.trim()))
  }
  return (
    <details class="talk">
      <summary>Chat with {models[0]}</summary>
      <div aria-live="polite">
        {messages.map(({ role, content }) => (
          <p class={role}>{content}</p>
        ))}
      </div>
      <ErrorNotice failure={failure} />
      <form ref={form} onSubmit={onSubmit}>
        <input name="text" aria-label={`Message to ${service}`} placeholder="Ask something" autocomplete="off" />
        <button class="main" type="submit" disabled={busy}>
          Send
        </button>
      </form>
    </details>
  )
}

/**
 * Streams the text of a chat completion from OpenAI-style server-sent events.
 * @throws Failure
 */
async function* streamCompletion(service: string, model: string, messages: readonly Message[]): AsyncGenerator<string> {
  const response = await apiFetch(`v1/services/${service}/chat`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ model, messages })
  })
  if (response.body === null) return
  const events = response.body.pipeThrough(new TextDecoderStream()).pipeThrough(new EventSourceParserStream())
  const reader = events.getReader()
  for (let event = await reader.read(); !event.done; event = await reader.read()) {
    const { data } = event.value
    // The last event is `[DONE]`.
    if (!data.startsWith('{')) continue
    const { choices, error } = JSON.parse(data) as Chunk
    if (error) throw new Failure(response.status, { message: error.message, hint: 'the reply is incomplete' })
    yield choices?.[0]?.delta?.content ?? ''
  }
}
