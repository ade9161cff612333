// The part of Consul's HTTP API that discovery clients use, with blocking queries. Filters by tag, health or data centre
// are ignored: the one instance of a service stands for all.

import { unescape } from 'node:querystring';
import { setTimeout as delay } from 'node:timers/promises';
import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import type { Registration } from '../registration.ts';
import { instanceId, json, notEmulated, notKnownYet, text, textIn, type Answer, type Question } from './answer.ts';
import type { Catalog, ListedService } from './catalog.ts';

const datacenter = 'dc1';
const node = 'easegress-sidecar';
/** Consul's own values. */
const waitMs = { usual: 300_000, maxMs: 600_000 } as const;

const acknowledged =
  /^\/v1\/(?:agent\/)?((?:service|check)\/(?:register|deregister|maintenance|pass|warn|fail|update)|catalog\/(?:de)?register)(?:\/(.*))?$/;
const watched = /^\/v1\/(?:catalog\/services|(catalog\/service|health\/service|health\/checks)\/([^/]+))$/;

const constants = new Map<string, unknown>([
  ['/v1/status/leader', '127.0.0.1:8300'],
  ['/v1/status/peers', ['127.0.0.1:8300']],
  ['/v1/catalog/datacenters', [datacenter]],
  ['/v1/agent/self', { Config: { Datacenter: datacenter, NodeName: node }, Member: { Name: node, Addr: '127.0.0.1' } }],
  ['/v1/agent/services', {}],
  ['/v1/agent/checks', {}],
]);

export async function answerConsul(question: Question, catalog: Catalog): Promise<Answer> {
  const { method, path, query, signal } = question;
  if (method !== 'GET') {
    const [, action, id = ''] = acknowledged.exec(path) ?? [];
    if (action === undefined) return notEmulated(question);
    register(question, { action, id: unescape(id) }, catalog.registration);
    return text(200);
  }
  if (constants.has(path)) return json(constants.get(path));
  const [whole, list, name = ''] = watched.exec(path) ?? [];
  if (whole === undefined) return notEmulated(question);
  if (!catalog.isKnown) return text(503, notKnownYet);

  const sent = query.get('wait') ?? '';
  const wait = sent === '' ? 0 : parseDuration(sent);
  if (wait === null) return text(400, `Invalid wait time ${JSON.stringify(sent)}; write a duration such as 30s.`);
  if (query.get('index') === String(catalog.index)) {
    await nextChange(catalog, wait > 0 ? Math.min(wait, waitMs.maxMs) : waitMs.usual, signal);
  }

  const headers = {
    'X-Consul-Index': String(catalog.index),
    'X-Consul-KnownLeader': 'true',
    'X-Consul-LastContact': '0',
  };
  if (list === undefined) return json(Object.fromEntries(catalog.all().map((one) => [one.name, []])), headers);
  const service = catalog.find(name);
  if (service === undefined) return json([], headers);
  if (list === 'health/service') return json([healthOf(service)], headers);
  return json([list === 'health/checks' ? checkOf(service) : entryOf(service)], headers);
}

function register({ query, body }: Question, { action, id }: Record<'action' | 'id', string>, own: Registration): void {
  // A sidecar that has restarted has not seen the registration.
  const isOwn = (instance: string): boolean =>
    own.consulId === undefined ? instance !== '' : instance === own.consulId;
  if (action === 'service/register' || action === 'catalog/register') {
    const within = action === 'catalog/register' ? ['service'] : [];
    const name = textIn(body, ...within, within.length === 0 ? 'name' : 'service');
    if (name !== '' && own.consulId === undefined) {
      own.consulId = null;
      // An earlier deregistration was assumed to be the application's own. Undo it, since no later request could.
      own.set(null);
    }
    if (!own.isOwn(name)) return;
    own.consulId = textIn(body, ...within, 'id') || name;
    own.set(null);
  } else if (action === 'service/deregister' || action === 'catalog/deregister') {
    if (isOwn(id || textIn(body, 'serviceid'))) own.set('deregistered');
  } else if (action === 'service/maintenance') {
    if (isOwn(id)) own.set(query.get('enable') === 'true' ? 'status' : null);
  } else if (/^check\/(?:pass|warn|fail|update)$/.test(action) && isOwn(/^service:(.+)/.exec(id)?.[1] ?? '')) {
    // Heartbeats continue during maintenance, and must not end it.
    if (own.withdrawal !== null && own.withdrawal !== 'check') return;
    own.set(action === 'check/fail' || textIn(body, 'status') === 'critical' ? 'check' : null);
  }
}

async function nextChange(catalog: Catalog, ms: number, gone: AbortSignal): Promise<void> {
  const changed = new AbortController();
  using _listening = catalog.onChange(() => changed.abort());
  // It only rejects when the wait is over.
  await delay(ms, null, { signal: AbortSignal.any([gone, changed.signal]) }).catch(() => {});
}

function healthOf(service: ListedService): unknown {
  const { name, host, port } = service;
  const weights = { Passing: 1, Warning: 1 };
  return {
    Node: { ID: '', Node: node, Address: host, Datacenter: datacenter, TaggedAddresses: {}, Meta: {} },
    Service: { ID: instanceId(name), Service: name, Tags: [], Address: host, Meta: {}, Port: port, Weights: weights },
    Checks: [checkOf(service)],
  };
}

function checkOf({ name }: ListedService): unknown {
  const id = instanceId(name);
  const service = { ServiceID: id, ServiceName: name, ServiceTags: [] };
  return { Node: node, CheckID: `service:${id}`, Name: name, Status: 'passing', Notes: '', Output: '', ...service };
}

function entryOf({ name, host, port }: ListedService): unknown {
  return {
    ID: '',
    Node: node,
    Address: host,
    Datacenter: datacenter,
    ServiceID: instanceId(name),
    ServiceName: name,
    ServiceTags: [],
    ServiceAddress: host,
    ServiceMeta: {},
    ServicePort: port,
  };
}
