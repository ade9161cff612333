import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { forwardPort } from './port-forward.ts';

const target = { namespace: 'edge', name: 'operator', port: 9092, kubeconfig: '', context: 'prod' };

it('says why kubectl cannot forward the port', async () => {
  await using dir = await mkdtempDisposable(join(tmpdir(), 'easegress-kubectl-'));
  const env = { PATH: dir.path };
  await expect(forwardPort(target, env)).rejects.toThrow('kubectl is not in the PATH; install it');
  await writeFile(join(dir.path, 'kubectl'), '#!/bin/sh\necho "forbidden in $2" >&2\nexit 1\n', { mode: 0o755 });
  await expect(forwardPort(target, env)).rejects.toThrow(
    'cannot forward port 9092 of the operator edge/operator: forbidden in --context=prod',
  );
});
