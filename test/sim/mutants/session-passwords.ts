/** Mistakes with secret session passwords, which let strangers in or end sessions. */
import type { Mutant } from './mutant.ts'

const scene = 'session passwords become secret and public again'

export const SESSION_PASSWORDS: readonly Mutant[] = [
  {
    name: 'a public session password is still accepted after the switch',
    file: 'node/sessions/password-rule.ts',
    find: "rule.stage !== 'secret' && isSamePassword",
    replace: 'isSamePassword',
    scene,
  },
  {
    name: 'connected clients keep their earlier session passwords',
    file: 'node/member/passwords/session-passwords.ts',
    find: 'this.#holders?.areAnyConnected() === true',
    replace: 'false',
    scene: 'session passwords become secret without a fault',
  },
  {
    name: 'the secret of the sessions is not stored',
    file: 'node/member/passwords/session-passwords.ts',
    find: 'await writeAtomically(disk, this.#dataDir, SESSION_SECRET_FILE,',
    replace: "await writeAtomically(disk, this.#dataDir, 'elsewhere',",
    scene,
  },
]
