/** A real S3 server with one bucket, and the variables that lead the SDK to it and nowhere else. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { CreateBucketCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { startLogged } from '../harness/logged-process.ts'
import { until } from '../harness/wait.ts'
import { s3Programs } from '../peers/s3.ts'

export type S3Kind = 'seaweedfs' | 'rclone'

export const BUCKET = 'backups'
export const KEYS = { AWS_ACCESS_KEY_ID: 'testkey', AWS_SECRET_ACCESS_KEY: 'testsecret' } as const
const START_MS = 90_000

export class S3Server {
  readonly endpoint: string
  readonly #folder: string = mkdtempSync(join(tmpdir(), 'zkcluster-s3-'))
  readonly #command: readonly string[]
  #process: ReturnType<typeof startLogged> | undefined = undefined
  readonly #killNow = (): void => void this.#process?.child.kill('SIGKILL')

  private constructor(kind: S3Kind, programs: string, ports: readonly number[], host: string) {
    this.endpoint = `http://${host}:${ports[0]}`
    mkdirSync(join(this.#folder, 'data'))
    const args = kind === 'rclone' ? rclone(ports, host) : weed(this.#folder, ports, host)
    this.#command = [join(programs, args[0] ?? ''), ...args.slice(1)]
  }

  /** `host` is an address of this machine. */
  static async start(kind: S3Kind, host: string = '127.0.0.1'): Promise<S3Server> {
    const server = new S3Server(kind, await s3Programs(), await freePorts(8), host)
    await server.start()
    return server
  }

  get env(): Readonly<Record<string, string>> {
    return {
      ...KEYS,
      AWS_ENDPOINT_URL: this.endpoint,
      no_proxy: '*',
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_CONFIG_FILE: '/dev/null',
      AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    }
  }

  /** Resolves when the bucket takes objects. */
  async start(): Promise<void> {
    const [program = '', ...args] = this.#command
    const log = join(this.#folder, 'server.log')
    this.#process = startLogged(program, args, log, { cwd: this.#folder })
    process.once('exit', this.#killNow)
    const client = new S3Client({
      endpoint: this.endpoint,
      region: 'us-east-1',
      forcePathStyle: true,
      maxAttempts: 1,
      requestChecksumCalculation: 'WHEN_REQUIRED',
      credentials: {
        accessKeyId: KEYS.AWS_ACCESS_KEY_ID,
        secretAccessKey: KEYS.AWS_SECRET_ACCESS_KEY,
      },
    })
    const takesObjects = async (): Promise<boolean> => {
      await client.send(new CreateBucketCommand({ Bucket: BUCKET })).catch(() => undefined)
      // SeaweedFS keeps very small objects without its volume server.
      const probe = new PutObjectCommand({ Bucket: BUCKET, Key: 'probe', Body: Buffer.alloc(9999) })
      return (await client.send(probe).catch(() => undefined)) !== undefined
    }
    try {
      await until('the S3 server takes objects', takesObjects, START_MS, 250)
    } catch (error) {
      throw new Error(readFileSync(log, 'utf8').slice(-3000), { cause: error })
    } finally {
      client.destroy()
    }
  }

  async kill(): Promise<void> {
    this.#killNow()
    await this.#process?.exited
    process.off('exit', this.#killNow)
  }

  async stop(): Promise<void> {
    await this.kill()
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

function rclone([port]: readonly number[], host: string): readonly string[] {
  const keys = ['--auth-key', Object.values(KEYS).join(',')]
  return [
    'rclone',
    'serve',
    's3',
    '--config',
    '/dev/null',
    '--addr',
    `${host}:${port}`,
    ...keys,
    'data',
  ]
}

function weed(folder: string, ports: readonly number[], host: string): readonly string[] {
  const credentials = [{ accessKey: KEYS.AWS_ACCESS_KEY_ID, secretKey: KEYS.AWS_SECRET_ACCESS_KEY }]
  const actions = ['Admin', 'Read', 'Write', 'List']
  const identities = [{ name: 'test', credentials, actions }]
  writeFileSync(join(folder, 's3.json'), JSON.stringify({ identities }))
  return [
    'weed',
    'server',
    '-dir=data',
    `-ip=${host}`,
    `-ip.bind=${host}`,
    '-master.telemetry=false',
    ...['s3', 'master', 'volume', 'filer'].flatMap((part, i) => [
      `-${part}.port=${ports[2 * i]}`,
      `-${part}.port.grpc=${ports[2 * i + 1]}`,
    ]),
    '-s3',
    '-s3.port.iceberg=0',
    '-s3.config=s3.json',
    '-master.volumeSizeLimitMB=64',
    '-volume.max=100',
    `-filer.localSocket=${folder}/f.sock`,
    `-s3.localSocket=${folder}/s.sock`,
  ]
}
