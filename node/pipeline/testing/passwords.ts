import { isSamePassword, sessionPassword } from '../../sessions/ids.ts'
import type { PasswordPort } from '../ports.ts'

export const PUBLIC_PASSWORDS: PasswordPort = {
  stage: 'public',
  of: sessionPassword,
  matches: (id, given) => isSamePassword(sessionPassword(id), given),
}
