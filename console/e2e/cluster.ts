import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll } from 'vitest';

export const PROGRAMS = resolve(process.env.RAUDAL_PROGRAMS ?? '../target/quick');

const CONFIGS = [
  'group.initial.rebalance.delay.ms=0',
  'offsets.topic.num.partitions=3',
  // A slow machine fences no broker. A killed one is found by its closed connection.
  'broker.session.timeout.ms=30000',
];

interface Started {
  bootstrap: string;
  admin: string | null;
  nodes: { id: number; httpUrl: string }[];
}

/** A line of `kcli produce --json-lines`. */
export interface Line {
  key?: string | null;
  keyEncoding?: 'base64';
  value: unknown;
  valueEncoding?: 'base64';
  headers?: Record<string, string> | { key: string; value: string | null; valueEncoding?: 'base64' }[];
  partition?: number;
  timestamp?: number;
}

/** Three brokers of `kcli dev start`. Tests prepare and check them with kcli, never with the console's own API. */
export class Cluster {
  private dir = '';
  private started: Started | undefined;
  private readonly consumers: ChildProcess[] = [];

  async start(options: string[]): Promise<void> {
    this.dir = await mkdtemp(join(tmpdir(), 'cluster-'));
    const port = String(await freeBasePort());
    this.started = await this.json<Started>(
      'dev',
      'start',
      '--base-port',
      port,
      '--raudal',
      join(PROGRAMS, 'raudal'),
      ...CONFIGS.flatMap(it => ['-c', it]),
      ...options,
    );
  }

  async wipe(): Promise<void> {
    for (const consumer of this.consumers) consumer.kill('SIGKILL');
    await this.kcli('dev', 'wipe', '--yes');
    await rm(this.dir, { recursive: true, force: true });
  }

  /** The address of a broker's console. */
  url(node = 1): string {
    const url = this.started?.nodes.find(it => it.id === node)?.httpUrl;
    if (!url) throw new Error(`node ${node} has no console`);
    return url;
  }

  /** The address that broker 1 advertises. */
  address(): string {
    return this.started?.bootstrap.split(',')[0] ?? '';
  }

  kcli(...words: string[]): Promise<string> {
    return this.fed('', ...words);
  }

  async json<T>(...words: string[]): Promise<T> {
    return JSON.parse(await this.kcli('-o', 'json', ...words));
  }

  /** Runs kcli with `input` as its standard input. */
  async fed(input: string, ...words: string[]): Promise<string> {
    const running = promisify(execFile)(join(PROGRAMS, 'kcli'), words, {
      env: this.env(),
      maxBuffer: 1 << 26,
    });
    running.child.stdin?.on('error', () => {}).end(input);
    return (await running).stdout;
  }

  async produce(topic: string, lines: Line[], ...options: string[]): Promise<void> {
    await this.fed(
      lines.map(it => `${JSON.stringify(it)}\n`).join(''),
      'produce',
      topic,
      '--json-lines',
      ...options,
    );
  }

  /** All records of a topic. */
  async records(topic: string): Promise<Record<string, unknown>[]> {
    const lines = await this.kcli('consume', topic, '--from-beginning', '--exit-at-end', '-o', 'jsonl');
    return lines
      .split('\n')
      .filter(Boolean)
      .map(it => JSON.parse(it));
  }

  /** Lets a group read all of a topic, and leave. */
  async readAs(group: string, topic: string): Promise<void> {
    await this.kcli('consume', topic, `--group=${group}`, '--from-beginning', '--exit-at-end');
  }

  /** A member of a group that stays until the returned function is called. */
  join(group: string, topic: string, ...options: string[]): () => Promise<unknown> {
    return this.consume(topic, `--group=${group}`, '--from-beginning', ...options);
  }

  /** Runs `kcli consume` until the returned function is called. */
  consume(...words: string[]): () => Promise<unknown> {
    const consumer = spawn(join(PROGRAMS, 'kcli'), ['consume', ...words], {
      env: { ...this.env(), KCLI_TIMEOUT: '1h' },
      stdio: 'ignore',
    });
    this.consumers.push(consumer);
    const ended = once(consumer, 'exit');
    return () => {
      consumer.kill('SIGINT');
      return ended;
    };
  }

  /** None of the developer's own KCLI_ variables: they may name a real cluster. */
  private env(): NodeJS.ProcessEnv {
    const { admin, bootstrap } = this.started ?? {};
    const reach = admin ? { KCLI_COMMAND_CONFIG: admin } : { KCLI_BOOTSTRAP_SERVER: bootstrap };
    return {
      PATH: process.env.PATH,
      HOME: this.dir,
      KCLI_DEV_DIR: join(this.dir, 'dev'),
      KCLI_TIMEOUT: '60s',
      ...reach,
    };
  }
}

/** A cluster for the tests of a file. `options` are those of `kcli dev start`. */
export function clusterOfFile(...options: string[]): Cluster {
  const cluster = new Cluster();
  beforeAll(() => cluster.start(options));
  afterAll(() => cluster.wipe());
  return cluster;
}

/** Above the ports of `crates/lab`, and below those that the kernel gives to outgoing connections. */
const FIRST_PORT = 28_400;
/** `kcli dev` takes a row of ports at each of these distances. */
const ROWS = [0, 100, 200, 300];

async function freeBasePort(): Promise<number> {
  // Each worker looks in a range of its own.
  const range = FIRST_PORT + 400 * (Number(process.env.VITEST_POOL_ID ?? 0) % 10);
  for (let tries = 0; tries < 100; tries++) {
    const base = range + 4 * Math.floor(Math.random() * 25);
    const ports = ROWS.flatMap(row => [0, 1, 2].map(node => base + row + node));
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return base;
  }
  throw new Error(`no free ports from ${range} on`);
}

function isFree(port: number): Promise<boolean> {
  return new Promise(answer => {
    const server = createServer().on('error', () => answer(false));
    server.listen(port, '127.0.0.1', () => server.close(() => answer(true)));
  });
}
