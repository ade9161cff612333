// Lets tests stop and start the node's programs, which belong to the process that set up the ring. A request such as
// `POST /kubelet/stop` gets its response when the action is done.

import { createServer } from 'node:http';
import type { Node, NodeProgram } from '#hack/cluster/node.ts';
import { listen } from '../ports.ts';

export interface NodeControl extends AsyncDisposable {
  readonly url: string;
}

const stoppable: readonly string[] = ['kube-apiserver', 'kubelet'] satisfies NodeProgram[];

export async function serveControl(node: Node): Promise<NodeControl> {
  const act = async (path: string): Promise<void> => {
    const [, program = '', action = ''] = path.split('/');
    if (!isStoppable(program)) throw new Error(`the node has no ${program} to stop`);
    if (action === 'stop') await node.stop(program);
    else if (action === 'start') await node.start(program);
    else throw new Error(`what is ${action}?`);
  };
  const server = createServer((request, response) => {
    act(request.url ?? '').then(
      () => response.end(),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  });
  await listen(server);
  const address = server.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  return {
    url: `http://127.0.0.1:${port}`,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

function isStoppable(program: string): program is NodeProgram {
  return stoppable.includes(program);
}
