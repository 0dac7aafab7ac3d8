/** The page that members serve at `/dashboard/`. */
import { render } from 'preact'
import { hasDraft } from './browser/drafts.ts'
import { preventRedirect, redirectWhenMemberIsLost } from './browser/fallback.ts'
import { LiveLink } from './browser/live-link.ts'
import { PageSession } from './browser/zk.ts'
import { requestMaxBytes } from './state/sizes.ts'
import { App } from './views/app.tsx'

/** Returns the URL of a WebSocket relative to the page, so that it also works behind a proxy. */
const socketAt = (name: string): string => new URL(name, location.href).href.replace(/^http/, 'ws')
const link = new LiveLink(socketAt('live'), () => session.authorization)
const session: PageSession = new PageSession({
  url: socketAt('zk'),
  requestMaxBytes: () => requestMaxBytes(link.live.value.members),
})
link.isLoggedOut.listen(isLoggedOut => {
  if (!isLoggedOut) return
  preventRedirect()
  // The browser asks for the new password when it loads the page.
  if (!hasDraft()) location.reload()
})
link.start()
redirectWhenMemberIsLost(link.live)
render(<App link={link} session={session} />, document.querySelector('#page')!)
