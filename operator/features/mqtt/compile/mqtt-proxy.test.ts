import { describe, expect, it } from 'vitest';
import { explainRequest } from '#proxy/runtime/explain/explain.ts';
import { readFleetPorts } from '#operator/resources/http-server/fleet-port.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { compile, type TestOptions, secretReferences } from '#test/support/extensions.ts';

function raw(kind: string, key: string, spec: RawObject['spec'], createdAt = ''): RawObject {
  const [namespace = '', name = ''] = key.split('/');
  const rest = { generation: 1, labels: {}, annotations: {}, location: '', imported: false };
  return { kind, namespace, name, spec, createdAt, ...rest };
}

const broker = (key: string, spec: RawObject['spec'], createdAt = ''): RawObject =>
  raw('MQTTProxy', key, { anonymous: true, brokerMode: true, ...spec }, createdAt);

function compiled(objects: readonly RawObject[], options?: TestOptions) {
  const { upserts, diagnostics } = compile(objects, options);
  const units = upserts.map(({ unit }) => unit);
  return {
    units,
    ports: units.flatMap((unit) =>
      unit.kind === 'listener' && unit.content.mqtt ? [`${unit.content.port} ${unit.content.mqtt.broker}`] : [],
    ),
    findings: [...diagnostics.values()].flat().map(({ object, code, path }) => `${object.name} ${code} ${path}`),
  };
}

function cluster(mqttOneProxy = true): TestOptions {
  const read = readFleetPorts(
    '[{"name":"http","port":80},{"name":"mqtt","port":1883,"bindPort":11883,"mqttNamespace":"iot"}]',
  );
  if ('faults' in read) throw new Error(read.faults.join());
  return { portMode: 'fleet', mqttOneProxy, fleet: { ports: read.ports, defaultCertificate: null, selfMade: false } };
}

it.each([
  [{}, 'refuse', true, undefined],
  [{ sessions: { whenQueueFull: 'refuse' }, whenForbidden: 'disconnect' }, 'refuse', undefined, true],
  [{ sessions: { whenQueueFull: 'dropOldest' } }, 'dropOldest', undefined, undefined],
])('compiles the limits of %j', (spec, ...expected) => {
  const { units } = compiled([broker('iot/a', spec)]);
  const [service] = units.flatMap((unit) => (unit.kind === 'broker' ? [unit.content.service] : []));
  expect([service?.limits.whenQueueFull, service?.limits.skipsAbsent, service?.closesOnForbidden]).toEqual(expected);
});

it.each([
  [{ aclFile: 'topic read a/#/b' }, 'MQTTAclInvalid spec.aclFile'],
  [{ aclFile: 'pattern read %u/#' }, 'MQTTUsersUnverified spec.aclFile'],
  [{ passwordFile: 'ada:cleartext', aclFile: 'pattern read %u/#' }, 'MQTTUserSkipped spec.passwordFile'],
  [{ aclFile: { valueFrom: { secretKeyRef: { name: 'none', key: 'acl' } } } }, 'ValueNotFound spec.aclFile.valueFrom'],
  [{ usernameFromCertificate: true }, 'InvalidField spec.usernameFromCertificate'],
])('reports the fault in the access settings %j', (spec, finding) => {
  expect(compiled([broker('iot/a', spec)]).findings).toEqual([`a ${finding}`]);
});

describe('the port of an MQTTProxy', () => {
  it('goes to the oldest object of the namespace that the fleet names', () => {
    const { ports, findings } = compiled(
      [
        broker('other/thief', { port: 1883 }, '2020-01-01T00:00:00Z'),
        broker('iot/young', { port: 1883 }, '2022-01-01T00:00:00Z'),
        broker('iot/old', { port: 1883 }, '2021-01-01T00:00:00Z'),
      ],
      cluster(),
    );
    expect(ports).toEqual(['11883 broker/iot/old']);
    expect(findings.toSorted()).toEqual(['thief MQTTPortTaken spec.port', 'young MQTTPortTaken spec.port']);
  });

  it.each([
    [80, 'MQTTPortTaken'],
    [11_883, 'PortNotExposed'],
    [0, 'PortNotExposed'],
  ])('cannot be %i in a fleet', (port, code) => {
    const { ports, findings } = compiled([broker('iot/a', { port })], cluster());
    expect({ ports, findings }).toEqual({ ports: [], findings: [`a ${code} spec.port`] });
  });

  it('is not served as HTTP by a fleet', () => {
    const { units, findings } = compiled([raw('HTTPServer', 'iot/web', { port: 1883 })], cluster());
    expect(units.map(({ name }) => name)).toEqual(['listener/default/*:80']);
    expect(findings).toEqual(['web PortNotExposed spec.port']);
  });

  it('stays with an HTTPServer when objects come from files', () => {
    const { ports, findings } = compiled([broker('a/a', { port: 1883 }), raw('HTTPServer', 'z/web', { port: 1883 })]);
    expect({ ports, findings }).toEqual({ ports: [], findings: ['a MQTTPortTaken spec.port'] });
  });

  it('takes no settings from the fleet', () => {
    expect(readFleetPorts('[{"name":"mqtt","port":1883,"mqttNamespace":"iot","https":true}]')).toEqual({
      faults: ['ports[0]: a port for MQTT takes its settings from the MQTTProxy; move `https` there'],
    });
  });
});

describe('an MQTTProxy', () => {
  const connect = { when: { packetType: 'Connect' }, pipeline: 'auth' };
  const password = { valueFrom: { secretKeyRef: { name: 'redis', key: 'password' } } };

  it('cannot be reached by a route of another namespace', () => {
    const web = raw('HTTPServer', 'other/web', { port: 8080, rules: [{ paths: [{ mqttProxy: 'a' }] }] });
    const { units, findings } = compiled([broker('iot/a', {}), web]);
    expect(units.find(({ kind }) => kind === 'rule')?.content).toMatchObject({ paths: [{ pipeline: null }] });
    expect(findings).toEqual(['web MQTTProxyNotFound spec.rules[0].paths[0].mqttProxy']);
  });

  it('is explained as serving the WebSocket route that names it', () => {
    const web = raw('HTTPServer', 'iot/web', { port: 8080, rules: [{ paths: [{ mqttProxy: 'a' }] }] });
    const units = new Map(compiled([broker('iot/a', {}), web]).units.map((unit) => [unit.name, unit]));
    expect(explainRequest(units, 0, { url: 'http://a.test:8080/mqtt' })).toMatchObject({
      answer: 'served by broker/iot/a',
    });
  });

  it('keeps a rule whose pipeline is missing', () => {
    const { units, findings } = compiled([broker('iot/a', { rules: [connect] })]);
    expect(units[0]?.content).toMatchObject({ service: { pipelines: { Connect: 'pipeline/iot/auth' } } });
    expect(findings).toEqual(['a PipelineNotFound spec.rules[0].pipeline']);
  });

  it.each([
    [{ rules: [connect, connect] }, 'InvalidField spec.rules[1].when.packetType'],
    [{ port: 1883, certificateRefs: [{ name: 'tls' }] }, 'InvalidField spec.certificateRefs'],
    [{ useTLS: true }, 'InvalidField spec.useTLS'],
    [{ rule: [connect] }, 'spec.rule'],
    [{ usernameClaim: 'sub' }, 'InvalidField spec.usernameClaim'],
    [{ store: {} }, 'InvalidField spec.store'],
    [{ store: { sqlite: {}, redis: { address: 'redis:6379' } } }, 'InvalidField spec.store'],
    [{ store: { redis: { address: 'redis' } } }, 'InvalidField spec.store.redis.address'],
    [{ store: { redis: { address: 'redis:6379', password } } }, 'ValueNotFound spec.store.redis.password.valueFrom'],
  ])('serves no client with %j', (spec, finding) => {
    const { units, findings } = compiled([broker('iot/a', spec)]);
    expect(units.map(({ content }) => content)).toEqual([{ audience: 'default', service: null }]);
    expect(findings).toEqual([expect.stringContaining(finding)]);
  });

  it('gets a warning if no client can connect, and if messages go nowhere', () => {
    const { findings } = compiled([raw('MQTTProxy', 'iot/a', { port: 1883 })]);
    expect(findings.toSorted()).toEqual(['a MQTTAdmitsNobody spec', 'a MQTTMessagesUnused spec']);
  });

  it.each([
    ['in a folder', undefined, true],
    ['in a cluster with a volume', { ...cluster(), mqttVolume: true }, true],
    ['not in a cluster without one', cluster(), false],
  ])('may use SQLite %s', (_where, options, may) => {
    const { units, findings } = compiled([broker('iot/a', { store: { sqlite: {} } })], options);
    expect(units.find(({ kind }) => kind === 'broker')?.content).toMatchObject({
      service: may ? { sqlite: true } : null,
    });
    expect(findings).toEqual(may ? [] : ['a MQTTVolumeMissing spec.store.sqlite']);
  });

  it.each([
    ['refuses a broker without a store', {}, ['a MQTTStoreRequired spec.brokerMode']],
    ['serves a broker with Redis', { store: { redis: { address: 'valkey.iot.svc:6379' } } }, []],
    ['serves a broker whose clients do not talk to each other', { brokerMode: false }, []],
  ])('with several proxies, %s', (_, spec, expected) => {
    const { units, findings } = compiled([broker('iot/a', spec)], cluster(false));
    const isServed = units.some((unit) => unit.kind === 'broker' && unit.content.service !== null);
    expect({ findings, isServed }).toEqual({ findings: expected, isServed: expected.length === 0 });
  });

  it('is ignored if it has another class', () => {
    expect(compiled([broker('iot/a', { className: 'other', port: 1883 })]).units).toEqual([]);
  });

  it('names the Secrets that the operator has to fetch', () => {
    const spec = { certificateRefs: [{ name: 'tls' }], store: { redis: { address: 'redis:6379', password } } };
    expect(secretReferences(broker('iot/a', spec))).toEqual(['iot/tls', 'iot/redis']);
  });
});
