// A storage that checks fencing tokens refuses a holder that has lost its lock without noticing.
import { connect, Lock } from 'zkcluster'

// A real storage must compare and write in one atomic step.
let largestToken = 0n
function write(name, token) {
  if (token > largestToken) largestToken = token
  console.log(`${name}: ${token === largestToken ? 'written' : 'refused'}`)
}

const servers = process.argv[2] ?? '127.0.0.1:2181'
const ann = await connect(servers)
const bob = await connect(servers)

const { token } = await new Lock(ann, '/example-fencing').acquire()
write('ann', token)

// Ann's session ends, as it does during a long pause of her process.
await ann.close()
await new Lock(bob, '/example-fencing').run(async hold => write('bob', hold.token))

write('ann', token)
await bob.close()
