// Starts one real API server for the whole run of the ring "apiserver". Each test uses its own namespace.

import type { TestProject } from 'vitest/node';
import { openApiServer, type ApiServerAccess } from '#test/support/kubernetes/api-server.ts';

declare module 'vitest' {
  export interface ProvidedContext {
    apiServer: ApiServerAccess;
  }
}

export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const server = await openApiServer();
  project.provide('apiServer', server.access);
  return async () => server[Symbol.asyncDispose]();
}
