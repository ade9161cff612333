// Nacos's naming API over HTTP, versions 1 to 3. Every namespace, group and cluster has the same services.

import type { Registration } from '../registration.ts';
import { instanceId, json, notEmulated, notKnownYet, text, type Answer, type Question } from './answer.ts';
import type { Catalog } from './catalog.ts';

export interface ServiceQuery {
  /** `stock`, or `GROUP@@stock`. */
  readonly serviceName: string;
  readonly groupName?: string | null | undefined;
  readonly clusters?: string | null | undefined;
}

interface ServiceInfo {
  readonly name: string;
  readonly groupName: string;
  readonly hosts: readonly unknown[];
  readonly [field: string]: unknown;
}

const login = /^\/nacos\/v\d\/auth\/(?:users?\/)?login$/;
const naming = /^\/nacos\/(v1|v2|v3)(?:\/client)?\/ns\/(.+)$/;

export function answerNacos(question: Question, catalog: Catalog): Answer {
  const { method, path, query } = question;
  // An application keeps the credentials that it had for the real server.
  if (login.test(path)) return json({ accessToken: 'unused', tokenTtl: 18_000, globalAdmin: false });
  const [, version, resource] = naming.exec(path) ?? [];
  const result = (data: unknown): Answer => json(version === 'v1' ? data : { code: 0, message: 'success', data });

  if (resource === 'instance/beat') return result({ clientBeatInterval: 5000, code: 10_200, lightBeatEnabled: true });
  if (resource === 'operator/metrics') return result({ status: 'UP' });
  if (resource === 'instance' && method !== 'GET') {
    register(question, catalog.registration);
    return version === 'v1' ? text(200, 'ok') : result('ok');
  }
  if (method !== 'GET' || !['service/list', 'instance/list', 'instance'].includes(resource ?? ''))
    return notEmulated(question);
  if (!catalog.isKnown) return text(503, notKnownYet);
  if (resource === 'service/list') {
    const { count, names } = servicePage(catalog, Number(query.get('pageNo')), Number(query.get('pageSize')));
    return result(version === 'v1' ? { count, doms: names } : { count, services: names });
  }

  const serviceName = query.get('serviceName') ?? '';
  if (serviceName === '') return text(400, 'The query parameter serviceName is required.');
  const clusters = query.get('clusters') ?? query.get('clusterName');
  const info = serviceInfo(catalog, { serviceName, groupName: query.get('groupName'), clusters });
  if (resource === 'instance') return info.hosts.length === 0 ? text(404) : result(info.hosts[0]);
  if (version === 'v3') return result(info.hosts);
  return result({ ...info, name: `${info.groupName}@@${info.name}` });
}

/** Parameters come in the query or in a form. */
function register({ method, query, body }: Question, registration: Registration): void {
  const fields = new URLSearchParams([...query, ...new URLSearchParams(body)]);
  const name = fields.get('serviceName')?.split('@@').at(-1) ?? '';
  if (!registration.isOwn(name) || fields.get('heartBeat') === 'true') return;
  const enabled = fields.get('enabled') ?? fields.get('enable');
  if (method === 'DELETE') registration.set('deregistered');
  else if (method === 'POST' || enabled !== null) registration.set(enabled === 'false' ? 'status' : null);
}

/** Repeats the names as the client wrote them, because they are the key of its cache. */
export function serviceInfo(catalog: Catalog, query: ServiceQuery): ServiceInfo {
  const [name = '', group] = query.serviceName.split('@@').toReversed();
  const groupName = group ?? (query.groupName || 'DEFAULT_GROUP');
  const clusters = query.clusters ?? '';
  const hosts = [catalog.find(name)]
    .filter((service) => service !== undefined)
    .map((service) => ({
      instanceId: instanceId(service.name),
      ip: service.host,
      port: service.port,
      weight: 1,
      healthy: true,
      enabled: true,
      ephemeral: true,
      clusterName: clusters.split(',')[0] || 'DEFAULT',
      serviceName: `${groupName}@@${name}`,
      metadata: {},
    }));
  const flags = { allIPs: false, reachProtectionThreshold: false, valid: true };
  return { name, groupName, clusters, cacheMillis: 3000, hosts, lastRefTime: Date.now(), checksum: '', ...flags };
}

/** Pages count from 1. Without a size, the page has all names. */
export function servicePage(catalog: Catalog, page: number, size: number): { count: number; names: string[] } {
  const names = catalog.all().map(({ name }) => name);
  const start = page > 1 ? (page - 1) * size : 0;
  return { count: names.length, names: size > 0 ? names.slice(start, start + size) : names };
}
