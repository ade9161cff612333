// Under some controllers, an annotation of one Ingress protects other Ingresses too. This file names the groups that an
// Ingress belongs to, and the groups that each of its annotations covers.

import { mappingsIn, tryJson } from '#proxy/common/primitives/mapping.ts';

type Annotations = Readonly<Record<string, string>>;

const alb = 'alb.ingress.kubernetes.io/';
const mergeableType = 'nginx.org/mergeable-ingress-type';

/**
 * Matches the annotations that cover a whole host, because client certificates are checked in the TLS handshake, before
 * the path is known.
 */
const ofHandshake =
  /^(haproxy-ingress\.github\.io|(mse\.)?ingress\.kubernetes\.io|higress\.io)\/auth-tls-secret$|\/(router\.tls\.options|appgw-ssl-profile)$/;
const ofLoadBalancer = /^(scheme|(frontend-nlb-)?security-groups|waf.*|web-acl-id|shield-.*)$/;
const ofPorts = /^(inbound-cidrs|security-group-prefix-lists)$/;

/** Returns the groups to which one host of an Ingress belongs. */
export function groupsOf(annotations: Annotations, host: string): string[] {
  const group = annotations[`${alb}group.name`];
  return [
    hostGroup(host),
    ...(annotations[mergeableType] === 'minion' ? [`minions ${host}`] : []),
    ...(group ? [`alb ${group}`, ...listenPorts(annotations).map((port) => `alb ${group} ${port}`)] : []),
  ];
}

/** The groups that a protecting annotation of an Ingress with these hosts covers. */
export function groupsCoveredBy(name: string, annotations: Annotations, hosts: readonly string[]): string[] {
  if (ofHandshake.test(name)) return hosts.map(hostGroup);
  if (annotations[mergeableType] === 'master' && /^(nginx\.(org|com)|\w+\.f5\.com)\//.test(name))
    return hosts.map((host) => `minions ${host}`);
  const group = annotations[`${alb}group.name`];
  if (!group || !name.startsWith(alb)) return [];
  const short = name.slice(alb.length);
  if (ofLoadBalancer.test(short)) return [`alb ${group}`];
  const ports = short === 'mutual-authentication' ? verifyingPorts(annotations[name]) : [];
  return (ofPorts.test(short) ? listenPorts(annotations) : ports).map((port) => `alb ${group} ${port}`);
}

/**
 * Whether the group is formed by a shared host alone, without an annotation. Such a group only exists among the
 * Ingresses of one controller.
 */
export function isImplicit(group: string): boolean {
  return group.startsWith(hostGroup(''));
}

function hostGroup(host: string): string {
  return `host ${host}`;
}

/** A load balancer of AWS has at most 50 listeners. */
const maxPorts = 50;

function listenPorts(annotations: Annotations): string[] {
  const ports = mappingsIn(tryJson(annotations[`${alb}listen-ports`] ?? '')).flatMap((one) => Object.values(one));
  if (ports.length > 0) return ports.slice(0, maxPorts).map(String);
  return [annotations[`${alb}certificate-arn`] ? '443' : '80'];
}

function verifyingPorts(json = ''): string[] {
  const entries = mappingsIn(tryJson(json)).filter(({ mode }) => mode === 'verify');
  return entries.slice(0, maxPorts).map(({ port }) => String(port));
}
