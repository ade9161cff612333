import { expect, it } from 'vitest';
import { readOperatorSettings } from '#operator/settings/settings.ts';
import { at, render } from '#test/support/chart.ts';

it('mqttApi.enabled adds a port and a Service, and no permission', async () => {
  const [off, on] = await Promise.all([render({}), render({ mqttApi: { enabled: true, port: 9100 } })]);
  const addresses = [off, on].map((each) => readOperatorSettings(each.workload('operator').args.slice(1), {}).mqttApi);
  expect(addresses).toEqual([null, { host: '', port: 9100 }]);
  const service = on.all('Service').filter(({ metadata }) => metadata.name === 'easegress-mqtt-api');
  expect(service.map((each) => at(each, 'spec.ports'))).toMatchObject([[{ port: 80, targetPort: 'mqtt-api' }]]);
  for (const kind of ['Role', 'ClusterRole']) expect(on.all(kind)).toEqual(off.all(kind));
});
