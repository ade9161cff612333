// The build's identity in the push protocol's hello and in logs. Defined once, so that a release changes only
// package.json.

import packageJson from '../../../package.json' with { type: 'json' };
import type { Log } from './log.ts';

export const build = packageJson.version;

/** The Node of the image and the launcher, on which the tests run. `npm run update-node` sets it. */
export const testedNode = '26.15.1';

/**
 * An older Node may lack security fixes, and the proxy terminates TLS with it. A newer major version may change the
 * experimental APIs and the flags of V8 that the gateway uses.
 */
export function warnOfUntestedNode(log: Pick<Log, 'warn'>, node = process.versions.node): void {
  const fields = { node, testedNode };
  if (compareVersions(node, testedNode) < 0)
    log.warn(fields, 'this version of Node is older than the tested one and may lack security fixes; update Node');
  else if (Number.parseInt(node, 10) > Number.parseInt(testedNode, 10))
    log.warn(fields, 'this version of Node is newer than the tested one; if anything fails, use the tested version');
}

/** Orders versions such as `26.9.0` and `26.10.0` by their numbers. */
export function compareVersions(a: string, b: string): number {
  const others = b.split('.');
  const differences = a
    .split('.')
    .map((part, at) => Number.parseInt(part, 10) - Number.parseInt(others[at] ?? '0', 10));
  return differences.find((difference) => difference !== 0) ?? 0;
}
