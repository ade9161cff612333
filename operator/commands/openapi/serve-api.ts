// Reads the document of `--openapi`, prints its warnings, and returns the routes, pipelines and ConfigMap that serve it.

import path from 'node:path';
import { readApi } from '#operator/features/openapi/compile/read-api.ts';
import { writeYaml } from '#operator/resources/yaml/yaml.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { lines } from '../print.ts';
import type { Site } from '../serve/site.ts';
import type { Terminal } from '../terminal.ts';
import { type ApiSite, apiSiteOf, readApiFile } from './api-site.ts';
import { pruned } from './prune.ts';

export interface ServedApi extends ApiSite {
  readonly name: string;
  /** The ConfigMap with the document, if the manifests are printed. */
  readonly objects: readonly Mapping[];
}

/** `kubectl apply` keeps a copy of each object in an annotation, which may have 256 KiB. */
const maxAppliedBytes = 200_000;
const maxConfigMapBytes = 1_000_000;

export async function servedApi(file: string, site: Site, terminal: Terminal): Promise<ServedApi> {
  const { mounts, basePath, skipUnsupportedPatterns, print, apiName: name = 'api' } = site;
  if (!mounts.some((mount) => mount.prefix === '' && 'urls' in mount))
    throw new SettingsError(
      'name the server of the API without a /PATH, as in --to localhost:3000; --base-path moves the API',
    );
  const options = {
    ...(basePath !== undefined && { basePath }),
    ...(skipUnsupportedPatterns && { skipUnsupportedPatterns }),
  };
  const api = await readApiFile(file, options, print ? () => terminal.stdin() : undefined);
  const warnings = api.document.warnings();
  const [url = ''] = mounts.flatMap((mount) => (mount.prefix === '' && 'urls' in mount ? mount.urls : []));
  const own = new URL(url).pathname.replace(/\/$/, '');
  if (own !== '' && api.rules.operations[0]?.paths[0]?.startsWith(`${own}/`) === true)
    warnings.push(`the server would get ${own} twice; leave it out of --to, or set --base-path /`);
  // A gateway that reads the file follows its changes.
  let valueFrom: Mapping = { file: path.resolve(file) };
  const objects: Mapping[] = [];
  if (print) {
    const rules = pruned(api.document);
    const asYaml = writeYaml(rules);
    const text = asYaml.length > maxAppliedBytes ? JSON.stringify(rules) : asYaml;
    // Pruning drops `true` and `false` where only a reference makes them schemas.
    const whole = 'fault' in readApi(text, options) ? JSON.stringify(api.document.root) : text;
    if (Buffer.byteLength(whole) > maxConfigMapBytes && file !== '-') {
      warnings.push('it is too large for a ConfigMap, so the manifests name the file; for a cluster, split it');
    } else {
      if (whole.length > maxAppliedBytes)
        warnings.push('in a cluster, its ConfigMap needs `kubectl apply --server-side`');
      valueFrom = { configMapKeyRef: { name, key: 'openapi' } };
      objects.push({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { openapi: whole } });
    }
  }
  const served = apiSiteOf(api, name, { ...options, document: { valueFrom } });
  const howTo =
    print || served.notes.length === 0
      ? []
      : ['To do so, save the manifests with --print, and serve them with `easegress run`.'];
  terminal.err(lines([...warnings.map((text) => `warning: ${file}: ${text}`), ...served.notes, ...howTo]));
  return { ...served, name, objects };
}
