/**
 * Takes the README's dashboard screenshots, using a fake node. It needs Chromium.
 * Usage: node scripts/screenshots.ts [FOLDER]. With a FOLDER, it saves full-page screenshots of every view there:
 * light, dark, phone-sized and empty.
 */
import { join } from 'node:path'
import { chromium } from 'playwright-core'
import { createNodeDouble } from '../node/app/http/_node-double.ts'
import { createShownNode } from '../node/app/dashboard/_shown-node.ts'
import { LAUNCH, showPage, VIEWS } from '../node/app/dashboard/_shown-dashboard.ts'
import { ROOT } from './root.ts'

const README_VIEWS: Readonly<Record<string, string>> = {
  home: '',
  job: 'jobs/j-0000000000000000',
  machines: 'machines'
}
/** The time for charts and names to render after the first API responses. */
const RENDER_WAIT_MS = 700

interface Screenshot {
  view: string
  file: string
  size?: { width: number; height: number }
  colours?: 'light' | 'dark'
  /** Capture the full page, not only the viewport. */
  isWhole?: boolean
  /** Show a node that has no data. */
  isEmpty?: boolean
}

function allScreenshots(folder: string): Screenshot[] {
  const variants = [
    { name: 'light', colours: 'light' as const },
    { name: 'dark', colours: 'dark' as const },
    { name: 'phone', size: { width: 360, height: 740 } },
    { name: 'empty', isEmpty: true }
  ]
  return VIEWS.flatMap((view) =>
    variants.map(({ name, ...variant }) => {
      const file = join(folder, `${view.replaceAll('/', '-') || 'home'}-${name}.png`)
      return { view, file, isWhole: true, ...variant }
    })
  )
}

async function takeScreenshots(screenshots: readonly Screenshot[]): Promise<void> {
  const browser = await chromium.launch(LAUNCH)
  for (const {
    view,
    file,
    size = { width: 1280, height: 860 },
    colours = 'light',
    isWhole = false,
    isEmpty
  } of screenshots) {
    const dashboardServer = await showPage(isEmpty === true ? createNodeDouble() : createShownNode(), isEmpty)
    const page = await browser.newPage({ viewport: size, colorScheme: colours })
    await page.goto(await dashboardServer.newUrl())
    await page.waitForSelector('main h1')
    await page.evaluate((route) => {
      location.hash = `#/${route}`
    }, view)
    await page.waitForTimeout(RENDER_WAIT_MS)
    await page.screenshot({ path: file, fullPage: isWhole })
    await page.close()
    await dashboardServer.close()
  }
  await browser.close()
}

const [folder] = process.argv.slice(2)
const readmeScreenshots = Object.entries(README_VIEWS).map(([name, view]) => ({
  view,
  file: join(ROOT, 'docs', `dashboard-${name}.png`),
  size: { width: 1280, height: view === 'machines' ? 640 : 860 }
}))
await takeScreenshots(folder === undefined ? readmeScreenshots : allScreenshots(folder))
