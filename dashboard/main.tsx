/** The page that members serve at `/dashboard/`. */
import { render } from 'preact'
import { redirectWhenMemberIsLost } from './browser/fallback.ts'
import { LiveLink } from './browser/live-link.ts'
import { PageSession } from './browser/zk.ts'
import { requestMaxBytes } from './state/sizes.ts'
import { App } from './views/app.tsx'

/** Returns the URL of a WebSocket relative to the page, so that it also works behind a proxy. */
const socketAt = (name: string): string => new URL(name, location.href).href.replace(/^http/, 'ws')
const link = new LiveLink(socketAt('live'))
const session = new PageSession({
  url: socketAt('zk'),
  requestMaxBytes: () => requestMaxBytes(link.live.value.members),
})
link.start()
redirectWhenMemberIsLost(link.live)
render(<App link={link} session={session} />, document.querySelector('#page')!)
