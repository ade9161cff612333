// MQTT brokers, and the HTTP interface that publishes messages and ends sessions.

import { sourcesIn } from '#proxy/common/primitives/schema/sourced-text.ts';
import { provide } from '#operator/compile/engine/graph.ts';
import { pathBackends } from '#operator/compile/hooks.ts';
import { precedenceText, precedenceOf } from '#operator/compile/routes/hosts.ts';
import { mqttPortClaims } from './compile/mqtt-port.ts';
import { mqttBackend, mqttProxyCell } from './compile/mqtt-proxy.ts';
import type { Extension } from '#operator/extension.ts';
import { readerOf, statusWriterOf } from '#operator/kubernetes/access.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { mqttProxySchema, mqttProxyKind, type MqttProxySpec } from './resources/mqtt-proxy.ts';
import { objectNamed, itemsOf, type NamedObject } from '#operator/resources/named-objects.ts';
import { readMqttProxy } from './resources/read-mqtt-proxy.ts';
import { configMapsIn, certificateReferences } from '#operator/resources/references.ts';
import { mqttApiFields, mqttApiFault, mqttFields } from './settings.ts';
import { BrokerIndex } from './status.ts';

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Whether a cluster's MQTTProxies are watched. */
    readonly mqtt?: boolean;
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
  options: (settings) => ({ mqtt: settings.mqtt }),
  compile: {
    outputs: { MQTTProxy: mqttProxyCell },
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
