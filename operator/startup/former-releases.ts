// Warns if a removed release has left its state in this namespace. The names of stored objects begin with the name of
// their release, so a release with another name starts with fresh quotas, holders of hosts and certificates. The chart's
// notes say the same, but Flux and Argo CD show no notes.

import { mappingsIn, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { backupLabel } from '#operator/kubernetes/backup-label.ts';
import { type ApiClient, metadataListType } from '#operator/kubernetes/client/client.ts';

export async function warnOfFormerReleases(
  { release, podNamespace }: { readonly release: string; readonly podNamespace: string },
  client: Pick<ApiClient, 'request'>,
  log: Pick<Log, 'warn' | 'debug'>,
): Promise<void> {
  const names = async (plural: string, labelSelector: string): Promise<string[]> => {
    const path = `/api/v1/namespaces/${encodeURIComponent(podNamespace)}/${plural}`;
    const list = await client.request({ path, query: { labelSelector }, accept: metadataListType });
    return mappingsIn(memberOf(list, 'items')).map((item) => textOf(memberOf(item['metadata'], 'name')));
  };
  try {
    // Every release has the Secret `<release>-ca`. A release with a mesh also has `<release>-mesh-ca`.
    const prefixes = (await names('secrets', backupLabel)).flatMap((name) => /^(.+)-ca$/.exec(name)?.[1] ?? []);
    const others = prefixes.filter((name) => name !== release && !prefixes.some((each) => name === `${each}-mesh`));
    const installed = others.length === 0 ? [] : await names('services', 'app.kubernetes.io/component=operator');
    for (const name of others.filter((each) => !installed.includes(`${each}-operator`))) {
      const remedy = `to use that state instead of the state of ${release}, set \`fullnameOverride: ${name}\` in the chart; otherwise delete Secret ${name}-ca to end this warning`;
      log.warn({ name, remedy }, 'another release has left state, such as totals and certificates, that is not used');
    }
  } catch (error) {
    // Users' own roles may forbid these lists, and the operator needs them for nothing else.
    log.debug({ err: error }, 'cannot look for the state of former releases');
  }
}
