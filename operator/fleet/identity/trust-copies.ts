// A Pod can only mount a ConfigMap in its own namespace, so the leader copies the trust bundle `<release>-ca` to each
// namespace that has a runner. Nothing waits for a copy: a namespace that refuses it only keeps its own runner from
// starting.

import { OwnObject } from '#operator/kubernetes/own-object.ts';
import type { Authority } from './authority.ts';
import type { ClusterAuthorityOptions } from './cluster-authority.ts';

/** The interval between attempts. It also keeps a tenant who edits the copy from causing a write on every edit. */
const lookMs = 5_000;

export function copyTrustBundle(authority: Authority, options: ClusterAuthorityOptions): Disposable {
  const { namespace, release, leadership, clock, log } = options;
  const name = `${release}-ca`;
  const stack = new DisposableStack();
  const copy = stack.use(new OwnObject({ ...options, kind: 'ConfigMap', name }));
  let waiting = false;
  let complained = '';
  let cancel = (): void => {};

  const look = async (): Promise<void> => {
    const bundle = authority.certificate;
    if (waiting || stack.disposed || copy.current === undefined || copy.text('ca.crt') === bundle) return;
    // As for the original, any replica may create it.
    const mayWrite = copy.current === null || leadership.mayWrite();
    waiting = true;
    try {
      if (mayWrite) await copy.write({ annotations: {}, data: { 'ca.crt': bundle } });
      complained = '';
    } catch (error) {
      const message = `ConfigMap ${namespace}/${name} cannot be written; the runner of that namespace needs it`;
      if (String(error) !== complained) log.error({ err: error }, message);
      complained = String(error);
    }
    if (stack.disposed) return;
    cancel = clock.timer(lookMs, () => {
      waiting = false;
      void look();
    });
  };

  for (const source of [copy, authority]) stack.defer(source.onChange(() => void look()));
  stack.defer(() => cancel());
  void copy.open();
  return stack;
}
