import { connect } from 'node:http2';
import { Http2Client } from '#test/conformance/exchange-http2.ts';
import { exchangeContract } from '#test/conformance/exchange-suite.ts';
import { startBridge } from '#test/support/clients/quic-client.ts';
import { startHttp3 } from '#test/support/harness/http3-listener.ts';

exchangeContract({
  name: 'HTTP/3',
  connections: false,
  // protocol/errors.slow.test.ts has the two rules that this skips.
  isBridged: true,
  async serve(handler) {
    const server = await startHttp3({ handler });
    const bridge = await startBridge({ address: server.address, name: 'a.test' });
    return {
      request: (request) => new Http2Client(connect(`http://127.0.0.1:${bridge.port}`), request),
      async close() {
        await server.listener.close();
        bridge[Symbol.dispose]();
      },
    };
  },
});
