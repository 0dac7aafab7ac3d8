import type { ComponentChildren, JSX } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { escapeName } from '../../lib/base/escape-text.ts'
import type { LiveLink } from '../browser/live-link.ts'
import type { PageSession } from '../browser/zk.ts'
import { LoginDialog } from './login.tsx'

interface ProtectedViewProps {
  readonly link: LiveLink
  readonly session: PageSession
  readonly children: ComponentChildren
}

/** Shows a view with paths, sessions and users, or asks for the login that it needs. */
export function ProtectedView({ link, session, children }: ProtectedViewProps): JSX.Element {
  const [isRefused, setRefused] = useState(false)
  const [isLogin, setLogin] = useState(false)
  useLayoutEffect(() => {
    link.onRefusal = () => setRefused(true)
    return () => (link.onRefusal = undefined)
  }, [link])
  if (!isRefused) return <>{children}</>
  const tryAgain = (): void => {
    setLogin(false)
    setRefused(false)
  }
  return (
    <section class="panel" aria-label="Login needed">
      <h1>Login needed</h1>
      <p class="hint">
        This view shows paths, sessions and users, and this ensemble protects its data. Log in
        without SASL, as the super user or as a digest user who may read every znode.
        {session.user !== undefined && ` Your login as ${escapeName(session.user)} is not enough.`}
      </p>
      <button type="button" onClick={() => setLogin(true)}>
        Log in
      </button>
      {isLogin && <LoginDialog session={session} path="/" onClose={tryAgain} />}
    </section>
  )
}
