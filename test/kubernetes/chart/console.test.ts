import { expect, it } from 'vitest';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { at, render } from '#test/support/kubernetes/chart.ts';

it('console.enabled adds a port and a Service, and no permission', async () => {
  const [off, on] = await Promise.all([render({}), render({ console: { enabled: true, port: 9100 } })]);
  const addresses = [off, on].map((each) => readOperatorSettings(each.workload('operator').args.slice(1), {}).console);
  expect(addresses).toEqual([null, { host: '', port: 9100 }]);
  const service = on.all('Service').filter(({ metadata }) => metadata.name === 'easegress-console');
  expect(service.map((each) => at(each, 'spec.ports'))).toMatchObject([[{ port: 80, targetPort: 'console' }]]);
  for (const kind of ['Role', 'ClusterRole']) expect(on.all(kind)).toEqual(off.all(kind));
});

it('refuses a debug port that the console uses, because the operator would not start', async () => {
  const operator = { debugPort: 9092 };
  await expect(render({ operator, console: { enabled: true } })).rejects.toThrow('which is also console.port');
  expect((await render({ operator })).workload('operator').args).toContain('--debug-port=9092');
});
