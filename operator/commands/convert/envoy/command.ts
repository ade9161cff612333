// `easegress convert envoy-gateway`: prints the objects or chart values that replace Envoy Gateway's policies and Backends,
// and names on standard error each field that is not carried over. Messages name fields, but not their values.

import { isDeepStrictEqual } from 'node:util';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { writeYaml } from '#operator/resources/yaml/yaml.ts';
import { type Mapping, mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { counted } from '#proxy/common/primitives/text/wording.ts';
import { offFlag } from '#proxy/common/process/flags.ts';
import { type CommandArguments, commandFields, readArguments } from '../../input/arguments.ts';
import { type Input, readInput } from '../../input/read-input.ts';
import { lines, placeOf, printed, reportUnread } from '../../print.ts';
import type { Terminal } from '../../terminal.ts';
import { backendTrafficSections } from './backend-traffic.ts';
import { backendSections } from './backend.ts';
import { losesAddresses, withTrust } from './client-address.ts';
import { clientTrafficSections } from './client-traffic.ts';
import { convertProxies, exposureOf } from './envoy-proxy.ts';
import type { Field } from './field.ts';
import { hasOurClass } from './gateway.ts';
import { ObjectWriter } from './objects.ts';
import { apiKindOf, envoyGroup, type Exposure, type Plan, type Report } from './plan.ts';
import { routeFilterSections } from './route-filter.ts';
import { type Converted, convertSections, type Part, plain, type Section } from './sections.ts';
import { securitySections } from './security.ts';
import { attachmentsOf, olderRival } from './targets.ts';

export const envoyFields = {
  values: offFlag.describe('for envoy-gateway: print the values of the chart instead of objects'),
};

/** Extensions and patches cannot be converted. They may restrict access, so the converted routes respond with 503. */
const extensionSections: readonly Section[] = [{ path: '', protects: true, convert: refuseExtensions }];

/** What can take the place of each kind of extension. */
const extensionRemedies = {
  lua: 'no filter runs Lua; a Rewriter can refuse requests, as by their user agent, and ErrorPages can replace responses',
  wasm: 'load the module with a WasmHost, or use ErrorPages if it renders error pages',
};

function refuseExtensions(spec: Field): Part {
  for (const [name, remedy] of Object.entries(extensionRemedies)) spec.at(name).refuse(remedy);
  return {};
}

export async function convertEnvoyGateway(argv: readonly string[], terminal: Terminal): Promise<number> {
  const asked = readArguments({ ...envoyFields, ...commandFields }, argv, terminal);
  const input = await readInput(withEnvoyKinds(asked), terminal);
  const unread = reportUnread(input, terminal);
  const messages = new Set(skippedPolicies(input));
  let hasErrors = unread > 0 || messages.size > 0;
  const report: Report = (severity, object, text) => {
    hasErrors ||= severity === 'error';
    messages.add(`${severity}: ${placeOf({ ...object, kind: apiKindOf(object) }, object.location)}: ${text}`);
  };
  const byKind = convertAll(input.objects);
  const all = Object.values(byKind).flat();
  for (const converted of all) reportFields(converted, report);
  if (input.skipped?.some(({ reason }) => reason === 'kustomization')) {
    // The generated filters identify routes by namespace and name. If a kustomization changes the namespace, they protect nothing.
    for (const { object } of all.filter((one) => one.object.namespace === 'default' && one.object.location !== ''))
      report(
        'error',
        object,
        'a kustomization may give it another namespace; render the folder with -k, or read the cluster',
      );
  }
  const plan = planOf(input, byKind, report);
  const items = new ObjectWriter(plan).write();
  const values = chartValues(byKind.policies, items, plan);
  const format = asked.settings.output === 'json' ? 'json' : 'text';
  if (asked.settings.values) terminal.out(printed(format, values, () => writeYaml(values)));
  else
    terminal.out(printed(format, { apiVersion: 'v1', kind: 'List', items }, () => items.map(writeYaml).join('---\n')));
  if (asked.settings.namespace.length > 0)
    messages.add('warning: the policies of routes in other namespaces were not read; do not delete them');
  if (all.length === 0) messages.add('error: there is no policy or Backend of Envoy Gateway to convert');
  const failed = hasErrors || all.length === 0;
  terminal.err(lines([...messages, ...(all.length === 0 ? [] : summary(all, asked.settings.values))]));
  return failed ? 1 : 0;
}

function withEnvoyKinds(asked: CommandArguments): CommandArguments {
  const adopt: CommandArguments['adopt'] = (flags, place) => {
    const adopted = asked.adopt([...flags, '--gateway-api=true'], place);
    return { ...adopted, compiler: { ...adopted.compiler, convertsPolicies: true } };
  };
  return { ...asked, adopt };
}

/** Returns an error for each skipped template or patch that contains a policy. Nothing else would report the lost policy. */
function skippedPolicies({ skipped = [] }: Input): string[] {
  return skipped
    .filter(
      ({ content }) =>
        content.includes(`${envoyGroup}/`) &&
        /kind"?: *"?(?:Security|\w+Traffic|EnvoyExtension|EnvoyPatch)Policy/.test(content),
    )
    .map(
      ({ file }) =>
        `error: ${file}: a policy in it was skipped, so its routes are not protected; render the file first, or read the cluster`,
    );
}

function convertAll(
  objects: readonly RawObject[],
): Record<'policies' | 'backends' | 'proxies' | 'routeFilters', Converted[]> {
  const convert = (kind: string, sections: readonly Section[], lost = false): Converted[] =>
    objects
      .filter((object) => object.kind === `${kind}.${envoyGroup}`)
      .map((object) => convertSections(object, sections, { objects, losesAddresses: lost }));
  const client = convert('ClientTrafficPolicy', clientTrafficSections);
  const lost = client.some(({ spec }) => losesAddresses(spec));
  const policies = [
    ...client,
    ...convert('SecurityPolicy', securitySections, lost),
    ...convert('EnvoyExtensionPolicy', extensionSections),
    ...convert('EnvoyPatchPolicy', extensionSections),
    ...convert('BackendTrafficPolicy', backendTrafficSections, lost),
  ];
  return {
    policies,
    backends: convert('Backend', backendSections),
    proxies: convertProxies(objects),
    routeFilters: convert('HTTPRouteFilter', routeFilterSections),
  };
}

function reportFields({ object, spec, parts, isClosed }: Converted, report: Report): void {
  const lost = spec.leaves().filter(({ outcome }) => outcome.state === 'skipped' || outcome.state === 'refused');
  for (const [reason, fields] of Map.groupBy(lost, ({ outcome }) => outcome.reason))
    report('warning', object, `not carried over: ${fields.map(({ path }) => path).join(', ')}: ${reason}`);
  for (const { difference } of parts) if (difference !== undefined) report('warning', object, difference);
  if (isClosed)
    report(
      'error',
      object,
      'its requests get 503; add filters for what is missing, and then remove the filter `closed`',
    );
}

function planOf(
  { objects, className }: Input,
  { policies, backends, proxies, routeFilters }: ReturnType<typeof convertAll>,
  report: Report,
): Plan {
  const all = policies.flatMap((policy) => {
    const { object, protects } = policy;
    const found = attachmentsOf(policy, objects);
    if (found.length === 0)
      report(protects ? 'error' : 'warning', object, 'none of its targets is in the input, so nothing replaces it');
    else if (object.spec['targetSelectors'] !== undefined)
      report(
        'warning',
        object,
        `its selectors become the ${counted(found.length, 'target')} in the input; no other object is covered`,
      );
    return found;
  });
  const overridden = all.filter((one) => olderRival(one, all) !== undefined);
  for (const { policy, target } of overridden)
    report(
      'warning',
      policy.object,
      `it is left out for ${target.kind} ${target.name}, where an older policy overrides it`,
    );
  const attachments = all.filter((one) => !overridden.includes(one));
  const gateways = objects.filter((gateway) => {
    if (gateway.kind !== 'Gateway') return false;
    const name = textOf(gateway.spec['gatewayClassName']);
    const controller = objects.find((one) => keyOf(one) === `GatewayClass//${name}`)?.spec['controllerName'];
    // If the GatewayClass is not in the input, its name is the only hint. A Gateway that a policy targets is always converted.
    const isEnvoy = controller === undefined ? /envoy|^eg$/.test(name) : textOf(controller).startsWith(envoyGroup);
    const isMeant = isEnvoy || hasOurClass(gateway, className) || all.some(({ found }) => found === gateway);
    if (!isMeant)
      report('warning', gateway, `it is left unchanged, because its class ${name} does not seem to be Envoy Gateway's`);
    return isMeant;
  });
  const exposures = new Map(
    gateways.map((one) => [
      one,
      withTrust(exposureOf(one, { objects, proxies, report }), one, { attachments, className, report }),
    ]),
  );
  return { objects, gateways, exposures, className, attachments, overridden, backends, routeFilters, report };
}

/** The chart's settings apply to all Gateways, so the first policy that has a setting decides it. */
function chartValues(policies: readonly Converted[], items: readonly Mapping[], { exposures, report }: Plan): Mapping {
  const collect = (settingsOf: (part: Part) => unknown): Mapping => {
    const settings: Record<string, unknown> = {};
    for (const { object, parts } of policies) {
      for (const [name, value] of parts.flatMap((part) => Object.entries(plain(mappingOf(settingsOf(part)))))) {
        settings[name] ??= value;
        const isUsed = isDeepStrictEqual(settings[name], value);
        report(
          isUsed ? 'warning' : 'error',
          object,
          `the chart's \`${name}\` applies to all Gateways${isUsed ? '' : ', and another policy needs a different value'}`,
        );
      }
    }
    return settings;
  };
  const { tls, ...others } = collect((part) => ({ ...part.port, limits: undefined }));
  // Several sections set limits, so the first policy decides each limit separately, not `limits` as a whole.
  const limits = collect((part) => part.port?.['limits']);
  const port = Object.keys(limits).length === 0 ? others : { ...others, limits };
  const ports = [
    { name: 'http', port: 80, ...port },
    { name: 'https', port: 443, https: true, ...port, tls },
  ];
  return plain({
    gatewayAPI: { enabled: true, separate: { enabled: true }, ...serviceValues([...exposures.values()]) },
    references: JSON.stringify(items).includes('"configMapKeyRef"') ? { configMaps: true } : undefined,
    proxy: { ...collect((part) => part.proxy), ...((tls !== undefined || Object.keys(port).length > 0) && { ports }) },
  });
}

function serviceValues(exposures: readonly Exposure[]): Mapping {
  const fleets = new Map(exposures.flatMap(({ fleet }) => (fleet === undefined ? [] : [[fleet.name, fleet] as const])));
  const addresses = new Set(exposures.flatMap(({ address }) => address ?? []));
  const keepsAddresses = exposures.some((one) => one.keepsAddresses);
  return {
    service: exposures.length === 0 ? undefined : { externalTrafficPolicy: keepsAddresses ? 'Local' : 'Cluster' },
    fleets: fleets.size === 0 ? undefined : [...fleets.values()],
    addresses: addresses.size === 0 ? undefined : [...addresses],
  };
}

function summary(all: readonly Converted[], printsValues: boolean): string[] {
  const leaves = all.flatMap(({ spec }) => spec.leaves());
  const tuning = new Set(leaves.filter(({ outcome }) => outcome.state === 'tuning').map(({ path }) => path));
  const fields = leaves.filter(({ outcome }) => outcome.state !== 'harmless' && outcome.state !== 'tuning');
  const carried = fields.filter(({ outcome }) => outcome.state === 'carried').length;
  return [
    ...(tuning.size === 0 ? [] : [`note: these fields only tune Envoy, and are left out: ${[...tuning].join(', ')}`]),
    ...(printsValues
      ? []
      : [
          'note: before you apply these objects, give the chart the values that --values prints',
          'note: some defaults differ, such as timeouts and balancing; `easegress docs envoy-gateway` lists them',
        ]),
    `carried over ${carried} of ${counted(fields.length, 'field')} in ${counted(all.length, 'object')}`,
  ];
}
