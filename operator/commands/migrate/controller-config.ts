// Finds the ConfigMap of the ingress-nginx controller and what its TCP and UDP services refer to, in files or in the cluster.

import { z } from 'zod';
import type { StreamProtocol } from '#operator/dialects/ingress/compile/stream-ports.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { troubleOf } from '#operator/kubernetes/watch/trouble.ts';
import type { Annotations } from '#operator/dialects/ingress/nginx/annotations/keys.ts';
import { memberOf } from '#proxy/common/primitives/mapping.ts';
import type { CommandArguments } from '../input/arguments.ts';
import { readRepository } from '../input/read-files.ts';
import { openClientOrExplain } from '../input/read-input.ts';
import type { Terminal } from '../terminal.ts';

export type ControllerConfig = { readonly streams: readonly StreamConfig[] } & (
  | { readonly title: string; readonly data: Annotations }
  | { readonly problem: string }
);

/** A ConfigMap with TCP or UDP services. */
export interface StreamConfig {
  readonly protocol: StreamProtocol;
  readonly title: string;
  readonly data: Annotations;
}

const texts = z
  .record(
    z.string(),
    z.coerce
      .string()
      .nullable()
      .transform((text) => text ?? ''),
  )
  .nullish();
const configMap = z.object({
  metadata: z.object({ namespace: z.string(), name: z.string(), labels: texts }),
  data: texts,
});
type ConfigMap = z.infer<typeof configMap>;

const nameLabel = 'app.kubernetes.io/name';
const chartNames = ['ingress-nginx', 'rke2-ingress-nginx'];

/** `wanted`: `namespace/name`, or `` to guess. `true` also accepts the only ConfigMap in the files. */
export async function findControllerConfig(
  asked: CommandArguments,
  terminal: Terminal,
  wanted: string,
): Promise<ControllerConfig> {
  const named = wanted.includes('/');
  const all = asked.cluster ? await inCluster(asked, terminal, named ? wanted : '') : await inFiles(asked, terminal);
  if (typeof all === 'string') return { problem: `the ConfigMap of ingress-nginx cannot be read: ${all}`, streams: [] };
  const streams = streamConfigs(asked.cluster ? [...all, ...(await staticServices(asked, terminal))] : all);
  const isOnly = wanted === 'true' && !asked.cluster && all.length === 1;
  const found = all.filter((one) => (named ? titleOf(one) === wanted : isOnly || isOfController(one)));
  const [one, another] = found;
  if (one === undefined) return { problem: `no ConfigMap ${named ? wanted : 'of ingress-nginx'} was found`, streams };
  if (another !== undefined)
    return { problem: `ingress-nginx has several ConfigMaps (${found.map(titleOf).join(', ')})`, streams };
  return { title: titleOf(one), data: one.data ?? {}, streams };
}

/** The chart of ingress-nginx calls them `<release>-tcp`, and its guide `tcp-services`. */
function streamConfigs(all: readonly ConfigMap[]): StreamConfig[] {
  return (['tcp', 'udp'] as const).flatMap((protocol) => {
    const one = all.find(
      ({ metadata: { name }, data }) =>
        new RegExp(`(nginx-${protocol}|${protocol}-services)$`).test(name) && Object.keys(data ?? {}).length > 0,
    );
    return one === undefined ? [] : [{ protocol, title: titleOf(one), data: one.data ?? {} }];
  });
}

/** The `type` of each of these Services, by `namespace/name`. A Service that cannot be read has no entry. */
export async function serviceTypes(
  titles: readonly string[],
  asked: CommandArguments,
  terminal: Terminal,
): Promise<Map<string, unknown>> {
  const types = new Map<string, unknown>();
  if (titles.length === 0) return types;
  if (!asked.cluster) {
    for (const event of (await readRepository(asked, terminal)).events)
      if (event.type === 'upsert' && event.object.kind === 'Service')
        types.set(`${event.object.namespace}/${event.object.name}`, event.object.spec['type']);
    return types;
  }
  using client = await openClientOrExplain(asked, terminal);
  for (const title of new Set(titles)) {
    const path = `/api/v1/namespaces/${title.replace('/', '/services/')}`;
    const service = await client.request({ path }).catch(() => null);
    if (service !== null) types.set(title, memberOf(memberOf(service, 'spec'), 'type'));
  }
  return types;
}

/** Finds `tcp-services` and `udp-services` by name, because ConfigMaps that no chart created have no labels. */
async function staticServices(asked: CommandArguments, terminal: Terminal): Promise<ConfigMap[]> {
  using client = await openClientOrExplain(asked, terminal);
  const lists = ['tcp', 'udp'].map((protocol) =>
    list(client, { fieldSelector: `metadata.name=${protocol}-services` }).catch(() => []),
  );
  return (await Promise.all(lists)).flat();
}

async function list(client: ApiClient, query: Readonly<Record<string, string>>): Promise<ConfigMap[]> {
  return z.object({ items: z.array(configMap) }).parse(await client.request({ path: '/api/v1/configmaps', query }))
    .items;
}

function titleOf({ metadata }: ConfigMap): string {
  return `${metadata.namespace}/${metadata.name}`;
}

/** The chart gives the same labels to its ConfigMaps for headers and for TCP services. */
function isOfController({ metadata: { name, labels } }: ConfigMap): boolean {
  if (/(ingress-nginx-controller|^nginx-configuration)$/.test(name)) return true;
  return chartNames.includes(labels?.[nameLabel] ?? '') && name.endsWith('-controller');
}

/** The ConfigMaps in the files, or an error message if the files cannot be read. */
async function inFiles(asked: CommandArguments, terminal: Terminal): Promise<ConfigMap[] | string> {
  const { events } = await readRepository(asked, terminal);
  const found = events.flatMap((event) => {
    if (event.type !== 'upsert' || event.object.kind !== 'ConfigMap') return [];
    return configMap.safeParse({ metadata: event.object, data: event.object.spec['data'] }).data ?? [];
  });
  const faults = events
    .flatMap((event) => (event.type === 'diagnostics' ? event.diagnostics : []))
    .filter(({ object }) => object.kind !== 'Ingress');
  return found.length > 0 ? found : (faults.find(({ severity }) => severity === 'error')?.message ?? []);
}

async function inCluster(asked: CommandArguments, terminal: Terminal, title: string): Promise<ConfigMap[] | string> {
  using client = await openClientOrExplain(asked, terminal);
  const [namespace = '', name] = title.split('/');
  try {
    if (name !== undefined)
      return [configMap.parse(await client.request({ path: `/api/v1/namespaces/${namespace}/configmaps/${name}` }))];
    return await list(client, { labelSelector: `${nameLabel} in (${chartNames.join(',')})` });
  } catch (error) {
    return troubleOf(error).message;
  }
}
