/** The user super, who may do everything, including `reconfig`. */
import { createHash } from 'node:crypto'
import { type Client, ok } from '../harness/client.ts'
import type { Member } from './ensemble.ts'

export const SECRET = 'super:secret'

/** System properties that make a member accept this user. */
export const KNOWS_SUPER: Readonly<Record<string, string>> = {
  'zookeeper.DigestAuthenticationProvider.superDigest': `super:${createHash('sha1').update(SECRET).digest('base64')}`,
}

/** A client with the rights of super, on `member`. */
export async function superClient(member: Member): Promise<Client> {
  const client = await member.connect()
  ok(await client.auth('digest', SECRET))
  return client
}
