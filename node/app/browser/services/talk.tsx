/** A place to talk to a model. What is said stays in the page, and is gone with it. */
import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { failureOf } from '../api.tsx'
import { useWork } from '../parts/controls.tsx'
import { Failed } from '../parts/layout.tsx'

interface Message {
  role: 'user' | 'assistant'
  content: string
}

export function Talk({ service, models }: { service: string; models: readonly string[] }): JSX.Element {
  const [messages, setMessages] = useState<readonly Message[]>([])
  const { busy, failure, run } = useWork()
  const form = useRef<HTMLFormElement>(null)
  const send = async (content: string): Promise<void> => {
    const asked: readonly Message[] = [...messages, { role: 'user', content }]
    setMessages(asked)
    form.current?.reset()
    let answer = ''
    for await (const piece of answerTo(service, models[0] ?? '', asked)) {
      answer += piece
      setMessages([...asked, { role: 'assistant', content: answer }])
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
      <Failed failure={failure} />
      <form ref={form} onSubmit={onSubmit}>
        <input name="text" aria-label={`Message to ${service}`} placeholder="Ask something" autocomplete="off" />
        <button class="main" type="submit" disabled={busy}>
          Send
        </button>
      </form>
    </details>
  )
}

/** The pieces of an answer as they come, in the form of OpenAI's API. @throws Failure */
async function* answerTo(service: string, model: string, messages: readonly Message[]): AsyncGenerator<string> {
  const response = await fetch(`v1/services/${service}/chat`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ model, messages })
  })
  if (!response.ok || response.body === null) throw await failureOf(response)
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  for (let part = await reader.read(); part.value !== undefined; part = await reader.read()) {
    const lines = (rest + part.value).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) {
      if (!line.startsWith('data: {')) continue
      const { choices } = JSON.parse(line.slice(6)) as { choices?: Array<{ delta?: { content?: string | null } }> }
      yield choices?.[0]?.delta?.content ?? ''
    }
  }
}
