// MQTT brokers, and the HTTP interface that publishes messages and ends sessions.

import { z } from 'zod';
import { mqttPortClaims } from '#operator/compile/engine/inputs.ts';
import { conditionsOf, type ConditionInput } from '#operator/control/status/conditions.ts';
import type { Described } from '#operator/control/status/object-status.ts';
import type { StatusChange, KindStatus } from '#operator/control/status/status.ts';
import type { AckState } from '#operator/fleet/publish/acks.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { brokerUnitName } from '#proxy/common/contract/units/broker-unit.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { sourcesIn } from '#proxy/common/primitives/schema/sourced-text.ts';
import { provide } from '#operator/compile/engine/graph.ts';
import { pathBackends } from '#operator/compile/hooks.ts';
import { precedenceText, precedenceOf } from '#operator/compile/routes/hosts.ts';
import { inGroup, offFlag } from '#proxy/common/process/flags.ts';
import { optionalAddress } from '#proxy/common/process/optional-address.ts';
import { mqttBackend, mqttProxyCell, mqttVolumeInput, oneProxyInput } from './compile/mqtt-proxy.ts';
import type { Extension, FlagFault, Settings } from '#operator/extension.ts';
import { readerOf, statusWriterOf } from '#operator/kubernetes/access.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { mqttProxySchema, mqttProxyKind, type MqttProxySpec } from './resources/mqtt-proxy.ts';
import { objectNamed, itemsOf, type NamedObject } from '#operator/resources/named-objects.ts';
import { readMqttProxy } from './resources/read-mqtt-proxy.ts';
import { configMapsIn, certificateReferences } from '#operator/resources/references.ts';

const mqttFields = inGroup('features', {
  mqtt: offFlag.describe("read the cluster's MQTTProxies; those in files are always read"),
  mqttOneProxy: offFlag.describe('the cluster has one proxy, so MQTTProxies may use `brokerMode` without a store'),
  mqttVolume: offFlag.describe(
    'the cluster has one proxy with a persistent volume, so MQTTProxies may use `store.sqlite`',
  ),
});

const mqttApiFields = inGroup('features', {
  mqttApi: optionalAddress(9093, ':9093').describe(
    'address of the HTTP interface that publishes MQTT messages and ends sessions, in a cluster; default: off',
  ),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof mqttFields & typeof mqttApiFields>> {}
}

function mqttApiFault(settings: Settings): FlagFault | null {
  if (settings.kubernetes || settings.mqttApi === null) return null;
  return {
    path: ['mqttApi'],
    message: 'together with --kubernetes only; with --files, --api-addr has the same routes',
  };
}

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Whether a cluster's MQTTProxies are watched. */
    readonly mqtt?: boolean;
    readonly mqttOneProxy?: boolean;
    readonly mqttVolume?: boolean;
  }
}

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    MQTTProxy: MqttProxySpec;
  }
}

const kind: ResourceKind = {
  ...mqttProxyKind,
  enabled: (options) => options.mqtt === true,
  alwaysListed: true,
  read: ({ spec }) => readMqttProxy(spec),
  references: (object) => [...certificateReferences(object), ...configMapsIn(object.spec, object.namespace)],
  sources: (spec) => sourcesIn(mqttProxySchema, spec),
  namedObjects: namedByBroker,
};

export const mqtt: Extension = {
  kinds: [kind],
  rbac: [readerOf(kind), statusWriterOf(kind, 'MQTTProxies get no conditions')],
  flags: { commands: mqttFields, operator: mqttApiFields },
  checkFlags: mqttApiFault,
  options: (settings) => ({
    mqtt: settings.mqtt,
    mqttOneProxy: settings.mqttOneProxy,
    mqttVolume: settings.mqttVolume,
  }),
  compile: {
    outputs: { MQTTProxy: mqttProxyCell },
    start(graph, { mqttOneProxy = false, mqttVolume = false }) {
      graph.set(oneProxyInput, '', mqttOneProxy || mqttVolume);
      graph.set(mqttVolumeInput, '', mqttVolume);
    },
    claims(object, { add, source }) {
      if (object.kind !== 'MQTTProxy' || object.spec.port === undefined) return;
      const member = precedenceText(precedenceOf(source, object.createdAt));
      add(mqttPortClaims, { key: String(object.spec.port), member, value: source.origin });
    },
    provides: [provide(pathBackends, { field: 'mqttProxy', resolve: mqttBackend })],
  },
  status: () => new BrokerIndex(),
  start: async (context) => ({
    routes: async (control) => (await import('./api/routes.ts')).mqttRoutes(control),
    async open(opening) {
      const { mqttApi } = context.settings;
      if (mqttApi !== null) await (await import('./start.ts')).openMqttApi(mqttApi, context, opening);
    },
  }),
};

function* namedByBroker(spec: unknown): Generator<NamedObject> {
  for (const [i, rule] of itemsOf(spec, 'rules')) {
    const path = `spec.rules[${i}].pipeline`;
    yield* objectNamed(rule, 'pipeline', { kind: 'Pipeline', path, result: 'such packets are refused' });
  }
}

const none: readonly Diagnostic[] = [];
const message =
  'several proxies run this broker without a common store, so clients of one proxy get no messages from the others; set `store.redis`, or run one proxy';

// The status of an MQTTProxy beyond its findings and acks: whether its broker serves clients, and whether it runs on
// several proxies without a common store. Compile refuses that in a cluster, but cannot know how many proxies
// connect to an operator with a folder of manifests, or were added by hand.
class BrokerIndex implements KindStatus {
  readonly kinds = ['MQTTProxy'];
  /** The state of each broker, by the name of its unit. */
  private readonly states = new Map<string, 'suspended' | 'local' | 'other'>();

  take({ delta }: StatusChange): Iterable<string> {
    const { upserts = [], removes = [] } = delta ?? {};
    for (const name of removes) this.states.delete(name);
    for (const { unit } of upserts) {
      if (unit.kind !== 'broker') continue;
      const { service } = unit.content;
      const isLocal = service?.brokerMode === true && service.redis === undefined;
      this.states.set(unit.name, service === null ? 'suspended' : isLocal ? 'local' : 'other');
    }
    return [];
  }

  /** The unit of a suspended broker only keeps the sessions, so the object is not programmed. */
  describe(key: string, input: ConditionInput): Described | null {
    const [, namespace = '', name = ''] = key.split('/');
    if (this.states.get(brokerUnitName(namespace, name)) !== 'suspended') return null;
    return { conditions: conditionsOf({ ...input, units: new Map() }) };
  }

  findings(object: Origin, { sessions }: AckState): readonly Diagnostic[] {
    const unit = brokerUnitName(object.namespace, object.name);
    if (this.states.get(unit) !== 'local') return none;
    // A proxy that switches to another operator briefly has two sessions.
    const proxies = new Set(sessions.filter(({ holds }) => holds(unit)).map(({ pod, id }) => pod?.uid ?? id));
    return proxies.size > 1 ? [diagnostic('MQTTStoreMissing', object, 'spec.store', message)] : none;
  }
}
