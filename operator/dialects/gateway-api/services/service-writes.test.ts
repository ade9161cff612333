import { describe, expect, it } from 'vitest';
import { ApiError, type ApiRequest } from '#operator/kubernetes/client/client.ts';
import { hasLeft } from './service-writes.ts';

/** `specs` is keyed by the plural of the kind. A number is the status of an error response. */
function serverWith(specs: Readonly<Record<string, object | number>>, version = 'v1') {
  return {
    request({ path }: ApiRequest): Promise<unknown> {
      const spec = path.includes(`/${version}/`) ? specs[path.split('/').at(-1) ?? ''] : 404;
      if (typeof spec === 'number') return Promise.reject(new ApiError(spec, {}));
      const metadata = { name: 'web', resourceVersion: '1' };
      return Promise.resolve({ metadata, items: spec === undefined ? [] : [{ metadata, spec }] });
    },
  };
}

const gateways = { gatewayClassName: 'edge' };
const ask = (server: ReturnType<typeof serverWith>): Promise<boolean> => hasLeft(server, 'Gateway/shop/web', ['ours']);

describe('the Service of a Gateway that compile does not know', () => {
  it.each([
    ['goes if the Gateway is deleted', serverWith({}), true],
    [
      'goes if the class has another controller',
      serverWith({ gateways, gatewayclasses: { controllerName: 'x' } }),
      true,
    ],
    ['stays if only the watch is behind', serverWith({ gateways, gatewayclasses: { controllerName: 'ours' } }), false],
    ['stays if the class is missing', serverWith({ gateways }), false],
    ['stays with CRDs that lack v1', serverWith({ gateways }, 'v1beta1'), false],
  ])('%s', async (_name, server, left) => {
    expect(await ask(server)).toBe(left);
  });

  it('stays if the operator may not list Gateways', async () => {
    await expect(ask(serverWith({ gateways: 403 }))).rejects.toMatchObject({ status: 403 });
  });
});
