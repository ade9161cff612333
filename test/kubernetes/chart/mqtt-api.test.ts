import { expect, it } from 'vitest';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { at, render } from '#test/support/kubernetes/chart.ts';

it('mqttApi.enabled adds a port and a Service, and no permission', async () => {
  const mqtt = { enabled: true };
  await expect(render({ mqttApi: { enabled: true } })).rejects.toThrow('set mqtt.enabled=true');
  const [off, on] = await Promise.all([render({ mqtt }), render({ mqtt, mqttApi: { enabled: true, port: 9100 } })]);
  const addresses = [off, on].map((each) => readOperatorSettings(each.workload('operator').args.slice(1), {}).mqttApi);
  expect(addresses).toEqual([null, { host: '', port: 9100 }]);
  const service = on.all('Service').filter(({ metadata }) => metadata.name === 'easegress-mqtt-api');
  expect(service.map((each) => at(each, 'spec.ports'))).toMatchObject([[{ port: 80, targetPort: 'mqtt-api' }]]);
  for (const kind of ['Role', 'ClusterRole']) expect(on.all(kind)).toEqual(off.all(kind));
});
