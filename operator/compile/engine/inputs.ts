// Inputs of the graph: parsed objects, and groups of objects that claim the same port, host or Service. compile.ts sets
// them. The other files in this folder read them through the graph, which records the dependencies.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { EndpointSliceSpec } from '#operator/resources/builtin/endpoint-slice.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import type { TypedKind, TypedObject } from '#operator/resources/typed-object.ts';
import type { Source } from './emit.ts';
import type { InputKind, Reader, Hook } from './graph.ts';
import type { Group } from './group.ts';
import type { RawObject } from '#operator/resources/object.ts';

/** A parsed object. `object` is null if nothing in it is usable. */
export interface Parsed<K extends TypedKind = TypedKind> {
  readonly object: TypedObject<K> | null;
  readonly diagnostics: readonly Diagnostic[];
  readonly source: Source;
  /** Fields that the object sets, valid or not. */
  readonly configured: ReadonlySet<string>;
  /** Written in Easegress's own format, in which some defaults differ. */
  readonly imported: boolean;
  /** The object that was parsed. */
  readonly raw?: RawObject;
}

export interface PortSettings {
  readonly address: string;
  readonly https: boolean;
  readonly http3: boolean;
  readonly keepAlive: boolean;
  readonly keepAliveTimeout: number;
  readonly maxConnections: number;
  /** CA for client certificates as PEM; `` if none are requested. */
  readonly caCertBase64: string;
  /** Whether clients must present a certificate. */
  readonly clientAuth: string;
  /** TLS settings as in the unit, in canonical JSON; `` without TLS. */
  readonly tls: string;
  /** The remaining fields are as in the unit, in canonical JSON; `` if not set. */
  readonly trustedPeers: string;
  readonly proxyProtocolFrom: string;
  readonly optionalProxyProtocolFrom: string;
  readonly realIpFrom: string;
  readonly trustedHops: string;
  readonly trustForwardedProto: string;
  readonly limits: string;
}

export interface PortClaim {
  readonly settings: PortSettings;
  /** Names of the settings that the object sets itself. The others follow the port. */
  readonly configured: readonly (keyof PortSettings)[];
  /** A refused server accepts all settings of the port, because it only responds with 503. */
  readonly refused: boolean;
  readonly origin: Origin;
}

/** With the hash of the spec, for the listener unit. */
export interface SourcedPortClaim extends PortClaim {
  readonly source: Source;
  /** Unit of its first certificate, which is the port's default if this server decides the port's settings. */
  readonly certificate: string | null;
}

/**
 * By object key. Helm changes labels with every release, so a step does not run again if only the labels or the
 * resourceVersion of an object change, unless the kind is live. A step that needs either must use withMetadata(), which
 * labels.test.ts checks.
 */
export const objects: InputKind<Parsed | null> = { name: 'object', level: 0, absent: null };

/** Is set, always to null, when only the labels or the resourceVersion of an object change. By object key. */
export const metadataEdits: InputKind<null> = { name: 'metadata-edits', level: 0, absent: null, isSignal: true };

/** Reads an object, including its labels and its resourceVersion. */
export function withMetadata(read: Reader, key: string): Parsed | null {
  read.get(metadataEdits, key);
  return read.get(objects, key);
}

/** `spec` of the files that objects name, by their own key (resources/named-file.ts). */
export const namedFiles: InputKind<Readonly<Record<string, unknown>> | null> = {
  name: 'named-file',
  level: 0,
  absent: null,
};

/** Servers on a port. The first one decides its settings. Key: the port number. */
export const portClaims: InputKind<Group<SourcedPortClaim> | null> = { name: 'port-claims', level: 0, absent: null };

/** MQTTProxies on a port, oldest first. Key: the port number. */
export const mqttPortClaims: InputKind<Group<Origin> | null> = { name: 'mqtt-port-claims', level: 0, absent: null };

/** Servers with the same host on a port, by precedence. Key: see hosts.ts. */
export const hostClaims: InputKind<Group<Origin> | null> = { name: 'host-claims', level: 0, absent: null };

/** Slices of a Service. Key: `namespace/name` of the Service. */
export const serviceSlices: InputKind<Group<EndpointSliceSpec> | null> = {
  name: 'service-slices',
  level: 0,
  absent: null,
};

/** Slices without the label that names their Service. Key: the namespace. */
export const straySlices: InputKind<Group<Origin> | null> = { name: 'stray-slices', level: 0, absent: null };

/** As in Kubernetes, every namespace has a label with its name, even if the Namespace object is not read. */
export function namespaceLabels(read: Reader, name: string): Readonly<Record<string, string>> {
  return { ...withMetadata(read, `Namespace//${name}`)?.object?.labels, 'kubernetes.io/metadata.name': name };
}

export function find<K extends TypedKind>(read: Reader, kind: K, namespace: string, name: string): Parsed<K> | null {
  // Type-safe because the key starts with the kind.
  return read.get(objects, `${kind}/${namespace}/${name}`) as Parsed<K> | null;
}

/** Location of a reference, for findings. */
export interface Place {
  readonly object: Origin;
  readonly path: string;
  /** The object with the reference, if it differs from `object`, which gets the finding: a Filter used by a Pipeline. */
  readonly from?: Origin;
}

/** The watched namespaces of a cluster; empty = all. Key: ``. */
export const watchedNamespaces: InputKind<readonly string[]> = { name: 'watched-namespaces', level: 0, absent: [] };

/** `namespace/name` of the Secret in `--default-certificate`. Key: ``. */
export const defaultSecret: InputKind<string | null> = { name: 'default-secret', level: 0, absent: null };

/** All kinds of objects that this gateway reads. compile.ts provides them. */
export const knownKinds: Hook<Kinds> = { name: 'kinds' };

export function apiNamesOf(read: Reader, kind: string): { readonly group: string; readonly kind: string } {
  const known = read.provided(knownKinds)[0]?.get(kind);
  return { group: known?.group ?? '', kind: known?.apiKind ?? kind };
}
