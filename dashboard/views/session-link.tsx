import type { JSX } from 'preact'
import { escapeName } from '../../lib/base/escape-text.ts'
import { urlHashOf } from '../state/route.ts'

export function SessionLink({ session }: { readonly session: string }): JSX.Element {
  return (
    <a href={urlHashOf('sessions', `/${session}`)}>
      <code>{escapeName(session)}</code>
    </a>
  )
}
