// The old or the new state of a diff: its compiled units, and identities for its backends that survive a rename.

import { whyNotOurs } from '#operator/admin/explain/not-ours.ts';
import { createCompiler } from '#operator/compile/compile.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { namedFileKey } from '#operator/resources/named-file.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { fileReferences, referencesOf } from '#operator/resources/references.ts';
import { isBundle, unpack } from '#proxy/common/contract/bundled-code.ts';
import { unitReferences } from '#proxy/common/contract/units/references.ts';
import type { AnyUnit, UnitContent, UnitKind } from '#proxy/common/contract/units/units.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { mappingsIn, textOf } from '#proxy/common/primitives/mapping.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { contentOf, ofKind } from '#proxy/runtime/explain/dry-run.ts';
import { keyOfUnit } from '#proxy/common/contract/units/names.ts';
import { hasErrors } from '../../input/check-input.ts';
import { asChanges } from '../../input/read-input.ts';
import type { Directory } from './consumers.ts';

/** Something that receives requests. Only `identity` is compared. */
export interface Backend {
  readonly identity: unknown;
  readonly title: string;
}

export class State {
  readonly units: ReadonlyMap<string, AnyUnit>;
  /** The units together with the details that are not sent to proxies, such as the origins of their filters. */
  readonly compiled: ReadonlyMap<string, CompiledUnit>;
  /** Whether the report names generated filters by the annotations and fields that they come from. */
  readonly usesLabels: boolean;
  readonly objects: ReadonlyMap<string, RawObject>;
  /** The keys of objects with errors, which make routes answer 503. */
  readonly invalid: readonly string[];
  /** Why objects are not served here, by key. */
  readonly skipped = new Map<string, string>();
  /** The hosts that the public paths of logins name. */
  readonly publicHosts: ReadonlySet<string>;
  /** The pipelines whose error pages also cover requests without a route. */
  readonly hostErrorPages: ReadonlySet<string>;
  readonly options: CompilerOptions;
  private readonly directories = new Map<string, Directory>();
  private readonly versions = new Map<string, string>();

  constructor(objects: readonly RawObject[], options: CompilerOptions, { usesLabels = false } = {}) {
    const compiler = createCompiler(options);
    compiler.update(asChanges(objects));
    this.compiled = compiler.units();
    this.usesLabels = usesLabels;
    this.units = new Map(Array.from(compiler.units(), ([name, { unit }]) => [name, unit]));
    this.objects = new Map(objects.map((object) => [keyOf(object), object]));
    this.invalid = [...compiler.diagnostics()].flatMap(([key, found]) => (hasErrors(found) ? [key] : []));
    this.options = options;
    const filters = [...this.units.values()].flatMap((unit) => (unit.kind === 'pipeline' ? unit.content.filters : []));
    const paths = filters.flatMap(
      ({ kind, spec }) => filterSchemas.get(kind)?.authentication?.(spec).publicPaths ?? [],
    );
    this.publicHosts = new Set(paths.flatMap(({ host }) => host ?? []));
    this.hostErrorPages = new Set(
      ofKind(this.units, 'owner').flatMap(({ content }) => content.errorPages?.pipelines ?? []),
    );
    const why = whyNotOurs(objects, options);
    for (const [key, object] of this.objects) {
      const unserved = compiler
        .diagnostics()
        .get(key)
        ?.find(({ code }) => /ClassNotFound|ParentNotServed|ForeignKind/.test(code));
      const reason = why(object) ?? unserved?.message;
      if (reason !== undefined) this.skipped.set(key, reason);
    }
  }

  content<K extends UnitKind>(name: string | null | undefined, kind: K): UnitContent<K> | null {
    return contentOf(this.units.get(name ?? ''), kind);
  }

  /** A fingerprint that changes whenever the unit, or any unit that it refers to, changes. */
  versionOf(name: string | null | undefined): string {
    const unit = this.units.get(name ?? '');
    if (unit === undefined) return '';
    return this.versions.getOrInsertComputed(unit.name, () => {
      if (unit.kind === 'endpoints') return canonicalJson(this.service(unit.name).identity);
      const functions = unit.origins
        .filter(({ kind }) => kind === 'FunctionSpec')
        .map((one) => this.function(keyOf(one)));
      const below = unitReferences(unit).map((inner) => this.versionOf(inner));
      return shortDigest(unit.hash + below.join() + JSON.stringify(functions));
    });
  }

  /** The Consumers and Plans of a unit of kind `consumers`. The unit is missing while its namespace has none. */
  directory(unit: string): Directory {
    return this.directories.getOrInsertComputed(unit, () => {
      const { plans = [], shards = [] } = this.content(unit, 'consumers') ?? {};
      const consumers = shards.flatMap((shard) => this.content(shard, 'consumers')?.consumers ?? []);
      return {
        namespace: keyOfUnit(unit),
        // `rank` contains the creation time, which objects from files lack.
        consumers: new Map(consumers.map((one) => [one.name, { ...one, rank: '' }])),
        plans: new Map(plans.map((one) => [one.name, one])),
      };
    });
  }

  /** Identifies a Service by its selector or its addresses, and by its name only if it has neither. */
  service(endpoints: string | null | undefined): Backend {
    const content = this.content(endpoints, 'endpoints');
    if (content === null) return { identity: null, title: 'an invalid backend' };
    const [, namespace = '', name = '', port] = (endpoints ?? '').split('/');
    const { selector, ports } = this.objects.get(keyOf({ kind: 'Service', namespace, name }))?.spec ?? {};
    const servicePort = mappingsIn(ports).find((one) => one['name'] === port || one['port'] === Number(port));
    const pods =
      selector === undefined ? null : [namespace, selector, servicePort?.['targetPort'] ?? servicePort?.['port']];
    const addresses = content.addresses.map(canonicalJson).toSorted();
    const discovered = content.discovery?.map(({ registry, service }) => `${service} of ${registry}`).join(', ');
    return {
      identity: [
        { ...content, addresses },
        pods ?? (addresses.length === 0 ? [namespace, name, servicePort?.['port']] : null),
      ],
      title: discovered ?? `${namespace}/${name}:${port}`,
    };
  }

  /** Units only have a function's code once the operator has made a revision of it, so this reads the objects. */
  function(key: string): Backend {
    const object = this.objects.get(key);
    if (object === undefined) return { identity: null, title: key };
    const specOf = (other: string) => this.objects.get(other)?.spec;
    const files = fileReferences(object, this.options.kinds).map(({ file }) =>
      contentDigest(textOf(specOf(keyOf(namedFileKey(key, file)))?.['data'])),
    );
    const { route: _, source, ...spec } = object.spec;
    const values = referencesOf(object, { ...this.options, configMaps: true }).map(specOf);
    const identity = shortDigest(canonicalJson([spec, files.length === 0 ? source : files, values]));
    return { identity, title: `function ${object.namespace}/${object.name}` };
  }
}

/** Bundled code mentions the paths of its files, which differ between two copies of a folder. */
export function contentDigest(base64: string, isCode = true): string {
  const bytes = Buffer.from(base64, 'base64');
  if (!isCode || !isBundle(bytes)) return shortDigest(base64);
  return shortDigest(unpack(bytes).code.replaceAll(/^\/\/ .+\.\w+$|(?<=^ {2}").*(?=node_modules\/)/gm, ''));
}
