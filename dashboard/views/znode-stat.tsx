import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { AclEntry } from '../../client/znodes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { hex } from '../../lib/wire/ids.ts'
import type { Stat } from '../../lib/wire/records/data.ts'
import type { LiveLink } from '../browser/live-link.ts'
import { permsText } from '../state/znode-text.ts'
import { SessionLink } from './session-link.tsx'

export interface StatProps {
  readonly stat: Stat
  readonly acl: readonly AclEntry[]
  readonly link: LiveLink
}

export function ZnodeStat({ stat, acl, link }: StatProps): JSX.Element {
  const facts: readonly (readonly [string, ComponentChildren])[] = [
    ['Version', `${stat.version}, children ${stat.cversion}, ACL ${stat.aversion}`],
    ['Size', `${stat.dataLength.toLocaleString('en')} bytes`],
    ['Children', stat.numChildren.toLocaleString('en')],
    ['Created', <Moment key="c" ms={stat.ctime} zxid={stat.czxid} />],
    ['Changed', <Moment key="m" ms={stat.mtime} zxid={stat.mzxid} />],
  ]
  return (
    <dl class="stat">
      {facts.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
      {stat.ephemeralOwner !== 0n && (
        <div>
          <dt>Owner</dt>
          <dd>
            <Owner session={hex(stat.ephemeralOwner)} link={link} />
          </dd>
        </div>
      )}
      <div>
        <dt>ACL</dt>
        <dd>
          {acl.map(({ scheme, id, perms }) => (
            <div key={`${scheme}:${id}:${perms}`}>
              <code>{escapeName(`${scheme}:${id}`)}</code> may {permsText(perms)}
            </div>
          ))}
        </dd>
      </div>
    </dl>
  )
}

function Moment({ ms, zxid }: { readonly ms: number; readonly zxid: bigint }): JSX.Element {
  const text = ms === 0 ? 'when the ensemble was created' : new Date(ms).toLocaleString()
  return (
    <>
      {text} <code>{hex(zxid)}</code>
    </>
  )
}

/** Shows the session that owns an ephemeral znode, and the address of its client. */
function Owner({
  session,
  link,
}: {
  readonly session: string
  readonly link: LiveLink
}): JSX.Element {
  const [address, setAddress] = useState<string | undefined>(undefined)
  useEffect(() => {
    link.ask({ ask: 'sessions', from: 0, count: 1, filter: session }).then(
      ({ rows: [row] }) => setAddress(row?.address ?? undefined),
      () => {},
    )
  }, [session])
  return (
    <>
      <SessionLink session={session} /> {address === undefined ? '' : `at ${escapeName(address)}`}
    </>
  )
}
