/**
 * Generates Python type hints for the job fields, which are the keyword arguments of `swarm.run` and related functions.
 */
import type { DescribedField, Form } from '../node/jobs/fields/kinds.ts'
import { type Field, JOB_FIELDS } from '../node/jobs/fields/table.ts'

const MODULE_HEADER = `"""The fields of a job as arguments of functions. Made from Swarm's table of fields by \`npm run gen\`."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Literal, TypedDict, Union

Text = Union[str, "os.PathLike[str]"]
Time = Union[str, timedelta]


class Fields(TypedDict, total=False):
`

/** Converts a field name to snake case: `maxPrice` becomes `max_price`. */
function pythonName(name: string): string {
  if (name === 'with') return 'with_'
  return name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
}

/**
 * The Python type of a field.
 * @param form the shape of the field's value. The tag `written` is a scalar that is kept exactly as typed.
 * @param placeholder the value's name in `--help`, which refines the type where `form` is too general
 */
function typeOf(form: Form, placeholder = ''): string {
  switch (form.type) {
    case 'number':
      return form.isWhole ? 'int' : 'float'
    case 'text':
      if (placeholder === 'GPUS') return 'Union[str, int]'
      if (placeholder === 'AMOUNT') return 'Union[float, str]'
      return placeholder === 'TIME' ? 'Time' : 'Text'
    case 'words':
      return `Literal[${form.words.map((word) => `"${word}"`).join(', ')}]`
    case 'switch':
      return 'bool'
    case 'written':
      return placeholder === 'IMAGE' ? 'Text' : 'str'
    case 'list':
      return `Union[${typeOf(form.of)}, Sequence[${typeOf(form.of)}]]`
    case 'map':
      return `Mapping[str, Union[${typeOf(form.of)}, ${form.of.type === 'written' ? 'float, ' : ''}None]]`
    case 'fields':
      return 'Mapping[str, Time]'
  }
}

/** The source of the generated Python module. */
export function pythonFields(): string {
  const fields = Object.entries<Field>(JOB_FIELDS).filter(([name, { isFlagOnly }]) => name !== 'command' && !isFlagOnly)
  const lines = fields.flatMap(([name, { kind, meaning, inFiles = name }]) => {
    const { written, placeholder } = kind as DescribedField['kind']
    return [...comment(meaning), `    ${pythonName(inFiles)}: ${typeOf(written, placeholder)}`]
  })
  return `${MODULE_HEADER}${lines.join('\n')}\n`
}

/** Formats a field's description as Python comment lines of at most 120 characters. */
function comment(meaning: string): string[] {
  const text = meaning.replaceAll(/--([a-z]+(?:-[a-z]+)*)/g, (_, flag: string) => flag.replaceAll('-', '_'))
  return text.match(/.{1,112}(?:\s|$)/g)?.map((line) => `    # ${line.trimEnd()}`) ?? []
}
