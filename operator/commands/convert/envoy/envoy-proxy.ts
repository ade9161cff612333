// Converts an EnvoyProxy. The settings of its Service are carried over. Any other field closes the Gateway, unless a list
// below says that the field is harmless or protects nothing.
//
// A Gateway can set the annotations and labels of its Service itself. Any other restriction needs a fleet, whose class
// only exists once the chart has the printed values. So the Gateway is never published without its restriction.

import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { listOf, type Mapping, mappingOf, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import type { Field } from './field.ts';
import { envoyGroup, type Exposure, type Report } from './plan.ts';
import { type Converted, convertSections, type Part, plain, type Section } from './sections.ts';

const proxyKind = `EnvoyProxy.${envoyGroup}`;
/** The most annotations, and the most labels, that all versions of the Gateway API allow in `spec.infrastructure`. */
const maxMarks = 8;

const inKubernetes = (...paths: string[]): string[] => paths.map((path) => `provider.kubernetes.${path}`);
const inWorkload = (...paths: string[]): string[] =>
  paths.flatMap((path) => inKubernetes(`envoyDeployment.${path}`, `envoyDaemonSet.${path}`));

/** Fields that no client or backend can notice. */
const harmless = [
  ...'logging concurrency mergeBackends'.split(' '),
  // These only take effect through policies, which are judged themselves.
  ...'lua luaValidation dynamicModules geoIP'.split(' '),
  ...inKubernetes('envoyPDB', 'useListenerPortAsContainerPort'),
  ...inWorkload('name', 'strategy', 'pod.securityContext', 'pod.imagePullSecrets', 'pod.priorityClassName'),
  ...inWorkload('container.image', 'container.imageRepository', 'container.resources', 'container.securityContext'),
];

const shutdownRemedy = 'set `proxy.graceSeconds` and `proxy.deadlineSeconds` in the chart';

/** Fields that are reported, but protect nothing. */
const reported: readonly (readonly [paths: readonly string[], reason: string])[] = [
  [['telemetry'], "set up logs, metrics and traces in the chart's values"],
  [['shutdown'], shutdownRemedy],
  [['ipFamily'], "the new Service has the IP families of the chart's values"],
  [['routingType'], 'requests go to the Pods of a Service, not to its cluster IP'],
  [['mergeGateways'], 'each Gateway gets its own address'],
  [
    [
      ...inKubernetes('envoyHpa', 'envoyServiceAccount'),
      ...inWorkload(
        'replicas',
        'container.env',
        'container.volumeMounts',
        'pod.volumes',
        'pod.labels',
        'pod.annotations',
      ),
      ...inWorkload('pod.affinity', 'pod.tolerations', 'pod.nodeSelector', 'pod.topologySpreadConstraints'),
      ...inWorkload('patch.value.spec.template.spec.affinity'),
    ],
    "configure the Pods under `proxy` in the chart, and adapt the NetworkPolicies that select Envoy's Pods",
  ],
];

/** The parts of a workload's patch that cannot add a sidecar, or change Envoy's arguments. */
const harmlessPatch =
  /\.patch\.(?:type|value\.spec\.(?:minReadySeconds|revisionHistoryLimit|template\.spec\.(?:priorityClassName|terminationGracePeriodSeconds|containers\[\d+\]\.(?:name|resources|securityContext|\w+Probe))))\b/;

const sections: readonly Section[] = [
  { path: 'provider.kubernetes.envoyService', protects: true, convert: service },
  { path: '', protects: true, convert: judgeOtherFields },
];

export function convertProxies(objects: readonly RawObject[]): Converted[] {
  return objects
    .filter(({ kind }) => kind === proxyKind)
    .map((object) => convertSections(object, sections, { objects, losesAddresses: false }));
}

/** A field that this function does not mention stays refused, which closes the Gateway. */
function judgeOtherFields(spec: Field): Part {
  spec.at('mergeType').accept('Replace', 'StrategicMerge', 'JSONMerge');
  for (const path of harmless) spec.at(path).ignore();
  for (const [paths, reason] of reported) for (const path of paths) spec.at(path).skip(reason);
  spec
    .at('preserveRouteOrder')
    .refuse('the most specific match wins, so a protected rule may lose its requests to a later rule');
  const defaults = {
    'provider.type': 'Kubernetes',
    routingType: 'Endpoint',
    mergeGateways: false,
    preserveRouteOrder: false,
  };
  for (const [path, value] of Object.entries(defaults)) if (spec.at(path).value === value) spec.at(path).ignore();
  for (const leaf of inWorkload('patch').flatMap((path) => spec.at(path).leaves()))
    if (harmlessPatch.test(leaf.path)) leaf.ignore();
  const containers = inWorkload('patch.value.spec.template.spec.containers').flatMap((path) => spec.at(path).items());
  for (const hook of containers.map((container) => container.at('lifecycle.preStop')))
    if (onlySleeps(hook)) hook.skip(shutdownRemedy);
  // An empty mapping or list configures nothing.
  const parents = [
    'provider.kubernetes',
    ...inKubernetes('envoyDeployment', 'envoyDaemonSet'),
    ...inWorkload('pod', 'container', 'initContainers'),
  ];
  for (const path of [...parents, 'extraArgs', 'backendTLS']) spec.at(path).accept({}, []);
  return {};
}

/** Whether a hook of a container is Kubernetes' own `sleep`, or runs that command and nothing else. */
function onlySleeps(hook: Field): boolean {
  const sleeps = /^(?:(?:\/usr)?(?:\/bin\/)?(?:ba)?sh -c )?(?:\/usr)?(?:\/bin\/)?sleep [\d.]+s?$/;
  return hook
    .leaves()
    .every(({ path, value }) => path.endsWith('.sleep.seconds') || sleeps.test(listOf(value).join(' ')));
}

function service(field: Field): Part {
  field.accept({});
  for (const name of ['name', 'allocateLoadBalancerNodePorts']) field.at(name).skip('the Gateway gets a new Service');
  const patch = field.at('patch.value');
  if (patch.leaves().every(({ path }) => /\.value\.spec\.(?:ports|ipFamil|trafficDistribution)/.test(path)))
    field.at('patch').skip('the Gateway gets a new Service');
  const texts = (name: string): Mapping | undefined => {
    const members = field.at(name).accept({}) ? [] : Object.keys(mappingOf(field.at(name).value));
    const values = field.at(name).members();
    return members.length === 0 ? undefined : Object.fromEntries(members.map((key, at) => [key, values[at]?.text()]));
  };
  const settings = {
    type: field.at('type').choice({ LoadBalancer: undefined, NodePort: 'NodePort', ClusterIP: 'ClusterIP' }),
    loadBalancerClass: field.at('loadBalancerClass').text(),
    loadBalancerSourceRanges: field.at('loadBalancerSourceRanges').list(),
    externalTrafficPolicy: field.at('externalTrafficPolicy').choice({ Local: undefined, Cluster: 'Cluster' }),
    annotations: texts('annotations'),
    labels: texts('labels'),
  };
  return { service: plain(settings), address: field.at('loadBalancerIP').text() };
}

interface ProxyContext {
  readonly objects: readonly RawObject[];
  readonly proxies: readonly Converted[];
  readonly report: Report;
}

export function exposureOf(gateway: RawObject, context: ProxyContext): Exposure {
  const used = proxiesOf(gateway, context);
  const parts = used.flatMap((proxy) => proxy?.parts ?? []);
  const services = parts.map((part) => part.service ?? {});
  const { externalTrafficPolicy, annotations: _a, labels: _l, ...restrictions } = merged(services);
  const [annotations, labels] = ['annotations', 'labels'].map((name) => merged(services.map((one) => one[name])));
  const marks = Object.fromEntries(Object.entries({ annotations, labels }).filter(([, texts]) => sizeOf(texts) > 0));
  const own = mappingOf(gateway.spec['infrastructure']);
  const hasRoom = Object.entries(marks).every(([name, texts]) => sizeOf(merged([texts, own[name]])) <= maxMarks);
  const common = {
    address: parts.findLast(({ address }) => address !== undefined)?.address,
    keepsAddresses: externalTrafficPolicy === undefined,
    isClosed: used.some((proxy) => proxy?.isClosed ?? true),
  };
  const proxy = used.at(-1);
  if (proxy === undefined || (sizeOf(restrictions) === 0 && hasRoom)) return { ...common, marks };
  const fleet = { name: fleetName(proxy, context.proxies), service: { ...restrictions, ...marks } };
  return { ...common, marks: {}, fleet };
}

/** The EnvoyProxies that apply to a Gateway, the weakest first. Undefined stands for one that is not in the input. */
function proxiesOf(gateway: RawObject, { objects, proxies, report }: ProxyContext): (Converted | undefined)[] {
  const gatewayClass = objects.find(
    (one) => keyOf(one) === `GatewayClass//${textOf(gateway.spec['gatewayClassName'])}`,
  );
  const named = (reference: unknown): (Converted | undefined)[] => {
    const { kind, name, namespace = gateway.namespace } = mappingOf(reference);
    if (kind !== 'EnvoyProxy') return [];
    const found = proxies.find(({ object }) => object.name === name && object.namespace === namespace);
    const title = `EnvoyProxy ${textOf(namespace)}/${textOf(name)}`;
    if (found === undefined)
      report(
        'error',
        gateway,
        `${title} is not in the input and may restrict access, so the Gateway is closed; add it`,
      );
    return [found];
  };
  const own = named(memberOf(gateway.spec['infrastructure'], 'parametersRef'));
  if (own.length > 0 && (own[0]?.object.spec['mergeType'] ?? 'Replace') === 'Replace') return own;
  if (gatewayClass !== undefined) return [...named(gatewayClass.spec['parametersRef']), ...own];
  const isNamed = ({ object }: Converted): boolean =>
    objects.some(({ spec }) =>
      [spec, spec['infrastructure']].some((part) => memberOf(memberOf(part, 'parametersRef'), 'name') === object.name),
    );
  const stray = proxies.find((proxy) => proxy.protects && !isNamed(proxy));
  if (stray === undefined) return own;
  const text = `its GatewayClass is not in the input and may name EnvoyProxy ${stray.object.name}, so the Gateway is closed; add the class`;
  report('error', gateway, text);
  return [undefined, ...own];
}

/** The chart allows 30 characters. */
function fleetName(proxy: Converted, all: readonly Converted[]): string {
  const nameOf = ({ object }: Converted): string =>
    object.name
      .replaceAll('.', '-')
      .replace(/^(?=\d)/, 'n')
      .slice(0, 26)
      .replace(/-+$/, '');
  const earlier = all.slice(0, all.indexOf(proxy)).filter((other) => nameOf(other) === nameOf(proxy)).length;
  const isTaken = earlier > 0 || nameOf(proxy) === 'separate';
  return isTaken ? `${nameOf(proxy)}-${earlier + 1}` : nameOf(proxy);
}

function merged(mappings: readonly unknown[]): Mapping {
  return Object.fromEntries(mappings.flatMap((one) => Object.entries(mappingOf(one))));
}

function sizeOf(mapping: unknown): number {
  return Object.keys(mappingOf(mapping)).length;
}
