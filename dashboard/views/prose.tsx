import type { JSX } from 'preact'
import { proseParts } from '../state/prose.ts'
import { SessionLink } from './session-link.tsx'

/** Shows advice, with its commands as code and its session ids as links. */
export function Prose({ text: prose }: { readonly text: string }): JSX.Element {
  return (
    <>
      {proseParts(prose).map(({ kind, text }, i) => {
        if (kind === 'session') return <SessionLink key={i} session={text} />
        return kind === 'code' ? <code key={i}>{text}</code> : text
      })}
    </>
  )
}
