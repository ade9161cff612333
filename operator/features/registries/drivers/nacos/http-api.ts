// The HTTP API of Nacos, and its login. Nacos 3.2 has only version 3 of the API, and Nacos 2 only version 1, so each
// call has both forms and the transport remembers which one works.

import type { Instance } from '#operator/features/registries/discovery/driver.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import { type Answer, type Call, jsonOf, type Transport } from '#operator/features/registries/discovery/transport.ts';
import {
  type Fields,
  tagsOf,
  scalarText,
  unexpected,
  weightOf,
} from '#operator/features/registries/discovery/metadata.ts';
import { isMapping, mappingOf } from '#proxy/common/primitives/mapping.ts';

export interface ServiceName {
  readonly groupName: string;
  readonly serviceName: string;
}

export interface Versions {
  readonly v3: Call;
  readonly v1: Call;
}

export const illegalName =
  'Nacos refuses the name of the service, its group or the ID of its namespace; remove spaces and special characters';

const absent = new Set([404, 405, 410, 501]);
const apis = new WeakMap<Transport, HttpApi>();

/** All calls on one transport share a login. */
export function httpApi(transport: Transport): HttpApi {
  const api = apis.get(transport) ?? new HttpApi(transport);
  apis.set(transport, api);
  return api;
}

class HttpApi {
  private readonly transport: Transport;
  private version: keyof Versions = 'v3';
  private token: Promise<string> | undefined;

  constructor(transport: Transport) {
    this.transport = transport;
  }

  /** Runs `attempt` with the access token, if there are credentials. If it is denied, logs in again and retries once. */
  async authorized<T>(attempt: (token?: string) => Promise<T>, denied: (result: T) => boolean): Promise<T> {
    if (this.transport.credentials.username === undefined) return attempt();
    const used = (this.token ??= this.login());
    const result = await attempt(await used);
    if (!denied(result)) return result;
    if (this.token === used) this.token = this.login();
    return attempt(await this.token);
  }

  request(versions: Versions): Promise<Answer> {
    return this.authorized(
      (token) => this.send(versions, token === undefined ? {} : { authorization: `Bearer ${token}` }),
      ({ status }) => status === 401 || status === 403,
    );
  }

  /** The enabled instances of a service, healthy or not. */
  async hosts(service: string): Promise<Fields[]> {
    const query = this.parameters(service);
    const v3 = { path: '/v3/client/ns/instance/list', query };
    const answer = await this.request({ v3, v1: { path: '/v1/ns/instance/list', query } });
    if (answer.status === 400 && answer.text.includes('is illegal'))
      throw new RegistryError('BadResponse', illegalName);
    const json = mappingOf(jsonOf(answer));
    return hostsOf(json['code'] === 0 ? json['data'] : json['hosts']);
  }

  parameters(service: string): Record<string, string> {
    return { namespaceId: this.transport.spec.nacos.namespace, ...nameOf(this.transport, service) };
  }

  private async login(): Promise<string> {
    const { username = '', password = '' } = this.transport.credentials;
    const form = { username, password };
    const answer = await this.send({ v3: { path: '/v3/auth/user/login', form }, v1: { path: '/v1/auth/login', form } });
    if (answer.status === 500) {
      throw new RegistryError(
        'Unauthorized',
        'Nacos answered the login with 500, as for a wrong password; check `auth`',
      );
    }
    const token = scalarText(mappingOf(jsonOf(answer))['accessToken']);
    if (/^[!-~]+$/.test(token)) return token;
    throw new RegistryError('Unauthorized', 'the login to Nacos returned no token; check `auth`');
  }

  private async send(versions: Versions, headers: Record<string, string> = {}): Promise<Answer> {
    const root = this.transport.endpoint.path === '' ? '/nacos' : '';
    const ask = (call: Call): Promise<Answer> => this.transport.request({ ...call, path: root + call.path, headers });
    const first = await ask(versions[this.version]);
    if (!absent.has(first.status)) return first;
    const second = await ask(versions.v1);
    if (!absent.has(second.status)) this.version = 'v1';
    return second;
  }
}

/** `GROUP@@name` overrides the group of the ServiceRegistry. */
export function nameOf(transport: Transport, service: string): ServiceName {
  const [, groupName = transport.spec.nacos.group, serviceName = service] = /^(.+?)@@(.+)$/s.exec(service) ?? [];
  return { groupName, serviceName };
}

export function hostsOf(value: unknown): Fields[] {
  if (!Array.isArray(value)) throw unexpected('Nacos');
  return value.filter(isMapping);
}

export function routable(transport: Transport, hosts: readonly Fields[]): Instance[] {
  const { clusters } = transport.spec.nacos;
  return hosts.flatMap((host) => {
    const weight = weightOf(host['weight'] ?? 1);
    const cluster = scalarText(host['clusterName']) || 'DEFAULT';
    if (scalarText(host['enabled']) === 'false' || scalarText(host['healthy']) === 'false' || weight === undefined)
      return [];
    if (clusters.length > 0 && !clusters.includes(cluster)) return [];
    const metadata = mappingOf(host['metadata']);
    const [address, port] = [scalarText(host['ip']), Number(host['port'])];
    const scheme = scalarText(metadata['secure']) === 'true' ? 'https' : 'http';
    const tags = [...tagsOf(metadata), `cluster=${cluster}`];
    return { id: `${address}#${port}#${cluster}`, address, port, scheme, weight, tags };
  });
}
