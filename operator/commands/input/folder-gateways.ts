// `validate` judges Gateways as the chart would serve them, where a Gateway can have an address of its own. A process that
// serves a folder has only one address and none of the chart's classes. These notes name the listeners that it leaves out.

import { createCompiler } from '#operator/compile/compile.ts';
import { gatewayFactsIn } from '#operator/dialects/gateway-api/compile/facts.ts';
import { placementAnnotation } from '#operator/dialects/gateway-api/resources/placement.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { keyOf, type RawObject, titleOf } from '#operator/resources/object.ts';
import { textOf } from '#proxy/common/primitives/mapping.ts';
import { asChanges, type Input } from './read-input.ts';

/** One sentence for each Gateway with a listener that only the chart would open. */
export function folderGatewayNotes({ objects, checked, compiler }: Input): string[] {
  const gateways = objects.filter((object) => object.kind === 'Gateway' && checked.has(keyOf(object)));
  const { gateways: options, ingress: { controller } = ingressOfFiles } = compiler;
  if (gateways.length === 0 || options?.assumesChart !== true) return [];
  // Routes and their pipelines take most of a compile, and do not affect listeners.
  const changes = asChanges(objects.filter(({ kind }) => !/Route$|^Ingress$|^Pipeline$/.test(kind)));
  const compileListeners = (assumesChart: boolean) => {
    const facts = gatewayFactsIn(
      createCompiler({ ...compiler, gateways: { ...options, assumesChart } }).update(changes),
    );
    return (gateway: RawObject) => {
      const found = facts.get(keyOf(gateway));
      return found?.kind === 'gateway' ? found.listeners : null;
    };
  };
  const [withChart, inFolder] = [compileListeners(true), compileListeners(false)];
  return gateways.flatMap((gateway) => {
    const open = new Set(withChart(gateway)?.flatMap(({ name, unit }) => (unit === null ? [] : [name])));
    const start = `from a folder, \`easegress run\` opens no port for`;
    const listeners = inFolder(gateway);
    if (listeners === null && open.size > 0) {
      const chartClass = textOf(gateway.spec['gatewayClassName']);
      // The shared class would work from a folder, but in a cluster it puts the routes on the public address.
      const remedy = `give it a process of its own, and add a GatewayClass ${chartClass} with \`controllerName: ${controller}\` and the annotation \`${placementAnnotation}: separate\``;
      return `${start} ${titleOf(gateway)}, because only the chart has the class ${chartClass}; to serve it there, ${remedy}`;
    }
    return (listeners ?? [])
      .filter(({ name, unit }) => unit === null && open.has(name))
      .map(({ name, refused }) => {
        const reason = refused?.message ?? 'the Gateway needs an address of its own';
        return `${start} the listener ${name} of ${titleOf(gateway)}: ${reason}`;
      });
  });
}
