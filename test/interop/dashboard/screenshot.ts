/** Takes the picture for the README and the manual, while clients use every member. */
import type { Page } from 'playwright-core'
import { connect } from '../../../client/io/index.ts'
import type { Member } from '../ensemble/ensemble.ts'
import { pause } from '../harness/wait.ts'

/** The clients start one by one, and the utilization covers the last ten seconds. */
const TRAFFIC_MS = 16_000

export async function takeScreenshot(page: Page, members: readonly Member[]): Promise<void> {
  const ports = members.flatMap(({ id, port }) => Array.from({ length: 10 + id }, () => port))
  const done = new AbortController()
  const traffic = ports.map(async (port, i) => {
    await pause(i * 80)
    const zk = await connect(`127.0.0.1:${port}`)
    const path = `/worker-${i}`
    await zk.create(path, 'idle')
    for (let count = i; !done.signal.aborted; count++) {
      await (count % 40 === 0 ? zk.setData(path, `job ${count}`) : zk.exists(path))
      await pause(50)
    }
    await zk.delete(path)
    await zk.close()
  })
  try {
    await page.setViewportSize({ width: 1280, height: 880 })
    await pause(TRAFFIC_MS)
    await page.getByText(`All ${members.length} members run`).waitFor()
    await page.screenshot({ path: 'docs/dashboard.png' })
  } finally {
    done.abort()
    await Promise.all(traffic)
  }
}
