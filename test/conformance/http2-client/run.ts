// The suite `http2-client`: tests the gateway's HTTP/2 client role, which h2spec does not cover, against nghttpd and
// Go's net/http, in cleartext and over TLS. A node:http2 client sends requests through the whole gateway, and each case
// reports what is wrong.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { base64 } from '#test/support/fixtures/tls-manifests.ts';
import { host, startJudged } from '../gateway.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { install, temporaryFolder } from '../tool.ts';
import { Asker } from './asker.ts';
import { type Cases, goCases, nghttpdCases } from './cases.ts';
import { type StartedOrigin, startGo, startNghttpd } from './origins.ts';

/** Responses have no size limit here. */
const anySize = { serverMaxBodySize: -1 };

export const http2Client: Suite = {
  name: 'http2-client',
  async run({ only }): Promise<SuiteResult> {
    const [nghttpd = '', go = ''] = await install('http2-client');
    using folder = temporaryFolder();
    const authority = testAuthority('conformance');
    const { certificate, key } = authority.server(host, '127.0.0.1');
    const files = {
      folder: folder.path,
      certificate: path.join(folder.path, 'c.pem'),
      key: path.join(folder.path, 'k.pem'),
    };
    writeFileSync(files.certificate, certificate);
    writeFileSync(files.key, key, { mode: 0o600 });
    const failures: string[] = [];
    let of = 0;
    const judge = async (origin: StartedOrigin, cases: Cases): Promise<void> => {
      await using _origin = origin;
      const { port, tls } = origin;
      const url = `${tls ? 'https' : 'h2c'}://127.0.0.1:${port}`;
      const pool = { servers: [{ url }], protocol: 'http2', ...anySize };
      const filter = tls ? { mtls: { rootCertBase64: base64(authority.ca) } } : {};
      await using gateway = await startJudged({ originPort: port, pool, filter });
      for (const [name, play] of Object.entries(cases)) {
        const title = `${origin.name}: ${name}`;
        if (only !== undefined && only !== name) continue;
        of++;
        await using asker = new Asker(gateway.port);
        const wrong = await play(asker).catch(String);
        if (wrong !== '') failures.push(`${title}: ${wrong}`);
      }
    };
    for (const tls of [false, true]) {
      await judge(await startNghttpd(nghttpd, files, tls), nghttpdCases);
      await judge(await startGo(go, files, tls), goCases);
    }
    return { passed: of - failures.length, of, bar: of, failures };
  },
};
