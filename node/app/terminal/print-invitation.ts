/** Prints invitations of all kinds. */
import type { Output } from './output.ts'

/** The text goes to stdout, for pipes, and its QR code beside it to a terminal. */
export async function printInvitation({ out, err }: Output, invitation: string): Promise<void> {
  if (err.isTerminal) err.line(await qrCode(invitation))
  out.line(invitation)
}

/** In half blocks, so that it fits the terminal. */
async function qrCode(text: string): Promise<string> {
  const { renderUnicodeCompact } = await import('uqr')
  return renderUnicodeCompact(text, { border: 2 })
}
