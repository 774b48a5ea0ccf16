"""Finds the answers in a rendered conversation, and checks that they teach what the conversation says.

TRL's masks come first. If there are none, or they fail a check, each answer is the text by which the conversation
continues its generation prompt. What then fails a check is an error.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from typing import NamedTuple

from .conversation import Conversation
from .dialect import END_THINK, OPEN_REASONING, THINK, Dialect
from .markers import TOOLS_MARKER, Marker, with_markers
from .template import ChatTemplate, Span

# Characters of Unicode's private use area, which are replaced after rendering.
NO_REASONING, HIDDEN_END_THINK, ANCHOR = "\U000f0000", "\U000f0001", "\U000f0002"
REPEATED_REASONING = re.compile(rf"(?:{THINK}|{END_THINK})\s*{THINK}|{END_THINK}\s*{END_THINK}")


class Rendered(NamedTuple):
    text: str
    learned: list[Span]

    def answers(self) -> list[str]:
        return [self.text[start:end] for start, end in self.learned]

    def turns(self) -> list[str]:
        """Each answer, with the tag that a template may put before it."""
        return [self.text[max(0, start - len(f"{END_THINK}\n\n")) : end] for start, end in self.learned]


class Renderer:
    def __init__(self, template: ChatTemplate, stop_tokens: list[str], row_per_answer: bool, warn: Callable[[str], None]) -> None:
        self._row_per_answer = row_per_answer
        self._template = template
        self._dialect = Dialect(template)
        self._stop = re.compile(rf"(?:{'|'.join(map(re.escape, stop_tokens))})\s*")
        self._stop_names = ", ".join(stop_tokens)
        self._warn = warn

    def render(self, given: Conversation) -> list[Rendered]:
        """Returns one text, or several if the template renders an answer differently once another one follows."""
        for at in given.answers():
            content = given.messages[at]["content"]
            if content.lstrip().startswith(THINK) and END_THINK not in content:
                raise ValueError(f"an answer opens {THINK} and does not close it; complete or remove the example")
        conversation = self._dialect.adapt(given)
        if conversation.variables != given.variables:
            self._warn(
                "examples with reasoning train the thinking mode, which is not this model's default;"
                f' requests get it with "chat_template_kwargs": {json.dumps(conversation.variables)}'
            )
        whole = self._by_masks(conversation) if self._template.has_masks and not self._row_per_answer else None
        texts = [whole] if whole else self._by_prompts(conversation)
        if any(REPEATED_REASONING.search(turn) for text in texts for turn in text.turns()):
            raise ValueError("the template adds a reasoning to an answer that has one; remove that, or choose another model")
        if len(texts) > 1 and not self._row_per_answer:
            self._warn(
                "the chat template renders an answer differently once another follows,"
                " so each gets a row with its whole history, and long conversations take longer"
            )
        return texts

    def _by_masks(self, adapted: Conversation) -> Rendered | None:
        conversation = self._dialect.with_inline_reasoning(adapted, adapted.answers())
        marked, markers = with_markers(conversation)
        probe = self._masked(marked)
        if not _has_all_parts(conversation, probe, markers):
            return None
        opens_reasoning = OPEN_REASONING.search(self._dialect.first_prompt(conversation))
        rendered = self._with_empty_reasoning(conversation) if opens_reasoning else self._masked(conversation)
        if not rendered.learned or (opens_reasoning and not all(END_THINK in turn for turn in rendered.turns())):
            return None
        if not self._stop.search(rendered.answers()[-1]):
            self._warn(
                f"the chat template ends answers without a stop token of the model ({self._stop_names}),"
                " so requests must set `stop`; its Instruct version does not need that"
            )
        self._check_tools(marked, probe.text)
        self._check_history(adapted, rendered)
        return rendered

    def _with_empty_reasoning(self, conversation: Conversation) -> Rendered:
        """For prompts that open the reasoning. Templates render an answer without reasoning as in their non-thinking
        mode, from which the model would not learn to go on after such a prompt.
        """
        plain = [at for at in conversation.answers() if not conversation.messages[at].get("reasoning_content")]
        if not self._dialect.has_reasoning_field or not plain:
            return self._masked(conversation)
        # Many templates keep only the reasoning of the last answer.
        for chosen in (plain, plain[-1:]):
            filled = conversation
            for at in chosen:
                filled = filled.with_message(at, reasoning_content=NO_REASONING)
            text, spans = self._masked(filled)
            if text.count(NO_REASONING) == len(chosen):
                return _without_placeholders(text, spans)
        return self._masked(conversation)

    def _masked(self, conversation: Conversation) -> Rendered:
        """TRL's masks ignore `weight: 0`."""
        text, spans = self._template.render_with_spans(conversation)
        said = [at for at, message in enumerate(conversation.messages) if message["role"] == "assistant"]
        unlearned: set[int] = set()
        for index, at in enumerate(said):
            if conversation.messages[at].get("weight") != 0:
                continue
            if len(spans) == len(said):
                unlearned.add(index)
            else:  # Some messages have several spans.
                first = self._count_spans(conversation.until(at))
                unlearned.update(range(first, self._count_spans(conversation.until(said[index + 1]))))
        return Rendered(text, [span for index, span in enumerate(spans) if index not in unlearned])

    def _count_spans(self, conversation: Conversation) -> int:
        has_answer = any(message["role"] == "assistant" for message in conversation.messages)
        return len(self._template.render_with_spans(conversation)[1]) if has_answer else 0

    def _by_prompts(self, conversation: Conversation) -> list[Rendered]:
        if conversation.answers()[0] == 0:
            raise ValueError("it starts with the assistant; put a system or user message first")
        texts: list[Rendered] = []
        for at in conversation.answers():
            part = self._dialect.with_inline_reasoning(conversation.until(at + 1), [at])
            self._check_complete(part, at)
            prompt, answer = self._prompt_and_answer(part, at)
            answer = self._until_stop(answer)
            continues = texts and not self._row_per_answer and prompt.startswith(texts[-1].text)
            earlier = texts.pop().learned if continues else []
            texts.append(Rendered(prompt + answer, [*earlier, (len(prompt), len(prompt) + len(answer))]))
        return texts

    def _check_complete(self, conversation: Conversation, answer_at: int) -> None:
        marked, markers = with_markers(conversation)
        prompt, answer = self._prompt_and_answer(marked, answer_at)
        if not self._stop.search(str(conversation.messages[answer_at])):
            answer = self._stop.split(answer)[0]  # An engine would get no further.
        for word, at, part, is_context in markers:
            is_lost = word not in answer if at == answer_at else is_context and word not in prompt
            if is_lost:
                remedy = f"write it as {THINK}…{END_THINK} in the content" if part == "reasoning" else "write it in another message"
                raise ValueError(
                    f"the template leaves out the {part} of a message with the role {conversation.messages[at]['role']};"
                    f" {remedy}, remove it, or choose another model"
                )
        self._check_tools(marked, prompt)

    def _prompt_and_answer(self, conversation: Conversation, at: int) -> tuple[str, str]:
        prompt = self._template.engine_prompt(conversation, at)
        # Only the text after the previous message is compared, since some templates move the system prompt.
        anchored = conversation.until(at + 1).with_message(at - 1, content=conversation.messages[at - 1]["content"] + ANCHOR)
        for variant in self._variants(anchored, at):
            cue = self._template.prompt(variant, at).rpartition(ANCHOR)[2]
            turn = self._template.render(variant).rpartition(ANCHOR)[2]
            turn = turn.replace(NO_REASONING, "").replace(HIDDEN_END_THINK, END_THINK)
            # Some templates also end the previous message differently once an answer follows.
            if stops := len(self._stop.findall(cue)):
                cue, turn = (self._stop.split(text, stops)[-1] for text in (cue, turn))
            if turn.startswith(cue) and _closes_reasoning(prompt, turn[len(cue) :]):
                return prompt, turn[len(cue) :]
        raise ValueError(
            f"the template renders an answer that does not continue its generation prompt, which ends with {prompt[-40:]!r};"
            " choose the model's original repository, or render the examples yourself as prompt and completion"
        )

    def _variants(self, conversation: Conversation, at: int) -> Iterator[Conversation]:
        """The same conversation, in the ways in which a template may render it as the continuation of its prompt."""
        message = conversation.messages[at]
        if not self._dialect.has_reasoning_field:
            # Such a template may cut off the reasoning, as it does for earlier answers.
            yield conversation.with_message(at, content=message["content"].replace(END_THINK, HIDDEN_END_THINK))
        yield conversation
        if not message.get("reasoning_content"):
            yield conversation.with_message(at, reasoning_content=NO_REASONING)
            # Without thinking, a prompt may end with an empty reasoning that rendered answers lack.
            yield conversation.with_thinking()

    def _until_stop(self, answer: str) -> str:
        """Some templates always append the header of the next answer."""
        stops = list(self._stop.finditer(answer))
        if not stops:
            raise ValueError(
                f"an answer would end without a stop token ({self._stop_names}), so the model would not learn to stop;"
                " choose the model's original Instruct version, or use prompt and completion"
            )
        return answer[: stops[-1].end()]

    def _check_history(self, conversation: Conversation, rendered: Rendered) -> None:
        *earlier, _ = conversation.messages
        if not any(message["role"] == "assistant" for message in earlier):
            return
        prompt = self._template.engine_prompt(conversation, len(earlier))
        # Two newlines are one token in a prompt, and two where an answer begins between them.
        splits_token = any(prompt[start - 1 : start + 1] == "\n\n" for start, _ in rendered.learned)
        if splits_token or not rendered.text.startswith(prompt):
            self._warn(
                "to train a conversation in one row, the reasoning blocks of earlier answers differ from a service's prompts;"
                " --row-per-answer trains on the exact prompts, and takes longer"
            )

    def _check_tools(self, marked: Conversation, text: str) -> None:
        if marked.tools and TOOLS_MARKER not in text:
            self._warn("the chat template leaves out `tools`; describe them in a system message")


def _has_all_parts(conversation: Conversation, probe: Rendered, markers: list[Marker]) -> bool:
    """Whether the answers are learned, nothing else is, and the context is there."""
    learned = "".join(probe.answers())
    answers = set(conversation.answers())
    for word, at, _, is_context in markers:
        if (is_context and word not in probe.text) or (word in learned) != (at in answers):
            return False
    # Gemma 4 moves the text beside a tool call behind the tool's result.
    ordered = [marker for marker in markers if marker.at in answers or conversation.messages[marker.at]["role"] == "tool"]
    rendered_order = [marker.at for marker in sorted(ordered, key=lambda marker: probe.text.find(marker.word))]
    return rendered_order == sorted(rendered_order)


def _without_placeholders(text: str, spans: list[Span]) -> Rendered:
    def moved(position: int) -> int:
        return position - text.count(NO_REASONING, 0, position)

    return Rendered(text.replace(NO_REASONING, ""), [(moved(start), moved(end)) for start, end in spans])


def _closes_reasoning(prompt: str, answer: str) -> bool:
    return END_THINK in answer or not OPEN_REASONING.search(prompt)
