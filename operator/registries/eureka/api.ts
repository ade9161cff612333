// Requests to Eureka, and the instances in its answers.

import type { Instance } from '#operator/registries/driver.ts';
import { RegistryError } from '#operator/registries/registry-error.ts';
import { type Answer, type Call, jsonOf, type Link } from '#operator/registries/link.ts';
import {
  type Fields,
  fieldsOf,
  isFields,
  tagsOf,
  textOf,
  unexpected,
  weightOf,
} from '#operator/registries/metadata.ts';

/** One instance in any status. */
export interface Entry {
  /** In upper case. */
  readonly app: string;
  readonly id: string;
  readonly status: string;
  readonly fields: Fields;
}

export interface Listing {
  readonly hash: string;
  readonly entries: readonly Entry[];
}

export function request(link: Link, call: Call): Promise<Answer> {
  const { username, password = '' } = link.credentials;
  const basic = `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
  return link.request({
    ...call,
    path: (link.endpoint.path === '' ? '/eureka' : '') + call.path,
    headers: username === undefined ? {} : { authorization: basic },
  });
}

export function appPath(service: string): string {
  return `/apps/${encodeURIComponent(service.toUpperCase().toWellFormed())}`;
}

export async function fullListing(link: Link): Promise<Listing> {
  const answer = await request(link, { path: '/apps/' });
  if (answer.status === 403) {
    const message = 'Eureka answered 403: it is still starting, or `auth` lacks the permission to read';
    throw new RegistryError('Unauthorized', message);
  }
  return listingOf(jsonOf(answer));
}

export function listingOf(json: unknown): Listing {
  const { applications } = fieldsOf(json);
  if (!isFields(applications)) throw unexpected('Eureka');
  const entries = oneOrMany(applications['application']).flatMap(entriesOf);
  return { hash: textOf(applications['apps__hashcode']), entries };
}

export function entriesOf(application: unknown): Entry[] {
  if (!isFields(application)) throw unexpected('Eureka');
  const app = textOf(application['name']).toUpperCase();
  return oneOrMany(application['instance']).map((fields) => ({
    app,
    // Clients from before Eureka 1.2 have no id of their own.
    id: textOf(fields['instanceId']) || textOf(fields['hostName']),
    status: textOf(fields['status']),
    fields,
  }));
}

/** Returns null unless the instance is routable. */
export function instanceOf(link: Link, { id, status, fields }: Entry): Instance | null {
  if (status !== 'UP') return null;
  const metadata = fieldsOf(fields['metadata']);
  const { port, secure } = portOf(fields);
  const [ip, name] = [textOf(fields['ipAddr']), textOf(fields['hostName'])];
  return {
    id,
    address: link.spec.eureka.preferIpAddress ? ip || name : name || ip,
    port,
    scheme: secure ? 'https' : 'http',
    weight: weightOf(metadata['weight']),
    tags: tagsOf(metadata),
  };
}

export function portOf(fields: Fields): { readonly port: number; readonly secure: boolean } {
  const secure = textOf(fieldsOf(fields['securePort'])['@enabled']) === 'true';
  const port = fields[secure ? 'securePort' : 'port'];
  return { port: Number(textOf(isFields(port) ? port['$'] : port)), secure };
}

/** Older encoders write a list of one as its element. */
function oneOrMany(value: unknown): Fields[] {
  return [value].flat().filter(isFields);
}
