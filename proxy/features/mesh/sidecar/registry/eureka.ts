// Eureka's REST API, in JSON and XML.

import { forMarkup } from '#proxy/common/primitives/text/markup.ts';
import type { Registration } from '../registration.ts';
import { instanceId, json, notEmulated, notKnownYet, text, textIn, type Answer, type Question } from './answer.ts';
import type { Catalog, ListedService } from './catalog.ts';

/** Eureka's JSON mirrors its XML: `@name` is an attribute, and `$` is the text. */
interface Element {
  readonly [name: string]: string | number | Element | Element[];
}

/** The base is `/eureka` with Spring, `/eureka/v2` with Netflix, and `/mesh/eureka` with EaseMesh. */
const route =
  /^(?:\/mesh)?(?:\/eureka)?(?:\/v2)?\/(apps|instances|vips|svips)(?:\/([^/]+))?(?:\/([^/]+))?(?:\/(status|metadata))?$/;

export function answerEureka(question: Question, catalog: Catalog): Answer {
  const [, collection, name, id, part] = route.exec(question.path) ?? [];
  if (collection === undefined) return notEmulated(question);
  if (question.method !== 'GET') {
    if (collection !== 'apps' || name === undefined) return notEmulated(question);
    if (catalog.registration.isOwn(name) && part !== 'metadata') register(question, part, catalog.registration);
    return text(question.method === 'POST' ? 204 : 200);
  }
  if (!catalog.isKnown) return text(503, notKnownYet);
  const document = documentOf(catalog, collection, { name, id });
  if (document === null) return text(404);
  if (/json/i.test(question.accept)) return json(document);
  return { status: 200, headers: { 'content-type': 'application/xml' }, body: childrenXml(document) };
}

/** A renewal changes nothing, because clients keep renewing with UP after their status has been overridden. */
function register({ method, query, body }: Question, part: string | undefined, registration: Registration): void {
  const report = (status: string): void => registration.set(/^(?:UP)?$/i.test(status) ? null : 'status');
  if (part === 'status') report(query.get('value') ?? '');
  else if (method === 'DELETE') registration.set('deregistered');
  else if (method === 'POST') report(textIn(body, 'instance', 'status') || (/<status>(\w+)</.exec(body)?.[1] ?? ''));
}

function documentOf(
  catalog: Catalog,
  collection: string,
  { name, id }: Record<'name' | 'id', string | undefined>,
): Element | null {
  if (collection === 'instances') {
    const service = catalog.all().find((one) => instanceId(one.name) === name);
    return service === undefined ? null : { instance: instanceOf(service, catalog) };
  }
  // The delta adds everything. A client that still has a removed service then counts too many, and fetches the full list.
  if (name === undefined || (collection === 'apps' && name === 'delta')) return applicationsOf(catalog.all(), catalog);
  const service = catalog.find(name);
  if (collection !== 'apps') return applicationsOf(service === undefined ? [] : [service], catalog);
  if (service === undefined) return null;
  if (id === undefined) return { application: applicationOf(service, catalog) };
  return id === instanceId(service.name) ? { instance: instanceOf(service, catalog) } : null;
}

function applicationsOf(services: readonly ListedService[], catalog: Catalog): Element {
  return {
    applications: {
      versions__delta: String(catalog.index),
      apps__hashcode: services.length === 0 ? '' : `UP_${services.length}_`,
      application: services.map((service) => applicationOf(service, catalog)),
    },
  };
}

function applicationOf(service: ListedService, catalog: Catalog): Element {
  return { name: service.name.toUpperCase(), instance: [instanceOf(service, catalog)] };
}

function instanceOf({ name, host, port }: ListedService, { index }: Catalog): Element {
  return {
    instanceId: instanceId(name),
    hostName: host,
    app: name.toUpperCase(),
    ipAddr: host,
    status: 'UP',
    overriddenStatus: 'UNKNOWN',
    port: { $: port, '@enabled': 'true' },
    securePort: { $: 443, '@enabled': 'false' },
    countryId: 1,
    dataCenterInfo: { '@class': 'com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo', name: 'MyOwn' },
    leaseInfo: { renewalIntervalInSecs: 30, durationInSecs: 90 },
    metadata: {},
    homePageUrl: `http://${host}:${port}/`,
    vipAddress: name,
    secureVipAddress: name,
    isCoordinatingDiscoveryServer: 'false',
    lastUpdatedTimestamp: String(index),
    lastDirtyTimestamp: String(index),
    actionType: 'ADDED',
  };
}

function childrenXml(element: Element): string {
  const children = Object.entries(element).map(([name, value]) => {
    if (name.startsWith('@')) return '';
    return name === '$'
      ? escaped(value)
      : [value]
          .flat()
          .map((one) => elementXml(name, one))
          .join('');
  });
  return children.join('');
}

function elementXml(name: string, value: string | number | Element): string {
  if (typeof value !== 'object') return `<${name}>${escaped(value)}</${name}>`;
  const attributes = Object.entries(value).map(([key, one]) =>
    key.startsWith('@') ? ` ${key.slice(1)}="${escaped(one)}"` : '',
  );
  return `<${name}${attributes.join('')}>${childrenXml(value)}</${name}>`;
}

function escaped(value: Element[string]): string {
  return typeof value === 'object' ? '' : forMarkup(String(value));
}
