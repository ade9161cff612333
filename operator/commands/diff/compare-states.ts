// Compares two states port by port, and counts how many logged requests each change affects.

import { schemeOfListener } from '#proxy/common/contract/units/stream-unit.ts';
import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { hostOf } from '#proxy/router/hosts/host.ts';
import { ofKind } from '#proxy/runtime/explain/dry-run.ts';
import type { LoggedRequest } from '../compare/request-lines.ts';
import { EditedObjects } from './behaviour/edited-objects.ts';
import { Port } from './behaviour/port.ts';
import { ProtectedServers } from './behaviour/protected-servers.ts';
import type { State } from './behaviour/state.ts';
import { PortDiff } from './port-diff.ts';

export function comparePorts(before: State, after: State): PortDiff[] {
  const numberOf = ({ audience, port, streams }: ListenerContent): string => `${audience} ${port} ${streams === 'udp'}`;
  const gone = new Set(ofKind(before.units, 'listener').filter(({ unit }) => !after.units.has(unit.name)));
  const oldPorts = new Map(
    ofKind(before.units, 'listener').map(({ unit: { name } }) => [name, new Port(before, name)]),
  );
  const oldPort = (name: string): Port => oldPorts.get(name) ?? new Port(before, name);
  const shared = {
    servers: new ProtectedServers([...oldPorts.values()]),
    oldObjects: new EditedObjects(before, after),
    newObjects: new EditedObjects(after, before),
  };
  const diffs = ofKind(after.units, 'listener').map(({ unit: { name }, content }) => {
    // The name of a listener includes its address, so a port that moved to another address has a new name.
    const moved = before.units.has(name)
      ? undefined
      : [...gone].find((old) => numberOf(old.content) === numberOf(content) && gone.delete(old));
    const elsewhere = [...oldPorts.values()].filter(({ listener }) => listener?.gateway !== content.gateway);
    return new PortDiff(content, oldPort(moved?.unit.name ?? name), new Port(after, name), { ...shared, elsewhere });
  });
  for (const { unit, content } of gone)
    diffs.push(new PortDiff(content, oldPort(unit.name), new Port(after, ''), { ...shared, elsewhere: [] }));
  return diffs.toSorted((a, b) => a.listener.port - b.listener.port);
}

/** Edits of objects that only act through a running operator, or whose errors hide what they did. */
export function unseenEdits(before: State, after: State): string[] {
  const live = ['AutoCertManager', 'ServiceRegistry'];
  const specsOf = ({ objects }: State, wanted: string): string =>
    [...objects.values()]
      .flatMap(({ kind, spec }) => (kind === wanted ? [canonicalJson(spec)] : []))
      .toSorted()
      .join();
  const hidden = before.invalid.filter(
    (key) => after.objects.has(key) && contentOf(before, key) !== contentOf(after, key),
  );
  return live
    .filter((kind) => specsOf(before, kind) !== specsOf(after, kind))
    .map((kind) => `an object of kind ${kind} changes, and part of its effect only shows when it runs`)
    .concat(
      hidden.map((key) => `${key.replace('/', ' ')} had errors, so it may lose a protection that was not in effect`),
    );
}

/** The objects that are not served here: edited ones with the reason, and the others by name. */
export function skippedObjects(before: State, after: State): { edited: string[]; unchanged: string[] } {
  const edited: string[] = [];
  const unchanged: string[] = [];
  for (const [key, reason] of new Map([...before.skipped, ...after.skipped])) {
    const title = key.replace(/\/+/, ' ');
    if (contentOf(before, key) === contentOf(after, key)) unchanged.push(title);
    else edited.push(`${title}: ${reason}`);
  }
  return { edited, unchanged };
}

function contentOf({ objects }: State, key: string): string {
  return canonicalJson([objects.get(key)?.spec, objects.get(key)?.annotations]);
}

/** Returns how many of the requests are affected by any change. */
export function countRequests(ports: readonly PortDiff[], requests: readonly LoggedRequest[]): number {
  const usual = ports
    .filter(({ listener }) => schemeOfListener(listener).startsWith('http') && listener.meshTls === undefined)
    .toSorted((a, b) => Number(a.listener.tls === undefined) - Number(b.listener.tls === undefined));
  let touched = 0;
  for (const { method, target, host, ip, port = /:(\d+)$/.exec(host)?.[1] } of requests) {
    const probe = { method, target, host: hostOf(host) ?? '', headers: [], ip };
    const diff =
      usual.find(({ listener }) => listener.port === Number(port)) ??
      usual.find((one) => one.serves(probe)) ??
      usual[0];
    const changes = diff?.changesOf(probe, { ...probe, target: rawPathOf(target), ip: undefined }) ?? [];
    for (const change of changes) change.requests++;
    if (changes.length > 0) touched++;
  }
  return touched;
}
