import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { DoubtError, type PageSession } from '../browser/zk.ts'
import { type ActionControl, Dialog } from './dialog.tsx'

export interface LoginProps {
  readonly session: PageSession
  /**
   * The path of the selected znode, which the user probably wants to access after logging in. The
   * dashboard checks a digest password by testing whether the login gives more access than an
   * anonymous session has. That test starts at this znode.
   */
  readonly path: string
  readonly onClose: () => void
}

/**
 * The login dialog. A server accepts any digest login, even with a wrong password, so the dashboard
 * has to check a digest password itself. A SASL login needs no such check, because the server
 * verifies it.
 */
export function LoginDialog({ session, path, onClose }: LoginProps): JSX.Element {
  const [user, setUser] = useState('')
  const [password, setPassword] = useState('')
  const [isSasl, setSasl] = useState(false)
  const [doubted, setDoubted] = useState<string | undefined>(undefined)
  const [isWanted, setWanted] = useState(false)
  const isDoubted = !isSasl && doubted === `${user}:${password}`
  const logIn = async ({ signal }: ActionControl): Promise<void> => {
    try {
      await session.logIn(
        { user, password, isSasl },
        isDoubted && isWanted ? undefined : path,
        signal,
      )
    } catch (error) {
      if (error instanceof DoubtError) setDoubted(`${user}:${password}`)
      throw error
    }
  }
  return (
    <Dialog
      title="Log in"
      action="Log in"
      isReady={user !== '' && !user.includes(':')}
      cancel="closes"
      onAction={logIn}
      onClose={onClose}
    >
      <p class="hint">
        Log in as a ZooKeeper user. The ACL of each znode determines what this user may do. You stay
        logged in until you log out or close the page.
      </p>
      <label>
        User
        <input
          autoFocus
          autocomplete="username"
          value={user}
          onInput={event => setUser(event.currentTarget.value)}
        />
      </label>
      <label>
        Password
        <input
          type="password"
          autocomplete="current-password"
          value={password}
          onInput={event => setPassword(event.currentTarget.value)}
        />
      </label>
      <label class="check">
        <input
          type="checkbox"
          checked={isSasl}
          onChange={event => setSasl(event.currentTarget.checked)}
        />
        Use SASL, for ACLs like sasl:{user || 'name'}
      </label>
      {isDoubted && (
        <label class="check">
          <input
            type="checkbox"
            checked={isWanted}
            onChange={event => setWanted(event.currentTarget.checked)}
          />
          Log in anyway, for example to create the first znode with this identity
        </label>
      )}
    </Dialog>
  )
}
