// Reads the document of `--openapi`, prints its warnings, and returns the routes, pipelines and ConfigMap that serve it.

import path from 'node:path';
import { type Api, type ApiOptions, readApi } from '#operator/features/openapi/compile/read-api.ts';
import { writeYaml } from '#operator/resources/yaml/yaml.ts';
import { type Mapping, mappingOf, memberOf } from '#proxy/common/primitives/mapping.ts';
import { quoted } from '#proxy/common/primitives/text/wording.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { lines } from '../print.ts';
import type { Site } from '../serve/site.ts';
import type { Terminal } from '../terminal.ts';
import { type ApiSite, apiSiteOf } from './api-site.ts';
import { pruned } from './prune.ts';
import { type ApiFile, readApiFile } from './read-file.ts';

export interface ServedApi extends ApiSite {
  readonly name: string;
  /** The ConfigMap with the document, if the manifests are printed or the document had to be converted. */
  readonly objects: readonly Mapping[];
}

/** `kubectl apply` keeps a copy of each object in an annotation, which may have 256 KiB. */
const maxAppliedBytes = 200_000;
const maxConfigMapBytes = 1_000_000;

export async function servedApi(file: string, site: Site, terminal: Terminal): Promise<ServedApi> {
  const {
    mounts,
    basePath,
    skipUnsupportedPatterns,
    multiSegmentParameters,
    skipFormats,
    print,
    apiName: name = 'api',
  } = site;
  if (!mounts.some((mount) => mount.prefix === '' && 'urls' in mount))
    throw new SettingsError(
      'name the server of the API without a /PATH, as in --to localhost:3000; --base-path moves the API',
    );
  const options = {
    ...(basePath !== undefined && { basePath }),
    ...(multiSegmentParameters !== undefined && { multiSegmentParameters }),
    ...(skipFormats !== undefined && { skipFormats: skipFormats.includes('all') || skipFormats }),
    ...(skipUnsupportedPatterns && { skipUnsupportedPatterns }),
  };
  const api = await readApiFile(file, options, print ? () => terminal.stdin() : undefined);
  checkServerSchemes(api, site);
  const warnings = api.document.warnings();
  const [url = ''] = mounts.flatMap((mount) => (mount.prefix === '' && 'urls' in mount ? mount.urls : []));
  const own = new URL(url).pathname.replace(/\/$/, '');
  if (own !== '' && api.rules.operations[0]?.paths[0]?.startsWith(`${own}/`) === true)
    warnings.push(`the server would get ${own} twice; leave it out of --to, or set --base-path /`);
  const source = documentSource(api, { file, name, print, options });
  warnings.push(...source.warnings);
  const { forwardKey, passPaths = [], serverSchemes = [], strictTimes, validation } = site;
  const served = apiSiteOf(
    api,
    { name, forwardKey, passPaths, serverSchemes },
    {
      ...(validation === 'log' && { mode: validation }),
      ...(serverSchemes.length > 0 && { serverSchemes }),
      ...(strictTimes && { strictTimes }),
      ...options,
      document: { valueFrom: source.valueFrom },
    },
  );
  const howTo =
    print || served.notes.length === 0
      ? []
      : ['To do so, save the manifests with --print, and serve them with `easegress run`.'];
  terminal.err(
    lines([...warnings.map((text) => `warning: ${file}: ${text}`), ...served.notes, ...howTo, ...pathHints(api, site)]),
  );
  return { ...served, name, objects: source.objects };
}

interface DocumentUse {
  readonly file: string;
  /** The name of the API, and of its ConfigMap. */
  readonly name: string;
  readonly print: boolean;
  readonly options: ApiOptions;
}

/** Where the filter gets the document: from its file if possible, so that the gateway follows changes, or from a ConfigMap. */
function documentSource(
  api: ApiFile,
  { file, name, print, options }: DocumentUse,
): { readonly valueFrom: Mapping; readonly objects: Mapping[]; readonly warnings: string[] } {
  const fromFile = { valueFrom: { file: path.resolve(file) }, objects: [], warnings: [] };
  if (!print && !api.isConverted) return fromFile;
  const text = compactText(api, options);
  if (Buffer.byteLength(text) > maxConfigMapBytes && file !== '-' && !api.isConverted) {
    const warning = 'it is too large for a ConfigMap, so the manifests name the file; for a cluster, split it';
    return { ...fromFile, warnings: [warning] };
  }
  const warnings: string[] = [];
  if (!print) warnings.push('it had to be converted, so its changes only apply after a restart');
  else if (text.length > maxAppliedBytes)
    warnings.push('in a cluster, its ConfigMap needs `kubectl apply --server-side`');
  return {
    valueFrom: { configMapKeyRef: { name, key: 'openapi' } },
    objects: [{ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { openapi: text } }],
    warnings,
  };
}

/** The document without the parts that requests do not depend on. */
function compactText({ document }: Api, options: ApiOptions): string {
  const rules = pruned(document);
  const asYaml = writeYaml(rules);
  const text = asYaml.length > maxAppliedBytes ? JSON.stringify(rules) : asYaml;
  // Pruning can drop a `true` or `false` that a `$ref` uses as a schema. If that breaks the document, all of it is kept.
  return 'fault' in readApi(text, options) ? JSON.stringify(document.root) : text;
}

function checkServerSchemes({ document }: Api, { serverSchemes = [] }: Site): void {
  const known = Object.keys(mappingOf(memberOf(document.root['components'], 'securitySchemes')));
  const unknown = serverSchemes.find((scheme) => !known.includes(scheme));
  if (unknown !== undefined)
    throw new SettingsError(
      `--server-schemes: the document has no scheme ${quoted(unknown)}; it has ${known.map(quoted).join(', ') || 'none'}`,
    );
}

/** Hints at the flags for requests that the document does not describe, because frameworks often serve such paths. */
function pathHints({ rules }: Api, { passPaths }: Site): string[] {
  // FastAPI describes `{file_path:path}` as an ordinary parameter, so only its name suggests that it holds slashes.
  const names = new Set(
    rules.operations.flatMap(({ paths: [first = ''], multiSegment }) =>
      multiSegment === undefined ? (/\{(\w*path)\}$/i.exec(first)?.[1] ?? []) : [],
    ),
  );
  return [
    ...(passPaths === undefined
      ? ['Paths that the document lacks get 404. To pass some, add for example --pass-paths /docs,/openapi.json.']
      : []),
    ...(names.size === 0
      ? []
      : [`If path parameters can hold slashes, add --multi-segment-parameters ${[...names].join()}.`]),
  ];
}
