/** A chat box for a served model. The conversation is kept only in the browser tab's memory. */
import { EventSourceParserStream } from 'eventsource-parser/stream'
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { apiFetch, Failure } from '../api.tsx'
import { formText, useAsyncAction } from '../parts/controls.tsx'
import { ErrorNotice } from '../parts/layout.tsx'

const RETRY_HINT = 'send your message again, or see the log of the replica'

interface Message {
  role: 'user' | 'assistant'
  content: string
}

/** A whole chat completion, or an event of a streamed one. */
interface Completion {
  choices?: Array<Partial<Record<'delta' | 'message', { content?: string | null }>>>
  error?: { message?: string } | string | null
}

interface ChatProps {
  service: string
  model: string
}

export function ChatBox(props: ChatProps): JSX.Element {
  const [chats, setChats] = useState(0)
  return (
    <details class="talk">
      <summary>Chat with {props.model}</summary>
      <Chat key={chats} {...props} isNew={chats > 0} onClear={() => setChats(chats + 1)} />
    </details>
  )
}

function Chat({ service, model, isNew, onClear }: ChatProps & { isNew: boolean; onClear: () => void }): JSX.Element {
  const [messages, setMessages] = useState<readonly Message[]>([])
  const { busy, failure, run } = useAsyncAction()
  const input = useRef<HTMLInputElement>(null)
  const [ended] = useState(() => new AbortController())
  useEffect(() => {
    if (isNew) input.current?.focus()
    return () => ended.abort()
  }, [])
  const send = async (content: string, field: HTMLInputElement): Promise<void> => {
    const conversation: readonly Message[] = [...messages, { role: 'user', content }]
    const show = (reply: string): void => setMessages([...conversation, { role: 'assistant', content: reply }])
    show('…')
    field.value = ''
    try {
      let reply = ''
      for await (const text of replyTo(service, model, conversation, ended.signal)) show((reply += text))
      if (reply === '') throw new Error('the reply has no text')
    } catch (error) {
      // Otherwise the model would get the message twice when it is sent again.
      setMessages(messages)
      field.value ||= content
      throw error instanceof Failure ? error : new Failure(0, { message: (error as Error).message, hint: RETRY_HINT })
    }
  }
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    const text = formText(new FormData(event.currentTarget as HTMLFormElement), 'text')
    if (text !== '') run(async () => await send(text, input.current as HTMLInputElement))
  }
  return (
    <>
      <div aria-live="polite">
        {messages.map(({ role, content }) => (
          <p class={role}>{content}</p>
        ))}
      </div>
      <ErrorNotice failure={failure} />
      <form onSubmit={onSubmit}>
        <input
          ref={input}
          name="text"
          aria-label={`Message to ${service}`}
          placeholder="Ask something"
          autocomplete="off"
        />
        <button class="main" type="submit" disabled={busy}>
          Send
        </button>
        {messages.length > 0 && (
          <button class="plain" type="button" onClick={onClear}>
            Clear
          </button>
        )}
      </form>
    </>
  )
}

/** Yields the text of a chat completion, which comes as server-sent events or as one JSON document. */
async function* replyTo(
  service: string,
  model: string,
  messages: readonly Message[],
  signal: AbortSignal
): AsyncGenerator<string> {
  const response = await apiFetch(`v1/services/${service}/chat`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ model, messages }),
    signal
  })
  const documents =
    response.headers.get('content-type') === 'application/json' ? [await response.text()] : dataOf(response)
  for await (const json of documents) {
    // The last event is `[DONE]`.
    if (!json.trimStart().startsWith('{')) continue
    const { choices, error } = JSON.parse(json) as Completion
    if (error) throw new Error(typeof error === 'string' ? error : (error.message ?? JSON.stringify(error)))
    const { delta, message } = choices?.[0] ?? {}
    const text = (delta ?? message)?.content
    if (text) yield text
  }
}

async function* dataOf({ body }: Response): AsyncGenerator<string> {
  if (body === null) return
  const reader = body.pipeThrough(new TextDecoderStream()).pipeThrough(new EventSourceParserStream()).getReader()
  for (;;) {
    const { value } = await reader.read().catch((cause: unknown) => {
      throw new Error('the connection broke before the reply was complete', { cause })
    })
    if (value === undefined) return
    yield value.data
  }
}
