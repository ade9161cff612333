// A gateway after the move from Envoy Gateway: the conversion is applied, and the old policies are deleted.

import { convertCommand } from '#operator/commands/convert/convert.ts';
import { type Mapping, mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { manifest } from '../fixtures/manifests.ts';
import { runCommand } from './run-command.ts';
import { startWorld, type World } from './world.ts';

/** A folder has no fleets, so its one proxy serves all Gateways, with the settings of the first fleet. */
export async function startConverted(objects: readonly Mapping[]): Promise<World> {
  const convert = async (...flags: string[]) => {
    const { code, out, err } = await runCommand(
      convertCommand,
      ['envoy-gateway', '-f', '-', '-o', 'json', ...flags],
      manifest(...objects),
    );
    if (code !== 0) throw new Error(`the conversion failed:\n${err}`);
    return JSON.parse(out);
  };
  const [{ items }, { gatewayAPI }] = [await convert(), await convert('--values')];
  const applied = new Map<string, Mapping>();
  for (const one of [...objects.filter(({ apiVersion }) => !textOf(apiVersion).includes('envoyproxy')), ...items]) {
    const key = `${one.kind} ${one.metadata.namespace ?? 'default'} ${one.metadata.name}`;
    applied.set(key, one.kind === 'Gateway' ? { ...one, spec: { ...one.spec, gatewayClassName: 'easegress' } } : one);
  }
  const flags = Object.entries(mappingOf(gatewayAPI.fleets?.[0].proxy)).map(([name, value]) => [
    name.replaceAll(/[A-Z]/g, '-$&').toLowerCase(),
    String(value),
  ]);
  return startWorld({ flags: Object.fromEntries(flags), manifests: { 'objects.yaml': manifest(...applied.values()) } });
}
