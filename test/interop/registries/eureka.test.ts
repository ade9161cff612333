// Runs the driver contract against Spring Cloud's real Eureka server. It has no login and cannot be made to drop a
// change, so passwords and hash mismatches are only tested with the stand-in.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { reservePort } from '#test/support/ports.ts';
import { Program } from '#test/support/program.ts';
import { registryContract } from '#test/support/servers/registries/contract.ts';
import { eurekaClient, type EurekaServer } from '#test/support/servers/registries/eureka.ts';
import { eurekaCases } from '#test/support/servers/registries/http-cases.ts';

// Tomcat refuses an encoded slash in a path.
const refusesName = (name: string): boolean => name.includes('/');

registryContract('Eureka', { start: startEureka, refusesName, isFullSize: true }, eurekaCases);

async function startEureka(): Promise<EurekaServer> {
  const script = path.join(import.meta.dirname, '../../../hack/install/test-servers/spring.sh');
  const classPath = execFileSync('bash', [script, 'eureka-server'], { encoding: 'utf8' }).trim();
  const folder = mkdtempSync(path.join(tmpdir(), 'eureka-'));
  const port = await reservePort();
  const url = `http://127.0.0.1:${port}/eureka/`;
  const flags = [
    ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', classPath, 'example.EurekaServer'],
    [`--server.port=${port}`, '--server.address=127.0.0.1', '--logging.level.root=error'],
    // With itself as its only peer, the server replicates to nobody.
    ['--eureka.instance.hostname=127.0.0.1', `--eureka.client.service-url.defaultZone=${url}`],
    ['--eureka.client.register-with-eureka=false', '--eureka.client.fetch-registry=false'],
    [
      '--eureka.server.use-read-only-response-cache=false',
      '--eureka.server.response-cache-auto-expiration-in-seconds=1',
    ],
  ];
  const program = new Program('eureka', 'java', flags.flat(), folder);
  while ((await fetch(`${url}apps/`).catch(() => null))?.ok !== true) await program.check().then(() => sleep(200));
  return {
    ...eurekaClient(port),
    breakHistory: () => Promise.resolve(),
    async [Symbol.asyncDispose]() {
      await program[Symbol.asyncDispose]();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
