// The hooks through which the cells of the core call extensions. An extension fills them with `provides` (options.ts).

import type { PoolUse } from '#proxy/common/contract/filter-schema.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin, HostMatch } from '#proxy/common/contract/units/units.ts';
import type { Pool, ExpandedFunction } from '#proxy/filters/schemas.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import type { ResiliencePolicy } from '#operator/resources/pipeline/resilience.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { Source, Output } from './engine/emit.ts';
import type { Hook, Reader } from './engine/graph.ts';
import type { PortSettings, Place } from './engine/inputs.ts';

export interface PathBackend {
  /** Null if the path answers 503. */
  readonly pipeline: string | null;
  readonly diagnostics: readonly Diagnostic[];
}

/** Resolves the name in a field of an HTTPServer's path. */
export const pathBackends: Hook<{
  readonly field: 'meshService' | 'mqttProxy';
  readonly resolve: (read: Reader, name: string, place: Place) => PathBackend;
}> = { name: 'path-backends' };

export function backendNamed(
  read: Reader,
  field: 'meshService' | 'mqttProxy',
  name: string,
  place: Place,
): PathBackend {
  const resolver = read.provided(pathBackends).find((each) => each.field === field);
  return resolver?.resolve(read, name, place) ?? { pipeline: null, diagnostics: [unsupported(place)] };
}

/** What a filter that calls a function expands to. */
export interface FunctionTarget {
  readonly spec: ExpandedFunction;
  /** The inputs of this source include the state of the revisions, so that status can wait until proxies have switched. */
  readonly source: Source;
}

type FunctionLookup = (read: Reader, name: string, place: Place) => FunctionTarget | { readonly missing: Diagnostic };

export const functionTargets: Hook<FunctionLookup> = { name: 'function-targets' };

export const functionNamed: FunctionLookup = (read, name, place) =>
  read.provided(functionTargets)[0]?.(read, name, place) ?? { missing: unsupported(place) };

/** For a kind of filter with `expandsTo`: finds the object that its spec names. */
export interface FilterExpansion {
  readonly kind: string;
  /** `policies` replace those of the pipeline. There is no `source` if the spec names no object. */
  expand(
    read: Reader,
    spec: Mapping,
    place: Place,
  ):
    | {
        readonly spec: Mapping;
        readonly source?: Source;
        readonly policies?: readonly ResiliencePolicy[];
        readonly findings?: readonly Diagnostic[];
      }
    | { readonly missing: Diagnostic };
}

export const filterExpansions: Hook<FilterExpansion> = { name: 'filter-expansions' };

export function expandFilter(
  read: Reader,
  kind: string,
  spec: Mapping,
  place: Place,
): ReturnType<FilterExpansion['expand']> {
  return (
    read
      .provided(filterExpansions)
      .find((each) => each.kind === kind)
      ?.expand(read, spec, place) ?? { missing: unsupported(place) }
  );
}

/** Keeps the unit with the Consumers of a namespace alive for the filter at `place`, and returns warnings. */
export const consumerDirectories: Hook<(read: Reader, namespace: string, place: Place) => readonly Diagnostic[]> = {
  name: 'consumer-directories',
};

export interface CompiledText {
  /** What proxies get instead of the user's text. */
  readonly base64: string;
  readonly findings: readonly (readonly [code: Diagnostic['code'], message: string])[];
}

/** For a kind of filter with a `sourced` field that proxies only get in a compiled form. */
export interface TextCompiler {
  readonly kind: string;
  readonly field: string;
  compile(base64: string, spec: Mapping): CompiledText;
}

export const textCompilers: Hook<TextCompiler> = { name: 'text-compilers' };

export interface Discovery {
  /** Name of the endpoints unit. Null if the pool names no usable registry. */
  readonly endpoints: string | null;
  readonly found: readonly Diagnostic[];
}

/** Returns null for a pool that this extension does not handle. `service` is the key of the endpoints of the pool's Service. */
export type DiscoveryLookup = (
  read: Reader,
  use: Omit<PoolUse, 'pool'> & { readonly pool: Pool },
  service: string | null,
  place: Required<Place>,
) => Discovery | null;

/** Replaces the endpoints of a pool. The first lookup that names some is used. */
export const discovery: Hook<DiscoveryLookup> = { name: 'discovery' };

export interface AutoCertRequest {
  readonly source: Source;
  /** The field that asks for certificates. */
  readonly path: string;
  /** `true`, or `name` or `namespace/name` of an AutoCertManager. */
  readonly manager: string;
  /** Names and wildcards that the object serves. */
  readonly hosts: readonly string[];
  /** Further names that lead to the object. If one cannot get a certificate, that is only a warning. */
  readonly aliases?: ReadonlySet<string>;
  /** The object also gets all domains that the manager lists. */
  readonly takesDomains?: true;
  /** The start of the units' names. */
  readonly prefix: string;
  /** For a Gateway with ports of its own: `namespace/name`, and the audience of its proxies. */
  readonly gateway?: { readonly name: string; readonly audience: string } | undefined;
}

export interface AutoCertificates extends Pick<Output, 'diagnostics'> {
  /** The names of the units, which exist as long as the caller asks. Each is empty until the CA has issued it. */
  readonly certificates: readonly string[];
}

export const autoCertSources: Hook<(read: Reader, request: AutoCertRequest) => AutoCertificates> = {
  name: 'auto-cert-sources',
};

export function autoCertificates(read: Reader, request: AutoCertRequest): AutoCertificates {
  const place = { object: request.source.origin, path: request.path };
  return read.provided(autoCertSources)[0]?.(read, request) ?? { certificates: [], diagnostics: [unsupported(place)] };
}

/** In a folder, opens a port that no HTTPServer uses. `title` names the object. It may only read inputs. */
export const portOpeners: Hook<(read: Reader, port: string) => { title: string; settings: PortSettings } | null> = {
  name: 'port-openers',
};

/**
 * The hosts for which the certificate of a Secret is the first choice (`names`), or a substitute for a certificate that
 * has expired or that a client does not support (`fallbackNames`). `secret` is `namespace/name`.
 */
export const certificateHosts: Hook<
  (read: Reader, secret: string) => Readonly<Record<'names' | 'fallbackNames', readonly string[]>>
> = {
  name: 'certificate-hosts',
};

/** With `tenancy: strict`, returns false if the object's claims on hosts do not count, and true for all other objects. */
export const hostClaimFilters: Hook<(read: Reader, object: Origin) => boolean> = { name: 'host-claim-filters' };

/** The hosts that an object claims, each with its field, for the warnings of the webhook. Null = any host. */
export const configuredHosts: Hook<(object: TypedObject) => readonly { match: HostMatch | null; path: string }[]> = {
  name: 'configured-hosts',
};

function unsupported({ object, path }: Place): Diagnostic {
  return diagnostic('InvalidField', object, path, 'this build of the operator lacks the feature; use another backend');
}
