/** Opens a running notebook. */
import { responseJson, type ApiClient } from '../../http/client.ts'
import { type Output, printJson } from '../../terminal/output.ts'
import { forBrowser, urlForOutput } from '../../connection/page-address.ts'
import { openBrowser } from './browser.ts'

/** Waits until JupyterLab has started, prints a new URL for it, and opens that in the browser if `browser` is set. */
export async function showNotebookUrl(client: ApiClient, output: Output, job: string, browser: boolean): Promise<void> {
  const address = await responseJson(client.jobs[':job'].notebook.$post({ param: { job } }))
  if (output.json) return printJson(output, { job, ...address })
  output.out.line(urlForOutput(output.out, address))
  if (browser) await openBrowser(forBrowser(address))
}
