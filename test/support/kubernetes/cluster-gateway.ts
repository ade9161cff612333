// A gateway of real processes whose objects are in a namespace on the ring's API server.

import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inject } from 'vitest';
import { ask, get } from '../clients/answers.ts';
import { Fleet } from '../gateway/fleet.ts';
import { reservePort } from '../ports.ts';
import { TestNamespace } from './test-namespace.ts';
import { until } from '../until.ts';

export class Gateway implements AsyncDisposable {
  readonly namespace: TestNamespace;
  readonly fleet: Fleet;
  readonly port: number;
  /** The TLS port for Ingresses. */
  readonly tlsPort: number;
  private readonly dir: string;

  private constructor(namespace: TestNamespace, dir: string, ports: readonly [number, number], flags: string[]) {
    this.namespace = namespace;
    this.dir = dir;
    [this.port, this.tlsPort] = ports;
    const fleetPorts = JSON.stringify([
      { name: 'http', port: this.port, address: '127.0.0.1' },
      { name: 'https', port: this.tlsPort, address: '127.0.0.1', https: true },
    ]);
    const served = ['--ingress-ports', ports.join(','), '--fleet-ports', fleetPorts];
    const objects = ['--kubernetes', '--namespace', namespace.name, ...served, ...flags];
    this.fleet = new Fleet({ dir, threads: 1, core: null, objects, proxyFlags: ['--restrict-upstreams'] });
  }

  /** `limited`: the operator only has the permissions that it is granted. `also`: further namespaces that it reads. */
  static async create({
    limited = false,
    flags = [] as readonly string[],
    also = [] as readonly string[],
  } = {}): Promise<Gateway> {
    const dir = await mkdtemp(join(tmpdir(), 'easegress-cluster-'));
    const namespace = await TestNamespace.create();
    const config = limited ? await namespace.limitedKubeconfig(dir) : inject('apiServer').kubeconfig;
    const ports = [await reservePort(), await reservePort()] as const;
    const read = also.length === 0 ? [] : ['--namespace', [namespace.name, ...also].join(',')];
    const own = flags.map((flag) => flag.replace('{namespace}', namespace.name));
    return new Gateway(namespace, dir, ports, ['--kubeconfig', config, ...read, ...own]);
  }

  async serve(body: string): Promise<void> {
    const rules = [{ match: {}, code: 200, body }];
    await this.namespace.put('Pipeline', 'hello', { filters: [{ name: 'mock', kind: 'Mock', rules }] });
  }

  async listen(): Promise<void> {
    const rules = [{ paths: [{ pathPrefix: '/', backend: 'hello' }] }];
    await this.namespace.put('HTTPServer', 'web', { address: '127.0.0.1', port: this.port, rules });
  }

  /** Waits until the proxy responds with this status and body. */
  async answers(text: string): Promise<void> {
    await until(`the proxy answers ${text}`, async () => {
      const answer = await ask(this.port, get('/')).catch(() => null);
      return answer !== null && `${answer.status} ${answer.body}` === text;
    });
  }

  log(name: string): Promise<string> {
    return readFile(join(this.dir, `${name}.log`), 'utf8');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.fleet[Symbol.asyncDispose]();
    this.namespace[Symbol.dispose]();
    await rm(this.dir, { recursive: true, force: true });
  }
}
