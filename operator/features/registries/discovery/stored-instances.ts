// etcd and ZooKeeper store whatever a client writes. This reads the formats of the common clients, and names the entries
// that the gateway writes.

import { z } from 'zod';
import { tryJson } from '#proxy/common/primitives/mapping.ts';
import type { Instance } from './driver.ts';
import { RegistryError } from './registry-error.ts';

export interface Entry {
  /** The last part of its key or path. */
  readonly name: string;
  readonly value: string;
}

type Stored = Omit<Instance, 'id'>;

const number = z.union([z.number(), z.string().transform(Number)]).nullish();
const loose = <T extends z.ZodType>(schema: T) => schema.optional().catch(undefined);
const metadata = loose(
  z.object({ instance_status: loose(z.string()), tags: loose(z.string()), weight: loose(number) }),
);

const storedSchema = z.object({
  // Easegress and Curator.
  address: loose(z.string()),
  port: loose(number),
  // Easegress.
  scheme: loose(z.string()),
  tags: loose(z.array(z.string())),
  weight: loose(number),
  // Curator, which Spring Cloud uses.
  sslPort: loose(number),
  enabled: loose(z.boolean()),
  payload: loose(z.object({ metadata })),
  // The gRPC resolver for Go.
  Addr: loose(z.string()),
  // APISIX, Nerve and SkyDNS, with `port`.
  host: loose(z.string()),
  // go-micro, which writes one node to each key.
  nodes: loose(z.array(z.object({ address: z.string() }))),
  // Kratos.
  endpoints: loose(z.array(z.string())),
  metadata,
});

/** The routable instances. An entry in an unknown format has no address, so it is dropped and counted later. */
export function instancesOf(entries: readonly Entry[]): readonly Instance[] | RegistryError {
  // An entry without a value is a folder.
  const read = entries
    .filter(({ value }) => value !== '')
    .map(({ name, value }) => ({ name, stored: storedIn(value) }));
  if (read.length > 0 && read.every(({ stored }) => stored === null)) {
    const remedy = 'write `host:port`, a URL, or JSON with `address` and `port`';
    return new RegistryError('BadResponse', `no entry of the service has a known format; ${remedy}`);
  }
  return read.flatMap(({ name: id, stored }) =>
    stored === 'off' ? [] : { id, ...(stored ?? { address: '', port: 0 }) },
  );
}

/** The name of an entry that the gateway writes. It carries the mark, so a list of names is enough to find ours. */
export function markedName(id: string, owner: string): string {
  return `${encodeURIComponent(id)}@${encodeURIComponent(owner)}`;
}

/** The id in a name with this owner's mark, or null. */
export function markedId(name: string, owner: string): string | null {
  const mark = markedName('', owner);
  if (!name.endsWith(mark)) return null;
  try {
    return decodeURIComponent(name.slice(0, -mark.length));
  } catch {
    // The gateway did not write this entry.
    return null;
  }
}

/** Parses one of our entries. A corrupted entry has no address, so it is rewritten or withdrawn. */
export function announcedIn(value: string): Stored {
  const stored = storedIn(value);
  return stored === null || stored === 'off' ? { address: '', port: 0 } : stored;
}

function storedIn(value: string): Stored | 'off' | null {
  const text = value.trim();
  if (!text.startsWith('{')) return locationIn(text);
  const fields = storedSchema.safeParse(tryJson(text)).data;
  if (fields === undefined) return null;
  const more = fields.payload?.metadata ?? fields.metadata;
  if (fields.enabled === false || (more?.instance_status ?? 'UP').toUpperCase() !== 'UP') return 'off';
  const location = locationOf(fields);
  const tags = fields.tags ?? more?.tags?.split(',').map((tag) => tag.trim());
  return location && { ...location, tags, weight: fields.weight ?? more?.weight ?? undefined };
}

function locationOf({
  host,
  address = host,
  port,
  sslPort,
  scheme,
  Addr,
  nodes = [],
  endpoints = [],
}: z.infer<typeof storedSchema>): Stored | null {
  if (address !== undefined && (sslPort ?? 0) > 0) return { address, port: sslPort ?? 0, scheme: 'https' };
  if (address !== undefined && typeof port === 'number') {
    return { address, port, scheme: scheme?.toLowerCase() === 'https' ? 'https' : 'http' };
  }
  const url = endpoints.find((each) => each.startsWith('http')) ?? endpoints[0];
  return locationIn(address ?? Addr ?? nodes[0]?.address ?? url ?? '');
}

/** Reads `host:port` or a URL. */
function locationIn(text: string): Stored | null {
  const match = /^(?:(https?|grpcs?):\/\/)?(?:\[([\da-f:.]+)\]|([\w.-]+))(?::(\d+))?(?:[/?]\S*)?$/i.exec(text);
  const [, protocol, ipv6, host, port] = match ?? [];
  if (protocol === undefined && port === undefined) return null;
  const secure = protocol?.toLowerCase().endsWith('s') === true;
  return { address: ipv6 ?? host ?? '', port: Number(port ?? (secure ? 443 : 80)), scheme: secure ? 'https' : 'http' };
}
