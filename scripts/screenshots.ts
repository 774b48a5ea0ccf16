/**
 * Takes the pictures of the page for the README, of a made-up node. It needs Chromium.
 * Usage: node scripts/screenshots.ts, or with a FOLDER for pictures of all views, whole, light and dark, wide and narrow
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
/** Curves and names are drawn once the first answers are there. */
const DRAWN_MS = 700

interface Picture {
  view: string
  file: string
  size?: { width: number; height: number }
  colours?: 'light' | 'dark'
  isWhole?: boolean
  isEmpty?: boolean
}

function everything(folder: string): Picture[] {
  const looks = [
    { name: 'light', colours: 'light' as const },
    { name: 'dark', colours: 'dark' as const },
    { name: 'phone', size: { width: 360, height: 740 } },
    { name: 'empty', isEmpty: true }
  ]
  return VIEWS.flatMap((view) =>
    looks.map(({ name, ...look }) => {
      const file = join(folder, `${view.replaceAll('/', '-') || 'home'}-${name}.png`)
      return { view, file, isWhole: true, ...look }
    })
  )
}

async function takePictures(pictures: readonly Picture[]): Promise<void> {
  const browser = await chromium.launch(LAUNCH)
  for (const {
    view,
    file,
    size = { width: 1280, height: 860 },
    colours = 'light',
    isWhole = false,
    isEmpty
  } of pictures) {
    const shown = await showPage(isEmpty === true ? createNodeDouble() : createShownNode(), isEmpty)
    const page = await browser.newPage({ viewport: size, colorScheme: colours })
    await page.goto(await shown.newUrl())
    await page.waitForSelector('main h1')
    await page.evaluate((place) => {
      location.hash = `#/${place}`
    }, view)
    await page.waitForTimeout(DRAWN_MS)
    await page.screenshot({ path: file, fullPage: isWhole })
    await page.close()
    await shown.close()
  }
  await browser.close()
}

const [folder] = process.argv.slice(2)
const ofReadme = Object.entries(README_VIEWS).map(([name, view]) => ({
  view,
  file: join(ROOT, 'docs', `dashboard-${name}.png`),
  size: { width: 1280, height: view === 'machines' ? 640 : 860 }
}))
await takePictures(folder === undefined ? ofReadme : everything(folder))
