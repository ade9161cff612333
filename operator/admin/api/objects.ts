// The objects behind the admin API: selecting them as Easegress's routes do, and validating what a client sends.

import { isMapping } from '#proxy/common/primitives/mapping.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { errorsOf } from '#operator/control/admission/edit-validator.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import { comparedWithKubectl, readDocument } from '#operator/resources/documents.ts';
import { aboutRefusedEdit } from '#operator/resources/validation/finding.ts';
import type { ResourceKind, Kinds } from '#operator/resources/kind.ts';
import { newFindings } from '#operator/resources/validation/new-findings.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { documentTexts, readYaml, writeYaml } from '#operator/resources/yaml/yaml.ts';
import type { Store } from '#operator/control/store.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { findingText } from '#operator/control/status/conditions.ts';
import { placeOf, type ManifestFolder } from './folder.ts';
import { isOwnKind, placeholderIn, storedForm, withStoredSecrets } from './forms.ts';
import { type Call } from './route.ts';

export interface ObjectDeps {
  readonly store: Store;
  readonly folder: ManifestFolder;
  readonly compiling: CompilerOptions;
}

/** The object in the body of a request, and the text under which it is stored. */
export interface SubmittedObject {
  readonly object: RawObject;
  readonly document: string;
}

/** The objects that `?namespace`, `?all-namespaces` and `?kind` select. Without a kind, only those of our own kinds. */
export function selected({ store, compiling: { kinds } }: ObjectDeps, query: Call['query']): RawObject[] {
  const everywhere = isTrue(query['all-namespaces']);
  const { namespace = '', kind: typed = '' } = query;
  if (everywhere && namespace !== '') {
    throw new Refusal(400, '`namespace` and `all-namespaces` exclude each other; keep one of them');
  }
  const kind = typed === '' || typed === 'all' ? undefined : kindNamed(typed, kinds);
  const isGenerated = kinds.get(kind ?? '')?.generated === true;
  return store
    .list(kind)
    .filter((object) => !grpcNames.includes(typed.toLowerCase()) || object.writtenAs === 'GRPCServer')
    .filter((object) => (isGenerated || placeOf(object) !== '') && (typed !== '' || isOwnKind(object.kind, kinds)))
    .filter((object) => everywhere || object.namespace === '' || object.namespace === (namespace || 'default'))
    .toSorted((a, b) => (a.name === b.name ? 0 : a.name < b.name ? -1 : 1));
}

/** Easegress has one object per name. Here two kinds can share a name, and `?kind` chooses between them. */
export function named(kit: ObjectDeps, { params: { name = '' }, query }: Pick<Call, 'params' | 'query'>): RawObject {
  const all = selected(kit, query);
  const [object, other] = all.filter((one) => one.name === name);
  if (object === undefined) {
    const near = nearest(
      name,
      all.map((one) => one.name),
    );
    throw new Refusal(404, `not found: ${name}${near === null ? '' : `; did you mean ${near}?`}`);
  }
  if (other === undefined) return object;
  throw new Refusal(409, `${name} is the name of both a ${object.kind} and a ${other.kind}; add ?kind=${object.kind}`);
}

/** Refuses to change or delete objects that the gateway has written itself. */
export function editable(objects: readonly RawObject[]): readonly RawObject[] {
  const generated = objects.find((object) => placeOf(object) === '');
  if (generated === undefined) return objects;
  throw new Refusal(
    409,
    `${generated.kind} ${generated.name} is written by the gateway; change the object that it belongs to`,
  );
}

/** The only document of a request body. */
export function documentIn(body: string, kinds?: Kinds): { readonly value: unknown; readonly text: string } {
  const { documents, problems } = readYaml(body);
  const [problem] = problems;
  if (problem !== undefined) throw new Refusal(400, `line ${problem.line}: ${problem.message}`);
  const [first] = documents;
  if (first === undefined || documents.length > 1) {
    throw new Refusal(400, `the body has ${documents.length} documents; send one in each request, as YAML or JSON`);
  }
  const own = documentTexts(body).find((part) => readYaml(part).documents.length > 0) ?? '';
  const text = own.replace(/^---[ \t]*\n/, '');
  // Markers and directives cannot be embedded in another file, and JSON is stored as YAML.
  const { value } = kinds === undefined ? first : comparedWithKubectl(first.value, kinds);
  return { value, text: /^(?:---|\.\.\.|%)|^\s*\{/m.test(text) ? writeYaml(value) : text };
}

export function readSubmittedObject({ body, query }: Pick<Call, 'body' | 'query'>, kinds: Kinds): SubmittedObject {
  const { value, text } = documentIn(body, kinds);
  const { objects, findings } = readDocument(value, '', kinds);
  const [object] = objects;
  const refusals = findings.filter(
    ({ code }) => object === undefined || (code !== 'NotYetActive' && code !== 'AmbiguousYaml'),
  );
  if (refusals.length > 0) throw new Refusal(400, refusals.map(({ message }) => message).join('\n'));
  if (object === undefined || objects.length > 1)
    throw new Refusal(400, 'the body is a list; send one object in each request');
  const { namespace = '' } = query;
  if (namespace === '' || object.namespace === '' || namespace === object.namespace) return { object, document: text };
  const written = isMapping(value) && (isMapping(value['metadata']) ? value['metadata'] : value)['namespace'];
  if (typeof written === 'string' && written !== '') {
    throw new Refusal(400, `the object has the namespace ${written}, and the request ${namespace}; remove one of them`);
  }
  return readSubmittedObject({ body: writeYaml(storedForm({ ...object, namespace }, kinds)), query: {} }, kinds);
}

/** Validates and stores an object. As in a cluster, an update may keep errors that the object had before. */
export async function save(submitted: SubmittedObject, { store, folder, compiling }: ObjectDeps): Promise<void> {
  const known = store.get(keyOf(submitted.object));
  if (known !== undefined && compiling.kinds.get(known.kind)?.generated === true) editable([known]);
  const { object, document } = known === undefined ? submitted : asUpdateOf(known, submitted, compiling.kinds);
  const title = `${object.kind} ${object.name}`;
  const placeholder = placeholderIn(object.spec) ?? placeholderIn(object.annotations);
  if (placeholder !== null) {
    throw new Refusal(
      400,
      `${title}: ${placeholder}: no stored secret belongs to this placeholder; send the value itself`,
    );
  }
  const found = newFindings(errorsOf(object, compiling), known === undefined ? [] : errorsOf(known, compiling));
  // Easegress ignores misspelt fields, and its own examples have some. As in a new file, they only get a warning.
  const errors = known === undefined && object.imported ? found.filter(({ severity }) => severity === 'error') : found;
  if (errors.length > 0) {
    const lines = errors.map((one) => `${title}: ${findingText(aboutRefusedEdit(one))}`);
    throw new Refusal(400, lines.join('\n'));
  }
  await folder.put(object, document);
}

/** A manifest stays a manifest, because Easegress's form has weaker defaults, such as unverified certificates. */
function asUpdateOf(known: RawObject, submitted: SubmittedObject, kinds: Kinds): SubmittedObject {
  const changesForm = submitted.object.imported && !known.imported;
  if (!changesForm && placeholderIn([submitted.object.spec, submitted.object.annotations]) === null) return submitted;
  const kept = changesForm ? { imported: false, annotations: known.annotations, createdAt: known.createdAt } : {};
  return readSubmittedObject(
    {
      body: writeYaml(storedForm({ ...withStoredSecrets(submitted.object, known, kinds), ...kept }, kinds)),
      query: {},
    },
    kinds,
  );
}

/** Easegress's short names, which are too short for CRDs that share a cluster with others. */
const egctlAliases: Readonly<Record<string, readonly string[]>> = {
  HTTPServer: ['hs'],
  Pipeline: ['pl'],
  MQTTProxy: ['mqtt', 'mp'],
  ServiceRegistry: ['sr'],
  AutoCertManager: ['acm'],
};

const grpcNames = ['grpcserver', 'grpcservers', 'grpc'];

export function aliasesOf({ kind, plural, shortNames }: ResourceKind): string[] {
  return [plural, ...(egctlAliases[kind] ?? []), ...shortNames];
}

/** The kind that a name, plural or short name stands for, in any letter case. */
export function kindNamed(typed: string, kinds: Kinds): string {
  const word = typed.toLowerCase();
  if (grpcNames.includes(word)) return 'HTTPServer';
  const found = kinds.all.find((one) => [one.kind.toLowerCase(), one.singular, ...aliasesOf(one)].includes(word));
  if (found !== undefined) return found.kind;
  const names = kinds.all.flatMap(({ kind, foreign }) => (foreign ? [] : kind));
  const near = nearest(typed, names);
  throw new Refusal(
    404,
    `there is no kind ${typed}; ${near === null ? `use one of ${names.join(', ')}` : `did you mean ${near}?`}`,
  );
}

/** Parses a boolean as Go does. */
export function isTrue(text = ''): boolean {
  return /^(?:1|t|true)$/i.test(text.trim());
}
