// TCPRoute, UDPRoute and TLSRoute of the Gateway API. They have no filters, so annotations hold their settings.

import { z } from 'zod';
import { pick } from '#proxy/common/primitives/mapping.ts';
import type { StreamContent } from '#proxy/common/contract/units/stream-unit.ts';
import type { OwnerContent } from '#proxy/common/contract/units/units.ts';
import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { isNetwork, parseList, quoted } from '#operator/dialects/ingress/nginx/annotations/values.ts';
import { ownGroup } from '#operator/resources/index.ts';
import { type ResourceKind, type ClosedForm } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { type Finding, type Reading, invalidField } from '#operator/resources/validation/finding.ts';
import { faultOf, readableEntries, readStrictly } from './read-strictly.ts';
import { type RouteSpec, routeSchema } from './routes.ts';
import { backendObjectRefSchema, gatewayApi, name, parentRefSchema } from './shared.ts';

const backendRef = backendObjectRefSchema.extend({ weight: z.int().min(0).max(1_000_000).default(1) });
const rule = z.strictObject({ name: name.optional(), backendRefs: z.array(backendRef).max(64).default([]) });
const tlsRouteSchema = routeSchema.extend({ rules: z.array(rule).max(16).default([]) });
const portRouteSchema = tlsRouteSchema.omit({ hostnames: true });

export type StreamSettings = Pick<StreamContent, 'proxyProtocol' | 'maxConnections' | 'idleTimeout'>;

export interface StreamRouteSpec extends RouteSpec<z.infer<typeof rule>> {
  readonly settings: StreamSettings;
  readonly ipFilter: OwnerContent['ipFilter'];
  /** The first invalid annotation. The route then keeps its port or hostnames, and closes all connections. */
  readonly closed: string | null;
}

export const defaultIdleMs = { tcp: 3_600_000, udp: 60_000 };

const prefix = `${ownGroup}/`;
const networks = z
  .string()
  .transform(parseList)
  .refine((all) => all.length > 0 && all.every(isNetwork), 'addresses or networks, such as `10.0.0.0/8, 192.0.2.7`');
const annotationSchemas = {
  'allow-ips': networks,
  'block-ips': networks,
  'idle-timeout': z
    .string()
    .transform(parseDuration)
    .pipe(z.number('a duration such as `10m`').min(1, 'at least `1ms`')),
  'max-connections': z
    .string()
    .regex(/^[1-9]\d{0,6}$/, 'a number from 1 to 9999999')
    .transform(Number),
  'proxy-protocol': z
    .string()
    .toLowerCase()
    .pipe(z.enum(['v1', 'v2'], '`v1` or `v2`')),
};
const tcpAnnotations = z.object(annotationSchemas).partial();
const udpAnnotations = tcpAnnotations.extend({
  'proxy-protocol': z.never('none, because UDP has no PROXY header').optional(),
});

function readStreamRoute({ kind, spec, annotations }: RawObject): Reading<StreamRouteSpec> {
  const { value, findings } = readStrictly(kind === 'TLSRoute' ? tlsRouteSchema : portRouteSchema, spec, ['spec']);
  const configured = Object.entries(ownAnnotations(annotations)).map(
    ([key, text]) => [key.slice(prefix.length), text.trim()] as const,
  );
  const { data = {}, error } = (kind === 'UDPRoute' ? udpAnnotations : tcpAnnotations).safeParse(
    Object.fromEntries(configured),
  );
  // An unknown name may be a misspelt address list.
  const faults = configured.flatMap(([key, text]): Finding[] => {
    const expected = error?.issues.find(({ path }) => path[0] === key)?.message;
    const path = ['metadata', 'annotations', prefix + key];
    if (expected !== undefined) return [invalidField(path, `is ${quoted(text)}; expected ${expected}`)];
    if (Object.hasOwn(annotationSchemas, key)) return [];
    return [invalidField(path, `there is no such annotation; use one of ${Object.keys(annotationSchemas).join(', ')}`)];
  });
  const { 'allow-ips': allowIPs = [], 'block-ips': blockIPs = [], 'proxy-protocol': proxyProtocol } = data;
  const { 'max-connections': maxConnections } = data;
  const idle = data['idle-timeout'] ?? defaultIdleMs[kind === 'UDPRoute' ? 'udp' : 'tcp'];
  const settings: StreamSettings = { idleTimeout: Math.ceil(idle) };
  if (proxyProtocol !== undefined) settings.proxyProtocol = proxyProtocol;
  if (maxConnections !== undefined) settings.maxConnections = maxConnections;
  const route = {
    hostnames: [],
    ...(value ?? { parentRefs: readableEntries(parentRefSchema, spec['parentRefs']), rules: [] }),
    fault: faultOf(findings),
    closed: faultOf(faults),
    settings,
    // Blocking by default makes the block list win over the allow list.
    ipFilter:
      allowIPs.length + blockIPs.length === 0 ? null : { blockByDefault: allowIPs.length > 0, allowIPs, blockIPs },
  };
  return { value: route, findings: [...findings, ...faults] };
}

/** An unknown annotation closes the route. The route still holds its port or hostnames, so no other route gets its connections. */
function closedStreamRoute({ spec }: RawObject): ClosedForm[] {
  const rules = [{ backendRefs: [{ name: 'closed', port: 1 }] }];
  return [{ spec: { ...pick(spec, 'parentRefs', 'hostnames'), rules }, annotations: { [`${prefix}closed`]: 'true' } }];
}

function ownAnnotations(all: RawObject['annotations']): RawObject['annotations'] {
  return Object.fromEntries(Object.entries(all).filter(([key]) => key.startsWith(prefix)));
}

export const streamRouteKinds = (['TCP', 'UDP', 'TLS'] as const).map((protocol): ResourceKind => ({
  ...gatewayApi,
  kind: `${protocol}Route`,
  otherVersions: protocol === 'TLS' ? ['v1alpha3', 'v1alpha2'] : ['v1alpha2'],
  plural: `${protocol.toLowerCase()}routes`,
  singular: `${protocol.toLowerCase()}route`,
  shortNames: [],
  optional: `${protocol}Routes are not served`,
  description: `Routes ${protocol} traffic from the listeners of Gateways to Services.`,
  schema: protocol === 'TLS' ? tlsRouteSchema : portRouteSchema,
  read: readStreamRoute,
  closed: closedStreamRoute,
  usedAnnotations: ownAnnotations,
}));
